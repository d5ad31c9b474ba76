// Package replica keeps R copies of each blob. It sends uploads to the owners that the ring names,
// and counts their receipts, which confirm the copies. It reads from any good copy, and restores
// missing copies. The shards of coded content are blobs with one owner each. Reads and repair
// compute a missing one from the others. As a last resort they salvage content from damaged or unrecorded blobs.
//
// Only the rings, which [Placement] returns, determine who owns a blob. Whether a node seems alive
// affects only the order in which nodes are asked. Missing copies elsewhere are never a reason to
// delete a copy.
package replica

import (
	"context"
	"io"

	"ringbin/storage"
)

// Peers sends requests for blobs to the other nodes.
type Peers interface {
	// PutBlob sends a blob to a node that should store it. body is the content in checksummed frames; see storage.Framer.
	PutBlob(ctx context.Context, to storage.NodeID, cid storage.CID, body io.Reader) (storage.Receipt, error)
	// PutBlobs sends several small blobs in one call. The replies are in the order of blobs.
	PutBlobs(ctx context.Context, to storage.NodeID, blobs []storage.VerifiedBlob) ([]storage.PutReply, error)
	// OpenBlob returns a range of a blob as a framed stream.
	OpenBlob(ctx context.Context, to storage.NodeID, cid storage.CID, offset, length int64) (io.ReadCloser, error)
	// FetchBlobs returns the unverified content of small blobs, in the order of cids, and nil for those that the node lacks.
	FetchBlobs(ctx context.Context, from storage.NodeID, cids []storage.CID) ([][]byte, error)
	StatBlob(ctx context.Context, to storage.NodeID, cid storage.CID) (storage.BlobInfo, bool, error)
	// CheckBlob calls [Replicator.CheckBlob] on another node.
	CheckBlob(ctx context.Context, to storage.NodeID, cid storage.CID) error
	// StatBlobs asks a node about its copies of up to storage.CopyStatusMax blobs. The result is in
	// the order of cids.
	StatBlobs(ctx context.Context, to storage.NodeID, cids []storage.CID) ([]storage.CopyStatus, error)
	// Remnants calls blob.Store.Remnants on another node, for up to storage.RemnantQueryMax contents.
	Remnants(ctx context.Context, to storage.NodeID, contents []storage.CID) ([][]storage.Remnant, error)
	// OpenRemnant is like OpenBlob, but also returns the intact chunks of a damaged copy.
	OpenRemnant(ctx context.Context, to storage.NodeID, cid storage.CID, offset, length int64) (io.ReadCloser, error)
}

// Placement reports which nodes should store each blob, and in which order to ask them.
type Placement interface {
	// Rings returns the current ring and the next one. next is nil unless the ring is changing: the
	// new owners are then fetching their copies. cur is nil if there is no ring yet.
	Rings() (cur, next *storage.Ring)
	// Members returns all members of the cluster. One that no ring names may still have blobs.
	Members() []storage.NodeID
	// SortAliveFirst sorts nodes that seem alive to the front. It omits none.
	SortAliveFirst(ids []storage.NodeID) []storage.NodeID
	// Alive reports whether a node seems alive, which can be wrong.
	Alive(id storage.NodeID) bool
	// WasRemoved reports whether a node was removed from the cluster permanently. The current ring may still name it.
	WasRemoved(id storage.NodeID) bool
}
