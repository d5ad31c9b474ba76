// Package content accepts uploads, finds content by its CID and serves it. It stores the
// bytes on their owners, the nodes that the ring assigns to the CID. Only then does it
// propose the command that refers to the content. A crash in between leaves unused
// bytes, but never a reference without content.
package content

import (
	"context"

	"golang.org/x/sync/singleflight"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/node/service/spool"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/replica"
)

// Confirm asks a node, which may be this one, whether it has a blob. If so, the result `held` is
// true, and r is a new receipt: the node's confirmation that it stores the blob.
type Confirm func(ctx context.Context, id storage.NodeID, cid storage.CID) (r storage.Receipt, held bool, err error)

// Service stores, finds and serves content.
type Service struct {
	state     *state.State
	accounts  *accounts.Service
	limits    *limits.Service
	replicas  *replica.Replicator
	openBlob  BlobOpener
	confirmAt Confirm
	findLost  func(context.Context, []storage.CID) (map[storage.CID][]storage.NodeID, error) // only tests change it
	inUse     blobsInUse
	spool     *spool.Spool
	uploads   uploadSlots
	pending   pendingBytes
	records   *fairshare.Pool    // bytes of memory for requests and responses
	finishing singleflight.Group // the last steps of resumable uploads, by id

	askFreeSpace AskFreeSpace
}

// Resources hold the bodies of requests. One tenant, an account or a client address, gets at most half of the
// upload slots and of the memory for records.
type Resources struct {
	Spool *spool.Spool
	// UploadSlots is the number of concurrent large uploads through this node; small ones take a part of a slot. If the
	// CID is not known in advance, an upload takes its slot only after its body has been read, so slow clients block none.
	UploadSlots int64
	// RecordBytes is the memory for all requests that hold a whole JSON document, schema, note, listing or page.
	RecordBytes int64
	// OpenBlob reads stored content; nil: from the replicas.
	OpenBlob BlobOpener
	// AskFreeSpace is needed only for resumable uploads.
	AskFreeSpace AskFreeSpace
}

// BlobOpener opens a range of stored content.
type BlobOpener func(ctx context.Context, cid storage.CID, offset, length int64) (storage.PieceReader, error)

// New returns a Service.
func New(st *state.State, a *accounts.Service, l *limits.Service, replicas *replica.Replicator, confirm Confirm, r Resources) *Service {
	if r.OpenBlob == nil {
		r.OpenBlob = replicas.Open
	}
	return &Service{
		state: st, accounts: a, limits: l, replicas: replicas, confirmAt: confirm, spool: r.Spool, pending: pendingBytes{bytes: map[string]int64{}},
		uploads: newUploadSlots(r.UploadSlots), records: fairshare.New(r.RecordBytes, r.RecordBytes/2), openBlob: r.OpenBlob,
		findLost: replicas.FindLost, askFreeSpace: r.AskFreeSpace,
	}
}
