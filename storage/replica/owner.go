package replica

import (
	"context"
	"io"
	"sync"
	"time"

	"ringbin/storage"
	"ringbin/storage/blob"
)

// HolderState is the part of a node's state that goes into its receipts. A receipt is the node's
// confirmation that it stores a blob.
type HolderState struct {
	Incarnation uint64
	Generation  uint64 // the node's applied Raft index
	Time        int64  // running time in Unix milliseconds
	RingVersion uint64
}

// Owner stores copies on this node. It gives a receipt, which confirms that the copy is stored,
// only after its own fsync (invariant I3).
type Owner struct {
	id    storage.NodeID
	store *blob.Store
	vouch func() HolderState

	mu        sync.Mutex // protects the fields below
	receiving map[storage.CID]int
	newest    map[storage.CID]time.Time // when the newest copies were stored; see wasRecentlyStored
}

// Size and lifetime limits of Owner.newest, the cache of recently stored CIDs.
const (
	newestMax = 4096
	newestFor = 10 * time.Second
)

// renewAfter is a transfer duration in milliseconds. After a transfer that took at least this long, the
// node issues its receipt (the confirmation that it stores the blob) with the current time, not the start time.
// Otherwise the receipt could already have expired, and the copy could look old enough to be garbage-collected.
const renewAfter = 5000

// NewOwner returns the Owner for a node and its store. The callback vouch returns the node's
// current state, which goes into its receipts.
func NewOwner(id storage.NodeID, store *blob.Store, vouch func() HolderState) *Owner {
	return &Owner{id: id, store: store, vouch: vouch, receiving: map[storage.CID]int{}, newest: map[storage.CID]time.Time{}}
}

// ID returns the node's id.
func (o *Owner) ID() storage.NodeID { return o.id }

// Receive hashes and stores a blob from any source.
func (o *Owner) Receive(ctx context.Context, cid storage.CID, body io.Reader) (storage.Receipt, error) {
	return o.receive(ctx, cid, body, o.store.Put)
}

// ReceiveFramed stores an upload that another member hashes and sends as a framed stream. The end
// of the stream confirms that the hash matched. Without that end nothing is stored. ReceiveFramed
// is only for uploads: a copy that is moved or repaired is hashed by the node that fetches it.
func (o *Owner) ReceiveFramed(ctx context.Context, cid storage.CID, sealed io.Reader) (storage.Receipt, error) {
	body := storage.NewUnframer(cid, 0, cid.Size(), &idleReporter{ctx: ctx, framed: sealed})
	defer body.Close()
	return o.receiveVerified(ctx, cid, body)
}

// receiveVerified stores a blob whose body returns io.EOF only if its hash matched.
func (o *Owner) receiveVerified(ctx context.Context, cid storage.CID, body io.Reader) (storage.Receipt, error) {
	return o.receive(ctx, cid, body, o.store.PutVerified)
}

// receive stores a body by calling `put`, and returns a receipt that confirms the stored copy. The receipt
// carries the applied Raft index. receive reads that index before the write, so it is never newer than the
// stored bytes. While receive runs, garbage collection does not erase the copy as unreferenced.
func (o *Owner) receive(
	ctx context.Context, cid storage.CID, body io.Reader,
	put func(context.Context, storage.CID, io.Reader, blob.Mark) (storage.BlobInfo, error),
) (storage.Receipt, error) {
	v := o.vouch()
	o.adjustInboundCount(cid, 1)
	defer o.adjustInboundCount(cid, -1)
	info, err := put(ctx, cid, body, blob.Mark{Generation: v.Generation, Time: v.Time})
	if err != nil {
		return storage.Receipt{}, err
	}
	o.markRecentlyStored(cid)
	if o.vouch().Time-v.Time >= renewAfter {
		if renewed, held, err := o.RenewReceipt(ctx, cid); err == nil && held {
			return renewed, nil
		}
	}
	return o.newReceipt(v, info), nil
}

// adjustInboundCount adds n to the number of transfers of this blob that the node is receiving.
func (o *Owner) adjustInboundCount(cid storage.CID, n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.receiving[cid] += n; o.receiving[cid] == 0 {
		delete(o.receiving, cid)
	}
}

// isReceiving reports whether this node is receiving the blob right now.
func (o *Owner) isReceiving(cid storage.CID) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.receiving[cid] > 0
}

// markRecentlyStored notes that a good copy of a blob was stored just now.
func (o *Owner) markRecentlyStored(cid storage.CID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.newest) >= newestMax {
		clear(o.newest)
	}
	o.newest[cid] = time.Now()
}

// unmarkRecentlyStored removes a blob from the cache of recently stored copies. It must be called before the copy is
// erased.
func (o *Owner) unmarkRecentlyStored(cid storage.CID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.newest, cid)
}

// wasRecentlyStored reports whether a good copy of a blob was stored a moment ago. That saves most look-ups in
// the store after an upload.
func (o *Owner) wasRecentlyStored(cid storage.CID) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	at, ok := o.newest[cid]
	return ok && time.Since(at) < newestFor
}

// ReceiveAll stores several small blobs together, and returns one reply for each, in the same order. The replies
// carry the applied Raft index. It is read before the write, so it is never newer than the stored bytes.
func (o *Owner) ReceiveAll(ctx context.Context, blobs []storage.VerifiedBlob) []storage.PutReply {
	v := o.vouch()
	verdicts := make([]storage.PutReply, len(blobs))
	for i, r := range o.store.PutAll(ctx, blobs, blob.Mark{Generation: v.Generation, Time: v.Time}) {
		if verdicts[i].Err = r.Err; r.Err == nil {
			verdicts[i].Receipt = o.newReceipt(v, r.Info)
			o.markRecentlyStored(blobs[i].CID())
		}
	}
	return verdicts
}

// VerifyAndRenewReceipt is like RenewReceipt, but reads the copy first, because it may have rotted since it was stored.
func (o *Owner) VerifyAndRenewReceipt(ctx context.Context, cid storage.CID) (storage.Receipt, bool, error) {
	if readable, err := o.store.IsReadable(ctx, cid); !readable {
		return storage.Receipt{}, false, err
	}
	return o.RenewReceipt(ctx, cid)
}

// RenewReceipt returns a new receipt for a good copy, which confirms that this node still stores it. The
// bool is false if there is no good copy.
func (o *Owner) RenewReceipt(_ context.Context, cid storage.CID) (storage.Receipt, bool, error) {
	v := o.vouch()
	info, held, err := o.store.Confirm(cid, blob.Mark{Generation: v.Generation, Time: v.Time})
	if err != nil || !held {
		return storage.Receipt{}, false, err
	}
	return o.newReceipt(v, info), true, nil
}

func (o *Owner) newReceipt(v HolderState, info storage.BlobInfo) storage.Receipt {
	return storage.Receipt{
		Node: o.id, Incarnation: v.Incarnation, CID: info.CID, Generation: info.Generation, Time: v.Time, RingVersion: v.RingVersion,
	}
}
