package consensus

import (
	"context"
	"time"

	"ringbin/cluster"
	"ringbin/storage"
)

// transferTimeout limits a transfer of leadership.
const transferTimeout = 3 * time.Second

// TransferLeadership transfers leadership to one of the given voters, or to any if none is given.
func TransferLeadership(ctx context.Context, raft *cluster.Raft, to ...storage.NodeID) error {
	if len(raft.Voters()) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	return raft.TransferLeadership(ctx, to...)
}
