package replica

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/storage"
)

// Options configure a Replicator.
type Options struct {
	Owner     *Owner
	Peers     Peers
	Placement Placement
	// Catalogue returns up to limit CIDs of live content that is stored as blobs, in the order of
	// CID.Compare. It begins after the given CID, or with the first one for nil.
	Catalogue func(after *storage.CID, limit int) ([]storage.CID, error)
	// Standings returns the facts in the metadata that decide whether copies may be erased. The
	// CIDs are sorted, and the result is in their order. Standings may be nil if neither RunCollect
	// nor Collect is called.
	Standings func(cids []storage.CID) ([]storage.Standing, error)
	// CatchUp returns once this node's metadata is at least as new as that of any peer was at the
	// time of the call. If CatchUp is nil, the Replicator assumes that the metadata is current.
	CatchUp      func(ctx context.Context) error
	CollectEvery time.Duration // time between full collections; 0: ten minutes
	Logger       *slog.Logger
	Moves        RingChanges // nil: the ring never changes
	// BytesPerSecond limits the rate of fetching copies for ring changes and repair. It must be at
	// least RateMin; 0 means no limit.
	BytesPerSecond int64
	// ScrubEvery is the time within which every copy is read and verified once; 0: two weeks;
	// <0: never.
	ScrubEvery time.Duration
	// RebuildKeep is the minimum time for which a replaced database is kept, in running time;
	// 0: 16 minutes. Receipts, which confirm stored copies, count for slightly less than that.
	RebuildKeep time.Duration
}

// Replicator stores, finds and repairs copies of the cluster's blobs, on behalf of this node.
type Replicator struct {
	o Options

	// Transfers that continue after their request has returned, and the context that cancels them.
	ctx        context.Context //nolint:containedctx // the lifetime of transfers that continue after their put has returned
	cancel     context.CancelFunc
	wg         sync.WaitGroup
	stragglers chan struct{}
	bundles    bundles
	late       lateOwners

	kick      chan struct{}
	again     chan struct{} // a fetch failed: run a pass after the pause between retries
	wants     wants
	commits   queue // newly committed content; the method look checks for its copies
	lacking   queue // committed content that is missing here; the method fetch gets it
	collector *collector
	synced    atomic.Uint64 // version of the newest ring for which this node had all its blobs
	pulls     *pulls

	ringChanged chan struct{}
	left        moveLeft

	mu     sync.Mutex // protects the fields below
	status Status
	lost   []storage.CID // blobs that the last pass found lost, sorted; up to lostListMax
	scrubs ScrubStatus
	// rebuildFrom is the running time, in Unix milliseconds, at which the first pass began.
	rebuildFrom int64
}

// New returns a Replicator. Its background work begins with Run and RunCollect.
func New(o Options) *Replicator {
	r := &Replicator{
		o: o, kick: make(chan struct{}, 1), again: make(chan struct{}, 1), wants: newWants(),
		commits:    newQueue(settleFirst),
		lacking:    newQueue(settleFor - settleFirst),
		collector:  newCollector(),
		stragglers: make(chan struct{}, stragglersMax),
		pulls:      newPulls(o.BytesPerSecond), ringChanged: make(chan struct{}, 1),
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.bundles = bundles{ctx: r.ctx, wg: &r.wg, deliver: r.deliver, queues: map[storage.NodeID]*ownerQueue{}}
	return r
}

// Close cancels the background transfers that finished uploads left running, and waits for them to end.
func (r *Replicator) Close() {
	r.cancel()
	r.wg.Wait()
}
