package peer

import (
	"context"

	"ringbin/storage"
)

const pathWithdrawal = "/withdrawal"

// AnnounceWithdrawal tells a node to serve nothing from local state before it has applied the log up to index.
func (c *Client) AnnounceWithdrawal(ctx context.Context, to storage.NodeID, index uint64) (bool, error) {
	return callControlRPC[bool](ctx, c.byID, string(to), pathWithdrawal, controlTimeout, index)
}
