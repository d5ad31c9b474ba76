package replica

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"ringbin/storage"
)

// Limits and times of erasing.
const (
	collectEvery    = 10 * time.Minute
	collectFirst    = 5 * time.Second // delay after the start, so that waiting clients are served first
	erasersMax      = 4               // copies that are checked concurrently, so that they share fsyncs
	erasesPerSecond = 2000            // a limit, so that requests of users go first
	asksPerSecond   = 500             // requests to owners about copies that have moved
	hurryFactor     = 8               // multiplies erasersMax and asksPerSecond on a node that is short of space
	erasuresAll     = 1 << 20         // units of collector.running

	reclaimEvery       = 5 * time.Second
	reclaimRetry       = time.Minute
	reclaimPauseFactor = 20 // measuring the garbage of a large store takes about 1/20 of the time
)

// Erased counts the copies that a node has erased for one reason since it started.
type Erased struct {
	Blobs int64
	Bytes int64
}

// collector erases the copies that this node does not need to keep any more.
type collector struct {
	// running lets AwaitErasures wait for the erasures in progress. Each erasure holds one unit from
	// before it reads the copy's metadata until it ends; AwaitErasures takes all of them. So no copy is
	// erased because of stale metadata after this node has reported having it for a ring change.
	running *semaphore.Weighted

	// reads limits the blobs that witnesses read for this node, because a read's timeout includes the wait for the others.
	reads *semaphore.Weighted

	kick      chan struct{} // a full collection is requested
	condemned queue
	listing   listingTime
	leftovers leftoverCount
	silent    silentWitnesses

	erases, asks *rate.Limiter
	blobs, bytes [storage.FateMoved + 1]atomic.Int64
}

func newCollector() *collector {
	return &collector{
		kick: make(chan struct{}, 1), condemned: newQueue(0), running: semaphore.NewWeighted(erasuresAll),
		reads:  semaphore.NewWeighted(erasersMax),
		erases: rate.NewLimiter(erasesPerSecond, erasesPerSecond), asks: rate.NewLimiter(asksPerSecond, asksPerSecond),
	}
}

// notify sends a signal to the goroutine that reads ch. It does not block.
func notify(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default: // a signal is pending
	}
}

// drain takes a pending signal, because the work that it asks for is about to begin.
func drain(ch chan struct{}) {
	select {
	case <-ch:
	default:
	}
}

// OnCondemn must be called when this node has applied a command that marks the given blobs for erasure. It
// queues them for RunGarbageCollection, which checks and erases the copies soon. If cids is nil or the queue is full,
// Condemned schedules a garbage collection of all copies instead. It does not block.
func (r *Replicator) OnCondemn(cids []storage.CID) {
	if cids == nil || !r.collector.condemned.add(cids) {
		r.ScheduleCollect()
	}
}

// ScheduleCollect schedules a garbage collection of all copies on this node. It does not block.
func (r *Replicator) ScheduleCollect() { notify(r.collector.kick) }

// ErasedTotals returns how many copies and bytes this node has erased for the reason f since it started.
func (r *Replicator) ErasedTotals(f storage.Fate) Erased {
	return Erased{Blobs: r.collector.blobs[f].Load(), Bytes: r.collector.bytes[f].Load()}
}

// AwaitErasures waits until the erasures in progress have finished, because they may rest on outdated
// metadata. Any later erasure sees metadata that is at least as new as what the caller has read.
func (r *Replicator) AwaitErasures() {
	_ = r.collector.running.Acquire(context.Background(), erasuresAll) // fails only if the context ends
	r.collector.running.Release(erasuresAll)
}

// RunGarbageCollection garbage-collects the copies that this node no longer needs, until ctx ends. It checks all copies
// soon after the start, after ScheduleCollect, when the [Conditions] call for it, and routinely (see routinePauseFactor).
// In between, it checks only the blobs that were passed to [Replicator.OnCondemn].
//
// RunGarbageCollection must not run before this node has applied everything that was committed when it
// started. Before a crash, the node may have reported that it has all copies for a new ring. Its
// metadata after the crash may be older than that report, and would let it erase those copies.
func (r *Replicator) RunGarbageCollection(ctx context.Context) {
	every := cmp.Or(r.o.CollectEvery, collectEvery)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { r.collector.condemned.run(ctx, r.eraseCondemnedBlobs) })
	wg.Go(func() { r.reclaimSpace(ctx) })

	poll := time.NewTicker(conditionsEvery)
	defer poll.Stop()
	listing := &r.collector.listing
	last := collection{ended: time.Now()}
	for next := last.ended.Add(min(collectFirst, every)); ; {
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
			if pause, isNeeded := last.pauseFor(r.conditions(), r.Leftovers(), listing); isNeeded {
				next = earlier(next, last.ended.Add(pause))
			}
		case <-r.collector.kick:
			next = earlier(next, last.ended.Add(listing.pause(urgentPauseFactor, 0)))
		case <-time.After(time.Until(next)):
			drain(r.collector.kick)
			var err error
			last, err = r.collectAfter(ctx, last)
			next = last.ended.Add(r.collectionPause())
			if err != nil && ctx.Err() == nil {
				r.o.Logger.Warn("garbage collection failed", "err", err)
				next = last.ended.Add(listing.pause(pendingPauseFactor, every))
			}
		}
	}
}

// collectionPause returns the time between two routine collections.
func (r *Replicator) collectionPause() time.Duration {
	if r.o.CollectEvery != 0 {
		return r.collector.listing.pause(pendingPauseFactor, r.o.CollectEvery)
	}
	return r.collector.listing.pause(routinePauseFactor, collectEvery)
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// eraseCondemnedBlobs handles a batch of CIDs that a Condemn command has marked for erasure. It erases
// this node's copies, unless the metadata shows that they are still needed.
func (r *Replicator) eraseCondemnedBlobs(ctx context.Context, batch []queued) {
	var g errgroup.Group
	g.SetLimit(erasersMax)
	for _, c := range batch {
		g.Go(func() error { return r.eraseCondemnedBlob(ctx, c.cid) })
	}
	if err := g.Wait(); err != nil && ctx.Err() == nil {
		r.o.Logger.Warn("condemned replicas not erased yet", "err", err)
		r.ScheduleCollect()
	}
}

// eraseCondemnedBlob also gets the blobs of a form that was just replaced. Those stay, as leftovers.
func (r *Replicator) eraseCondemnedBlob(ctx context.Context, cid storage.CID) error {
	var none collection
	return r.withStanding(none, cid, func(held storage.BlobInfo, s storage.Standing) error {
		r.collector.leftovers.addNew(held, s)
		return r.eraseIfUnneeded(ctx, none, held, s)
	})
}

// reclaimSpace frees the space of erased small blobs until ctx ends. It polls, because the volume can fill up without
// any erasure, and it runs beside the erasures, so that a long compaction does not delay them.
func (r *Replicator) reclaimSpace(ctx context.Context) {
	for pause := reclaimEvery; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		began := time.Now()
		did, err := r.o.Owner.store.Reclaim(ctx)
		switch took := time.Since(began); {
		case ctx.Err() != nil:
		case err != nil:
			r.o.Logger.Warn("disk space of erased blobs not freed yet", "err", err)
			pause = max(reclaimRetry, took)
		case did:
			r.o.Logger.Info("disk space of erased blobs freed")
			pause = max(reclaimEvery, took)
		default:
			pause = max(reclaimEvery, min(reclaimPauseFactor*took, reclaimRetry))
		}
	}
}

// CollectGarbage compares all copies on this node with the metadata, and erases those that are not needed.
// It reads the list of copies in pages. If it fails to check or erase copies of one page, it
// continues with the next page, and returns the first error at the end. It gives up if the
// store can't list its copies.
func (r *Replicator) CollectGarbage(ctx context.Context) error {
	_, err := r.collectAfter(ctx, collection{})
	return err
}

// collectAfter is CollectGarbage for the collection that follows `last`.
func (r *Replicator) collectAfter(ctx context.Context, last collection) (collection, error) {
	c := last.next(r.conditions())
	r.collector.listing.reset()
	r.collector.leftovers.begin(r.ErasedTotals(storage.FateMoved), c.willHurryOn())
	r.collector.asks.SetLimit(rate.Limit(asksPerSecond * c.pace()))
	defer r.collector.asks.SetLimit(asksPerSecond)

	// Large blobs come first, because their erasure frees the most space, and frees it immediately.
	border := r.o.Owner.store.BeforeLargeBlobs()
	err := errors.Join(r.collectRange(ctx, c, border, nil), r.collectRange(ctx, c, nil, border), ctx.Err())

	if err == nil {
		r.collector.leftovers.finish()
	}
	c.ended = time.Now()
	return c, err
}

// collectRange collects the copies after one CID, up to and including another. A nil CID is no limit.
func (r *Replicator) collectRange(ctx context.Context, c collection, after, until *storage.CID) error {
	var failure error
	for ctx.Err() == nil {
		page, err := r.collector.listing.listPageTimed(r.o.Owner.store, after)
		if err != nil {
			return errors.Join(failure, err)
		}
		page = slices.DeleteFunc(page, func(b storage.BlobInfo) bool { return until != nil && b.CID.Compare(*until) > 0 })

		err = r.garbageCollectPage(ctx, c, page)
		failure = cmp.Or(failure, err)
		if len(page) < pageSize {
			break
		}
		after = &page[len(page)-1].CID
	}
	return failure
}

func (r *Replicator) garbageCollectPage(ctx context.Context, c collection, page []storage.BlobInfo) error {
	cids := make([]storage.CID, len(page))
	for i := range page {
		cids[i] = page[i].CID
	}
	began := time.Now()
	standings, err := r.standingsIn(c, cids...)
	r.collector.listing.addSince(began)
	if err != nil {
		return err
	}

	erase := func(held storage.BlobInfo, s storage.Standing) error { return r.eraseIfUnneeded(ctx, c, held, s) }
	var g errgroup.Group
	g.SetLimit(erasersMax * c.pace())
	for i, s := range standings {
		r.collector.leftovers.addFound(page[i], s)
		if s.Fate(page[i]) != storage.FateKeep {
			g.Go(func() error { return r.withStanding(c, page[i].CID, erase) })
		}
	}
	return g.Wait()
}

// standingsIn returns the current facts by which a collection decides whether this node must keep its copies. Only a
// hurried collection lets leftovers go early. The CIDs must be sorted.
func (r *Replicator) standingsIn(c collection, cids ...storage.CID) ([]storage.Standing, error) {
	all, err := r.o.Standings(cids)
	for i := range all {
		all[i].ShortOfSpace = c.hurried
	}
	return all, err
}

// erasureStanding is standingsIn for one CID.
func (r *Replicator) erasureStanding(c collection, cid storage.CID) (storage.Standing, error) {
	s, err := r.standingsIn(c, cid)
	if err != nil {
		return storage.Standing{}, err
	}
	return s[0], nil
}

// withStanding calls `use` with this node's copy of a CID and its current standing, if there is a copy.
func (r *Replicator) withStanding(c collection, cid storage.CID, use func(storage.BlobInfo, storage.Standing) error) error {
	held, ok, err := r.o.Owner.store.Stat(cid)
	if err != nil || !ok {
		return err
	}
	s, err := r.erasureStanding(c, cid)
	if err != nil {
		return err
	}
	return use(held, s)
}

// eraseIfUnneeded erases a copy if it is not needed according to its standing, both before and under its lock.
func (r *Replicator) eraseIfUnneeded(ctx context.Context, c collection, held storage.BlobInfo, before storage.Standing) error {
	cid := held.CID
	fate := before.Fate(held)
	var asked testimony
	if fate == storage.FateMoved {
		asked = testimony{witnesses: before.Witnesses, replaced: before.Replaced}
	}
	if fate == storage.FateKeep || fate == storage.FateMoved && !r.mayGiveUp(ctx, cid, before) {
		return nil
	}
	if err := r.collector.erases.Wait(ctx); err != nil {
		return ctx.Err() // Wait fails only because of ctx
	}
	if err := r.collector.running.Acquire(ctx, 1); err != nil {
		return err
	}
	defer r.collector.running.Release(1)
	erased, err := r.o.Owner.store.EraseIf(ctx, cid, func(held storage.BlobInfo) (bool, error) {
		r.o.Owner.unmarkRecentlyStored(cid)
		now, err := r.erasureStanding(c, cid)
		if err != nil {
			return false, err
		}
		fate = now.Fate(held)
		if !asked.stillPermits(fate, now) {
			return false, nil
		}
		return !r.o.Owner.isReceiving(cid), nil // an upload of the same content relies on this copy
	})
	if err != nil || !erased {
		return err
	}
	r.collector.blobs[fate].Add(1)
	r.collector.bytes[fate].Add(cid.Size())
	r.o.Logger.Debug("copy erased", "blob", cid, "reason", fate.String(), "generation", held.Generation)
	return nil
}

// testimony is what mayGiveUp has confirmed before a copy was locked. It is zero if no witness was asked.
type testimony struct {
	witnesses []storage.Witness
	replaced  bool // the witnesses have also read their blobs
}

// stillPermits reports whether a copy may be erased, given its fate and its standing under the CID's lock.
func (t testimony) stillPermits(fate storage.Fate, now storage.Standing) bool {
	if fate == storage.FateMoved {
		return len(t.witnesses) > 0 && slices.Equal(now.Witnesses, t.witnesses) && now.Replaced == t.replaced
	}
	return fate != storage.FateKeep
}

// isReferenced reports whether any metadata record refers to some content. It also returns true if the metadata can't
// be read.
func (r *Replicator) isReferenced(cid storage.CID) bool { return r.standingForRepair(cid).Referenced }

// isNeeded is like isReferenced for a blob, which must also be part of its content's form. Repair fetches only such blobs.
func (r *Replicator) isNeeded(cid storage.CID) bool {
	s := r.standingForRepair(cid)
	return s.Referenced && !s.Replaced
}

func (r *Replicator) standingForRepair(cid storage.CID) storage.Standing {
	if r.o.Standings != nil {
		if s, err := r.erasureStanding(collection{}, cid); err == nil {
			return s
		}
	}
	return storage.Standing{Referenced: true}
}

// Standings returns the metadata by which garbage collection would judge this node's copies. The CIDs must be sorted.
func (r *Replicator) Standings(cids []storage.CID) ([]storage.Standing, error) {
	return r.o.Standings(cids)
}
