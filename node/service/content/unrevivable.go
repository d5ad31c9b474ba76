package content

import (
	"context"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// FindUnrevivable asks the nodes for the replicas or shards of deleted contents, and returns the error that
// [Retention.Revive] would return for each one that cannot be read. It reads no content and changes nothing, and one
// request to a node covers up to storage.CopyStatusMax blobs.
func (r Retention) FindUnrevivable(ctx context.Context, cids []storage.CID) (map[storage.CID]error, error) {
	stored := slices.DeleteFunc(slices.Clone(cids), storage.CID.Inline)
	failures := map[storage.CID]error{}

	for batch := range slices.Chunk(stored, storage.CopyStatusMax) {
		unreadable, err := r.s.replicas.FindUnreadable(ctx, batch)
		if err != nil {
			return nil, err
		}
		for cid, silentNodes := range unreadable {
			failure := &storage.Error{Op: "content.FindUnrevivable", Kind: storage.KindUnavailable, Code: errcode.NotEnoughReplicas}
			if len(silentNodes) == 0 {
				failure.Err = ErrLost
			}
			failures[cid] = failure
		}
	}
	return failures, nil
}
