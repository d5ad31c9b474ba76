package replica

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/gather"
	"ringbin/storage/workers"
)

// Options configure a Replicator.
type Options struct {
	Owner     *Owner
	Peers     Peers
	Placement Placement
	// Catalogue lists the CIDs of the cluster's stored blobs that are still in use, in the order of CID.Compare.
	// It returns up to limit CIDs that come after the given one, or from the start if `after` is nil.
	Catalogue func(after *storage.CID, limit int) ([]storage.CID, error)
	// Unused lists the blobs that Catalogue omits but that may still return, among the next `limit` records. The listing
	// is complete when `next` is nil. Unused may be nil.
	Unused func(after *storage.CID, limit int) (names []storage.CID, next *storage.CID, err error)
	// Form returns the form of the content that a blob belongs to. If it is nil, all content is replicated.
	Form func(name storage.CID) (storage.Form, error)
	// Standings returns, for each CID, the metadata that decides whether its copy may be erased.
	// The caller passes sorted CIDs, and the result has the same order. Standings may be nil if
	// neither RunGarbageCollection nor CollectGarbage is called.
	Standings func(cids []storage.CID) ([]storage.Standing, error)
	// Conditions is polled by RunGarbageCollection. If it is nil, leftovers wait for the routine collection.
	Conditions func() Conditions
	// CatchUp returns once this node has applied every metadata change that any peer had applied
	// before the call. If CatchUp is nil, the Replicator assumes that the metadata is current.
	CatchUp      func(ctx context.Context) error
	CollectEvery time.Duration // time between full garbage collections; 0: ten minutes
	Logger       *slog.Logger
	RingChanges  RingChanges // nil: the ring never changes
	// BytesPerSecond limits the rate of reading for ring changes, repair and coding. It must be at
	// least RateMin; 0 means no limit.
	BytesPerSecond int64
	// ScrubEvery is the time within which every copy is read and verified once; 0: two weeks;
	// <0: never.
	ScrubEvery time.Duration
	ScrubHours Hours // the scrub reads only during these hours
	// RebuildKeep is the minimum time for which a corrupt blob database is kept after it was replaced, counted only
	// while the cluster runs; 0: 16 minutes. That is slightly more than the lifetime of a storage.Receipt.
	RebuildKeep time.Duration
}

// Replicator stores, finds and repairs copies of the cluster's blobs, on behalf of this node.
type Replicator struct {
	o Options

	// Transfers that continue after their request has returned, and the context that cancels them.
	ctx        context.Context // the lifetime of transfers that continue after their put has returned
	cancel     context.CancelFunc
	wg         workers.Group
	stragglers chan struct{}
	bundles    bundles
	late       lateOwners

	kick       chan struct{} // asks for a whole pass
	overflow   chan struct{} // asks for a whole pass, but may repeat itself, so the pass is paced
	recheck    chan struct{} // asks for a pass over the unrestored copies
	again      chan struct{} // signals a failed fetch; Run then starts a pass after its retry delay
	wants      repairQueue
	unrestored unrestored
	commits    queue // newly committed content; r.look checks whether this node has it
	lacking    queue // committed content that is missing here; r.fetch downloads it
	collector  *collector
	checks     checks
	listing    listingTime   // of the last Reconcile pass
	synced     atomic.Uint64 // version of the newest ring for which this node had all its blobs
	pulls      *pulls
	salvages   *salvages
	blockedBy  atomic.Pointer[blob.Replaced] // see RebuildBlockedBy

	checkedRing atomic.Uint64 // version of the ring for which the unrestored copies are known
	scans       atomic.Int64
	rebalancer  *rebalancer

	mu     sync.Mutex // protects the fields below
	status Status
	lost   []storage.CID          // blobs that the last pass found lost, sorted; up to lostListMax
	scrubs map[string]ScrubStatus // by the path of the drive; "" is the data directory
	// rebuildFrom is when the first Reconcile pass began, in Unix milliseconds on the cluster's monotonic
	// clock. That clock does not advance while the whole cluster is down.
	rebuildFrom int64
}

// New returns a Replicator. Its background work begins with Run and RunGarbageCollection.
func New(o Options) *Replicator {
	r := &Replicator{
		o: o, kick: make(chan struct{}, 1), again: make(chan struct{}, 1), wants: newRepairQueue(),
		commits:    newQueue(settleFirst),
		lacking:    newQueue(settleFor - settleFirst),
		collector:  newCollector(),
		checks:     checks{turn: make(chan struct{}, 1)},
		stragglers: make(chan struct{}, stragglersMax),
		pulls:      newPulls(o.BytesPerSecond), overflow: make(chan struct{}, 1), recheck: make(chan struct{}, 1),
		scrubs: map[string]ScrubStatus{}, salvages: newSalvages(),
	}
	r.rebalancer = &rebalancer{r: r, changed: make(chan struct{}, 1), memoryMax: backlogMemoryMax}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.bundles = bundles{
		ctx: r.ctx, wg: &r.wg, gate: gather.New[[]parcel](gather.Content), deliver: r.deliverBundle, queues: map[storage.NodeID]*ownerQueue{},
	}
	return r
}

// Close cancels the background transfers that finished uploads left running, and waits for them to end.
func (r *Replicator) Close() {
	r.cancel()
	r.wg.Wait()
}
