package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"time"

	"ringbin/storage"
)

const (
	pathRemnants = "/remnants" // POST, many CIDs
	// queryRemnant turns the download of a blob into [Backend].OpenRemnant.
	queryRemnant = "remnant"
	// remnantsTimeout allows for listing directories on hard disks.
	remnantsTimeout = 2 * time.Minute
)

// Remnants asks a node for all blobs that it has of up to storage.RemnantQueryMax contents. The result is in the order
// of the contents.
func (c *Client) Remnants(ctx context.Context, to storage.NodeID, contents []storage.CID) ([][]storage.Remnant, error) {
	const op = "peer.Remnants"
	all, err := callControlRPC[[][]storage.Remnant](ctx, c.byID, string(to), pathRemnants, remnantsTimeout, contents)
	if err != nil {
		return nil, err
	}
	if len(all) != len(contents) {
		return nil, storage.E(op, storage.KindCorrupt, fmt.Errorf("a reply about %d contents for %d", len(all), len(contents)))
	}
	for i, found := range all {
		if len(found) > storage.RemnantsMax || slices.ContainsFunc(found, func(r storage.Remnant) bool { return !r.Name.IsPartOf(contents[i]) }) {
			return nil, storage.E(op, storage.KindCorrupt, errors.New("the reply has too many blobs, or those of other content"))
		}
	}
	return all, nil
}

// OpenRemnant is like [Client.OpenBlob], but the node also sends the intact chunks of a damaged copy.
func (c *Client) OpenRemnant(ctx context.Context, to storage.NodeID, cid storage.CID, offset, length int64) (io.ReadCloser, error) {
	return c.openRange(ctx, to, cid, offset, length, url.Values{queryRemnant: {"1"}})
}

func (s *Server) remnants(ctx context.Context, contents []storage.CID) ([][]storage.Remnant, error) {
	if len(contents) > storage.RemnantQueryMax || slices.ContainsFunc(contents, storage.CID.IsShard) {
		return nil, storage.Invalid("peer.remnants", "", "contents", fmt.Sprintf("up to %d, and no shards", storage.RemnantQueryMax))
	}
	return s.b.Remnants(ctx, contents)
}
