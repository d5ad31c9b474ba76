package node

import (
	"context"
	"slices"

	"ringbin/cluster/peer"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// ProbeDrives makes one member, or all members if id is empty, test their drives, which wakes idle ones. It
// returns the names of the members that have drives and did not finish the test. Other members are not asked.
func (s *Service) ProbeDrives(ctx context.Context, c accounts.Caller, id storage.NodeID) (unfinished []string, err error) {
	if err := accounts.RequireOperator("node.ProbeDrives", c); err != nil {
		return nil, err
	}
	statuses := s.n.monitor.lastStatuses()
	var ids []storage.NodeID
	for member, st := range statuses {
		if len(st.Drives) > 0 && (id == "" || id == member) {
			ids = append(ids, member)
		}
	}
	unfinished = []string{}
	// This node calls itself over RPC too, so that a hanging drive cannot delay the response.
	for _, r := range peer.FanOut(ctx, ids, len(ids), s.n.peers.ProbeDrives) {
		if r.Err != nil {
			unfinished = append(unfinished, statuses[r.ID].Name)
		}
	}
	slices.Sort(unfinished)
	return unfinished, nil
}

// ProbeDrives tests this node's drives for the member that received the operator's request.
func (s rpcServer) ProbeDrives(ctx context.Context) (bool, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return false, err
	}
	s.n.ProbeDrives(ctx)
	return true, nil
}
