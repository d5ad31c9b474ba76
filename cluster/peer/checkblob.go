package peer

import (
	"context"
	"time"

	"ringbin/storage"
)

const (
	pathCheckBlob = "/check-blob" // POST, one CID
	// checkBlobTimeout only bounds a forgotten call. The caller's context has the real limit, which depends on the size.
	checkBlobTimeout = 24 * time.Hour
)

// CheckBlob makes a node read its copy of a blob, and returns nil if all of it has passed its checksums. Only nodes that
// support erasure coding know this call.
func (c *Client) CheckBlob(ctx context.Context, to storage.NodeID, cid storage.CID) error {
	_, err := callControlRPC[bool](ctx, c.byID, string(to), pathCheckBlob, checkBlobTimeout, cid)
	return err
}
