package replica

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"ringbin/storage"
	"ringbin/storage/progress"
)

// RateMin is the lowest rate, in bytes per second, at which copies can be fetched. At a lower rate
// the sender would assume that this node is dead.
const RateMin = 64 << 10

// fetchesMax bounds the concurrent calls of Fetch, which serves uploads that overlap a ring change.
const fetchesMax = 16

// Pulled counts what this node has fetched from other nodes since it started, for ring changes and
// repair. It includes the bytes of failed attempts.
type Pulled struct {
	Blobs, Bytes int64
}

// pulls tracks the blobs that this node is fetching from other nodes, and limits the transfer rate.
type pulls struct {
	rate         *rate.Limiter // nil: no limit
	blobs, bytes atomic.Int64
	fetches      chan struct{}
	bundle       chan struct{} // has an element while small blobs are being fetched

	// The locks keep concurrent jobs, such as repair and a ring change, from fetching the same blob twice. The
	// previous holder of a lock may have fetched the blob already.
	cidLocks
}

// cidLocks has a lock for each CID. The zero value is ready for use.
type cidLocks struct {
	mu     sync.Mutex // protects flight
	flight map[storage.CID]chan struct{}
}

func newPulls(bytesPerSecond int64) *pulls {
	p := &pulls{fetches: make(chan struct{}, fetchesMax), bundle: make(chan struct{}, 1)}
	if bytesPerSecond > 0 {
		p.rate = rate.NewLimiter(rate.Limit(bytesPerSecond), storage.PieceBytes)
	}
	return p
}

// FetchedTotals returns how many blobs and bytes this node has fetched from other nodes since it started.
func (r *Replicator) FetchedTotals() Pulled {
	return Pulled{Blobs: r.pulls.blobs.Load(), Bytes: r.pulls.bytes.Load()}
}

// lock acquires the lock of a CID; calling `done` releases it.
func (p *cidLocks) lock(ctx context.Context, cid storage.CID) (done func(), err error) {
	for {
		p.mu.Lock()
		other, busy := p.flight[cid]
		if !busy {
			if p.flight == nil {
				p.flight = map[storage.CID]chan struct{}{}
			}
			own := make(chan struct{})
			p.flight[cid] = own
			p.mu.Unlock()
			return func() {
				p.mu.Lock()
				delete(p.flight, cid)
				p.mu.Unlock()
				close(own)
			}, nil
		}
		p.mu.Unlock()
		select {
		case <-other:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// RateLimited returns a reader that adds the bytes of `body` to a counter, and limits their rate. All such readers
// share Options.BytesPerSecond. Closing the result closes `body`.
func (r *Replicator) RateLimited(ctx context.Context, body storage.PieceReader, count *atomic.Int64) storage.PieceReader {
	var rest []byte
	return closingPieces{Closer: body, Pieces: storage.NewPieces(func() (piece []byte, err error) {
		if len(rest) == 0 {
			if rest, err = body.Next(); err != nil {
				return nil, err
			}
		}
		// A local read returns several pieces at once. Waiting for all of them could outlast the receiver's patience.
		n := min(len(rest), storage.PieceBytes)
		piece, rest = rest[:n], rest[n:]
		progress.Report(ctx)
		if count.Add(int64(n)); r.pulls.rate != nil {
			err = r.pulls.rate.WaitN(ctx, n)
		}
		return piece, err
	})}
}

// closingPieces is a storage.PieceReader that consists of two parts.
type closingPieces struct {
	*storage.Pieces
	io.Closer
}

// Fetch fetches a copy that this node owns but does not have, and reports whether the copy is here
// now. It serves uploads that began before a ring change made this node an owner. Such an upload can
// commit only after enough new owners confirm that they store the blob.
func (r *Replicator) Fetch(ctx context.Context, cid storage.CID) bool {
	if cid.Inline() || !r.owns(cid) {
		return false
	}
	if cid.IsShard() {
		return r.fetchShard(ctx, cid) == nil
	}

	select {
	case r.pulls.fetches <- struct{}{}:
		defer func() { <-r.pulls.fetches }()
	default:
		return false
	}
	return r.pullFromOwners(ctx, cid) == nil
}

// fetchShard also looks beyond the owners, because a ring change leaves the shards of deleted content where they were.
// It waits for its turn, because the caller's only alternative is to store the whole content again as replicas.
func (r *Replicator) fetchShard(ctx context.Context, shard storage.CID) error {
	if err := r.pulls.awaitFetchSlot(ctx); err != nil {
		return err
	}
	defer func() { <-r.pulls.fetches }()

	l := &missingCopy{cid: shard}
	if err := r.locateSources(ctx, []*missingCopy{l}); err != nil {
		return err
	}
	return r.pullFromAny(ctx, l)
}

// awaitFetchSlot reports progress while it waits. The fetches before it have timeouts of their own.
func (p *pulls) awaitFetchSlot(ctx context.Context) error {
	for {
		select {
		case p.fetches <- struct{}{}:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(time.Second):
			progress.Report(ctx)
		}
	}
}
