package node

import (
	"context"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Limits of asking the members which deleted blobs they still need. A write waits for the replies.
const (
	blobUsesTimeout     = time.Second
	blobUsesDeadTimeout = 250 * time.Millisecond // for a member that seems dead; gossip can be wrong
	blobUsesFanOut      = 32
)

// clusterBlobUses returns the highest use of each deleted blob on any member. A member that does not reply counts as
// needing none, because it must not block writes, and only reads of deleted content can fail as a result.
func (n *Node) clusterBlobUses(ctx context.Context, cids []storage.CID) ([]storage.BlobUse, error) {
	ctx, cancel := context.WithTimeout(ctx, blobUsesTimeout)
	defer cancel()
	replies := peer.FanOut(ctx, n.view.OtherMembers(), blobUsesFanOut, func(ctx context.Context, id storage.NodeID) ([]storage.BlobUse, error) {
		if !n.view.IsAliveInGossip(id) {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, blobUsesDeadTimeout)
			defer cancel()
		}
		return n.peers.BlobUses(ctx, id, cids)
	})
	uses, err := n.localBlobUses(cids)
	if err != nil {
		return nil, err
	}
	for _, reply := range replies {
		if reply.Err != nil {
			continue
		}
		for i, use := range reply.Value {
			uses[i] = max(uses[i], min(use, storage.BlobInBackup))
		}
	}
	return uses, nil
}

// localBlobUses returns why this node still needs each of these deleted blobs.
func (n *Node) localBlobUses(cids []storage.CID) ([]storage.BlobUse, error) {
	// Until this node has applied a deletion, it can begin another download of the content.
	applied, err := n.fsm.OpenSnapshotStream()
	if err != nil {
		return nil, err
	}
	defer applied.Close()
	served, err := meta.ReferencedIn(applied, cids)
	if err != nil {
		return nil, err
	}
	uses := make([]storage.BlobUse, len(cids))
	for i, used := range n.service.Content.InUse(cids) {
		if used || served[i] {
			uses[i] = storage.BlobInRequest
		}
	}
	return uses, n.service.Operations.MarkBackupUses(cids, uses)
}
