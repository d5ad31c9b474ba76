package peer

import (
	"context"
	"fmt"

	"ringbin/storage"
)

const pathBlobUses = "/blob-uses"

// BlobUses asks a node which of these deleted blobs it still needs.
func (c *Client) BlobUses(ctx context.Context, to storage.NodeID, cids []storage.CID) ([]storage.BlobUse, error) {
	uses, err := callControlRPC[[]storage.BlobUse](ctx, c.byID, string(to), pathBlobUses, controlTimeout, cids)
	if err == nil && len(uses) != len(cids) {
		return nil, storage.E("peer.BlobUses", storage.KindCorrupt, fmt.Errorf("a reply about %d blobs for %d", len(uses), len(cids)))
	}
	return uses, err
}
