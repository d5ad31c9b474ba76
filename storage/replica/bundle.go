package replica

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"ringbin/storage"
	"ringbin/storage/gather"
	"ringbin/storage/progress"
	"ringbin/storage/timing"
	"ringbin/storage/workers"
)

// Limits and times of bundles. A bundle is several small blobs that are sent to one owner in one call.
const (
	bundleWaitingMax   = 1024                   // blobs that wait for one owner
	bundlesInFlightMax = 4                      // bundles that are being sent to one owner
	bundlePatience     = 100 * time.Millisecond // longest wait for a reply before the next bundle is sent anyway
	bundleTimeout      = 10 * time.Second       // a bundle without progress fails after this time
)

var errWaiting = errors.New("too many blobs are queued for this owner")

// putBundled reads and verifies a small body. It then sends the blob to each owner, together with
// other blobs in a bundle.
func (r *Replicator) putBundled(ctx context.Context, p *put, body io.Reader) ([]storage.Receipt, error) {
	content := make([]byte, p.cid.Size()+1)
	n, err := storage.ReadUntilFull(body, content)
	switch {
	case int64(n) > p.cid.Size():
		return nil, storage.LengthMismatchError(p.cid.Size(), int64(n))
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	}
	blob, err := p.check.VerifyBlob(content[:n])
	if err != nil {
		return nil, err
	}
	sendCtx, stop := r.detachedContext(ctx)
	parcels := make([]parcel, len(p.sends))
	for i, s := range p.sends {
		parcels[i] = parcel{ctx: sendCtx, blob: blob, send: s} // a bundle serves many requests, each with its own context
	}

	began := time.Now()
	group, done := r.bundles.gate.Join(parcels)
	defer done()
	timing.From(ctx).Record(timing.Replicas, began)
	r.bundles.enqueue(group...)
	return r.awaitPutResult(ctx, sendCtx, stop, p, nil)
}

// bundles batches small blobs by the node that will store them, which may be this node. Concurrent uploads
// pass the gate together. If a bundle is being sent to a node, their blobs for that node go into the next one.
type bundles struct {
	ctx     context.Context // the lifetime of the Replicator, because a bundle serves several requests
	wg      *workers.Group
	gate    *gather.Gate[[]parcel] // of each upload
	deliver func(ctx context.Context, to storage.NodeID, blobs []storage.VerifiedBlob) ([]storage.PutReply, error)

	mu     sync.Mutex // protects queues and their contents; never held while waiting
	queues map[storage.NodeID]*ownerQueue
}

// ownerQueue has the small blobs that wait to be sent to one owner, a node that stores them.
type ownerQueue struct {
	to       storage.NodeID
	waiting  []parcel
	inFlight int
	late     int // bundles in flight that have no reply after bundlePatience
	progress progress.Clock
}

// canSend reports whether another bundle may be sent. The caller holds bundles.mu.
func (l *ownerQueue) canSend() bool { return l.inFlight == l.late && l.inFlight < bundlesInFlightMax }

// parcel is one blob that waits to be sent to one owner, a node that stores it.
type parcel struct {
	ctx  context.Context // ends when no caller waits for the result
	blob storage.VerifiedBlob
	send *send
}

// isAwaited reports whether a caller still waits for this blob to be sent. If not, isAwaited fails the
// transfer with the cause of the context's cancellation.
func (p *parcel) isAwaited() bool {
	if p.ctx.Err() == nil {
		return true
	}
	p.send.finish(storage.Receipt{}, context.Cause(p.ctx))
	return false
}

// enqueue queues the parcels of several uploads in one step, so that they share their bundles. It does not block.
func (b *bundles) enqueue(uploads ...[]parcel) {
	if len(uploads) == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, parcels := range uploads {
		for _, p := range parcels {
			b.add(p)
		}
	}
}

// add queues a blob for sending to one node. If that node's queue is full, the transfer fails with
// KindUnavailable. The caller holds b.mu.
func (b *bundles) add(p parcel) {
	l := b.queues[p.send.to]
	if l == nil {
		l = &ownerQueue{to: p.send.to}
		b.queues[l.to] = l
	}
	p.send.progress.Store(&l.progress)
	if len(l.waiting) >= bundleWaitingMax {
		l.dropAbandoned()
	}
	if len(l.waiting) >= bundleWaitingMax {
		p.send.finish(storage.Receipt{}, storage.E("replica.Put", storage.KindUnavailable, errWaiting))
		return
	}
	l.waiting = append(l.waiting, p)
	b.startSender(l)
}

// dropAbandoned removes the queued blobs whose callers have stopped waiting.
func (l *ownerQueue) dropAbandoned() {
	kept := l.waiting[:0]
	for _, p := range l.waiting {
		if p.isAwaited() {
			kept = append(kept, p)
		}
	}
	clear(l.waiting[len(kept):])
	l.waiting = kept
}

// startSender starts a goroutine that sends the blobs queued in l. It does nothing if the queue is empty, or if
// l.free allows no further request. The caller holds b.mu.
func (b *bundles) startSender(l *ownerQueue) {
	if len(l.waiting) == 0 || !l.canSend() {
		return
	}
	l.inFlight++
	b.wg.Go(func() { b.sendAll(l) })
}

// sendAll sends the blobs queued in l, one batch after the other, until the queue is empty.
func (b *bundles) sendAll(l *ownerQueue) {
	for {
		parcels := b.takeBatch(l)
		if len(parcels) == 0 {
			return
		}
		answered := b.startStallTimer(l)
		b.sendBundle(l, parcels)
		answered()
	}
}

// takeBatch removes the next batch of blobs from an owner's queue and returns it. If the batch is empty,
// the calling goroutine must exit. When the last such goroutine exits, takeBatch deletes the queue.
func (b *bundles) takeBatch(l *ownerQueue) []parcel {
	b.mu.Lock()
	defer b.mu.Unlock()
	var parcels []parcel
	taken, size := 0, int64(0)
	for ; taken < len(l.waiting) && len(parcels) < storage.BundleBlobsMax; taken++ {
		p := &l.waiting[taken]
		if !p.isAwaited() {
			continue
		}
		if size += p.blob.CID().Size(); size > storage.BundleBytesMax {
			break
		}
		parcels = append(parcels, *p)
	}
	clear(l.waiting[:taken])
	if l.waiting = l.waiting[taken:]; len(parcels) == 0 {
		if l.inFlight--; l.inFlight == 0 {
			delete(b.queues, l.to)
		}
	}
	return parcels
}

// startStallTimer starts a timer for the batch that is about to be sent. If no reply arrives within bundlePatience, the
// next batch may be sent in parallel. The caller must call the returned function when the reply arrives.
func (b *bundles) startStallTimer(l *ownerQueue) (answered func()) {
	done, late := false, false
	patience := time.AfterFunc(bundlePatience, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		if !done { // the sending goroutine still counts in b.wg, so Close also waits for another one
			late = true
			l.late++
			b.startSender(l)
		}
	})
	return func() {
		patience.Stop()
		b.mu.Lock()
		defer b.mu.Unlock()
		if done = true; late {
			l.late--
		}
	}
}

// sendBundle sends several blobs to a node in one call, and passes each blob's result to its upload.
func (b *bundles) sendBundle(l *ownerQueue, parcels []parcel) {
	ctx, cancel := progress.WithTimeout(progress.WithObserver(b.ctx, l.progress.Record), bundleTimeout)
	defer cancel()
	blobs := make([]storage.VerifiedBlob, len(parcels))
	for i, p := range parcels {
		blobs[i] = p.blob
	}
	verdicts, err := b.deliver(ctx, l.to, blobs)
	if err == nil {
		l.progress.Record()
	}
	for i, p := range parcels {
		if err != nil {
			p.send.finish(storage.Receipt{}, err)
			continue
		}
		p.send.finish(verdicts[i].Receipt, verdicts[i].Err)
	}
}

// deliverBundle sends a bundle to its owner, which may be this node.
func (r *Replicator) deliverBundle(ctx context.Context, to storage.NodeID, blobs []storage.VerifiedBlob) ([]storage.PutReply, error) {
	if to == r.o.Owner.id {
		return r.o.Owner.ReceiveAll(ctx, blobs), nil
	}
	return r.o.Peers.PutBlobs(ctx, to, blobs)
}
