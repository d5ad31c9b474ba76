package node

import (
	"context"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// BinTurn orders the patches that other nodes make to a bin.
func (s rpcServer) BinTurn(ctx context.Context, q peer.BinTurnRequest) (uint64, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return 0, err
	}
	return s.n.service.Bins.ServeTurn(ctx, q), nil
}

// otherLeader returns the leader, and whether it is known and another node.
func (n *Node) otherLeader() (storage.NodeID, bool) {
	raft, ok := n.view.Raft()
	if !ok {
		return "", false
	}
	id, _, known := raft.Leader()
	return id, known && id != n.view.SelfID()
}
