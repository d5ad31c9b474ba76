package replica

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
)

// reportEvery is how often a node reports the partitions that it has finished fetching.
const reportEvery = time.Second

// RingChanges is a Replicator's interface to the metadata during a ring change. It lists the
// partitions that this node must fetch, and records which of them are complete.
type RingChanges interface {
	// PartitionsToFetch returns the version of the next ring, and the partitions that this node must still
	// fetch for it, in order. These are the partitions that the next ring assigns to this node, except those
	// already passed to ReportComplete. The list is empty if the ring is not changing.
	PartitionsToFetch() (version uint64, partitions []int, err error)
	// ReportComplete records in the metadata that this node has finished fetching these partitions. The node
	// must have every blob in them that was committed before PartitionsToFetch returned them.
	ReportComplete(ctx context.Context, version uint64, partitions []int) error
}

// RingChangeBacklog is the number and size of the copies that this node must still fetch for a ring
// change, according to its last pass over the live content.
type RingChangeBacklog struct {
	Blobs, Bytes int64
	Fault        string // why the last pass failed; "" if it did not, or if a copy has been fetched since
}

// rebalanceLeft has the counters that RebalanceLeft returns.
type rebalanceLeft struct {
	blobs, bytes atomic.Int64
	fault        atomic.Pointer[string]
}

// finishPass records the result of a pass. After a failure, the copies that it did not fetch are still to be fetched.
func (l *rebalanceLeft) finishPass(err error) {
	if err == nil || errors.Is(err, errRingChanged) {
		l.clear()
		l.fault.Store(nil)
		return
	}
	cause := "reading or storing it failed, see its log"
	if kind := storage.KindOf(err); kind == storage.KindFull {
		cause = "there is not enough free space"
	} else if kind == storage.KindUnavailable || kind == storage.KindUnknown {
		cause = "a node or a drive that it needs is unavailable"
	}
	l.fault.Store(&cause)
}

func (l *rebalanceLeft) add(cid storage.CID, n int64) {
	l.blobs.Add(n)
	l.bytes.Add(n * cid.Size())
}

func (l *rebalanceLeft) clear() {
	l.blobs.Store(0)
	l.bytes.Store(0)
}

// RebalanceLeft returns how many copies are left to fetch for the ring change in progress, and their size.
func (r *Replicator) RebalanceLeft() RingChangeBacklog {
	left := RingChangeBacklog{Blobs: r.rebalancer.left.blobs.Load(), Bytes: r.rebalancer.left.bytes.Load()}
	if fault := r.rebalancer.left.fault.Load(); fault != nil {
		left.Fault = *fault
	}
	return left
}

// OnRingChange schedules a check of which copies the rings assign to this node. It does not block.
func (r *Replicator) OnRingChange() { notify(r.rebalancer.changed) }

// rebalancer fetches the blobs that the next ring assigns to this node. It records each finished partition in the
// metadata. After a restart, one scan finds what the other partitions still lack.
type rebalancer struct {
	r         *Replicator
	memoryMax int // see backlog

	changed      chan struct{}
	driveChanges atomic.Uint64
	left         rebalanceLeft

	// Only the goroutine of run uses these fields.
	scannedFor uint64 // version of the newest ring for which the drives were scanned
	listing    listingTime
	plan       *rebalancePlan // nil: the next attempt scans
}

// rebalancePlan is the result of one scan, less what has been fetched since.
type rebalancePlan struct {
	version, driveChanges uint64
	scanned               [storage.Partitions]bool
	lacking               [storage.Partitions]atomic.Int64
	backlog               *backlog
}

func (b *rebalancer) run(ctx context.Context) {
	if b.r.o.RingChanges == nil {
		return
	}
	defer b.dropPlan()
	for retry := retryFirst; ctx.Err() == nil; {
		wait := reconcileEvery // OnRingChange ends this wait early
		began, fetched := time.Now(), b.r.pulls.blobs.Load()
		if err := b.rebalance(ctx); err == nil || ctx.Err() != nil {
			retry = retryFirst
		} else {
			wait, retry = retry, min(2*retry, retryMax)
			if b.plan == nil {
				wait = b.listing.pause(urgentPauseFactor, wait)
			} else if b.left.blobs.Load() >= unrestoredMax && b.r.pulls.blobs.Load() == fetched {
				wait = max(wait, urgentPauseFactor*time.Since(began))
			}
			b.r.o.Logger.Info("not all replicas for the new ring were fetched, trying again", "in", wait, "err", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		case <-b.changed:
		}
	}
}

func (b *rebalancer) dropPlan() {
	if b.plan != nil {
		b.plan.backlog.close()
		b.plan = nil
	}
}

// isOutdated reports whether the ring change has ended, or a drive may have lost copies that the plan counts on.
func (b *rebalancer) isOutdated(plan *rebalancePlan) bool {
	return !b.r.isRebalancing(plan.version) || plan.driveChanges != b.driveChanges.Load()
}

// rebalance makes one attempt to finish this node's part of the ring change.
func (b *rebalancer) rebalance(ctx context.Context) (err error) {
	defer func() { b.left.finishPass(err) }()
	for {
		version, partitions, err := b.r.o.RingChanges.PartitionsToFetch()
		if err != nil || len(partitions) == 0 {
			b.dropPlan()
			return err
		}
		scanDrives := b.scannedFor != version
		b.scannedFor = version
		if err := b.r.checkDrives(ctx, scanDrives); err != nil {
			return err
		}
		if b.plan == nil || b.isOutdated(b.plan) || slices.ContainsFunc(partitions, func(p int) bool { return !b.plan.scanned[p] }) {
			if err := b.scan(ctx, version, partitions); err != nil {
				b.dropPlan()
				return err
			}
		}
		if err := b.fetchAndReport(ctx, partitions); err != nil {
			return err
		}
	}
}

func (b *rebalancer) newBacklog() *backlog {
	return &backlog{store: b.r.o.Owner.store, memoryMax: b.memoryMax}
}

// scan makes a plan with the blobs that this node owns in the next ring and lacks. It lists the cluster's blobs only after
// it has read the ring, so the list includes every blob that was committed before that ring.
func (b *rebalancer) scan(ctx context.Context, version uint64, partitions []int) error {
	r := b.r
	b.dropPlan()
	b.left.clear()
	b.listing.reset()
	plan := &rebalancePlan{version: version, driveChanges: b.driveChanges.Load(), backlog: b.newBacklog()}
	b.plan = plan
	for _, p := range partitions {
		plan.scanned[p] = true
	}
	r.AwaitErasures() // so that copies found now are not erased before the report
	_, next := r.o.Placement.Rings()
	if next == nil || next.Version != version {
		return errRingChanged
	}
	local := localCopies{store: r.o.Owner.store, timing: &b.listing}
	return r.scanCatalogue(ctx, &b.listing, func(cid storage.CID) error {
		if !plan.scanned[cid.Partition()] || !next.Owns(r.o.Owner.id, cid) {
			return nil
		}
		info, held, err := local.find(cid)
		if err != nil || held && !info.Corrupt {
			return err
		}
		b.left.add(cid, 1)
		plan.lacking[cid.Partition()].Add(1)
		return plan.backlog.add(cid)
	})
}

// fetchAndReport fetches the plan's backlog, and reports each of the partitions as soon as it is complete. If a fetch
// fails, its partition waits for the next attempt, and the others continue.
func (b *rebalancer) fetchAndReport(ctx context.Context, partitions []int) error {
	a := &rebalanceAttempt{rebalancer: b, complete: make(chan int, storage.Partitions), failed: b.newBacklog()}
	for _, p := range partitions {
		if b.plan.lacking[p].Load() == 0 {
			a.complete <- p
		}
	}
	var reports errgroup.Group
	reports.Go(func() error { return b.reportSyncedPartitions(ctx, a.complete) })
	err := b.plan.backlog.forEachWindow(func(cids []storage.CID) error { return a.fetchWindow(ctx, cids) })
	close(a.complete)
	reportErr := reports.Wait()
	b.plan.backlog.close()
	b.plan.backlog = a.failed
	if err != nil {
		b.dropPlan() // the new backlog lacks the blobs that were not tried
	}
	return cmp.Or(err, a.failure, reportErr)
}

// rebalanceAttempt is one walk through a backlog.
type rebalanceAttempt struct {
	*rebalancer

	complete chan int // partitions to report
	failed   *backlog
	failure  error // of the first blob in failed
}

// countDone records that a copy has been fetched, or is not waited for any more.
func (a *rebalanceAttempt) countDone(l *missingCopy) {
	a.left.add(l.cid, -1)
	a.left.fault.Store(nil)
	if p := l.cid.Partition(); a.plan.lacking[p].Add(-1) == 0 {
		a.complete <- p
	}
}

// fetchWindow fetches some missing copies. It skips lost blobs, for which every owner reports that it has no good copy.
// Waiting for a lost blob would block the ring change for ever. The alarm for lost blobs stays on, and if a node with a
// copy returns later, the copy is fetched from it.
func (a *rebalanceAttempt) fetchWindow(ctx context.Context, cids []storage.CID) error {
	r := a.r
	bundling, stop := context.WithCancel(ctx)
	defer stop()
	window := r.pullSmall(bundling, missingCopiesOf(cids), func(l *missingCopy) {
		a.countDone(l)
		if a.isOutdated(a.plan) {
			stop()
		}
	})
	unsure := r.locateSources(ctx, window)
	// The owners may have erased a blob because of a deletion that this node has not applied yet.
	if unsure == nil && r.o.CatchUp != nil && slices.ContainsFunc(window, (*missingCopy).isLost) {
		unsure = r.o.CatchUp(ctx)
	}
	errs := make([]error, len(window))
	var g errgroup.Group
	g.SetLimit(pullsMax)
	for i, l := range window {
		g.Go(func() error {
			errs[i] = a.fetchCopy(ctx, l, unsure)
			return nil
		})
	}
	_ = g.Wait() // errs has the results
	for i, err := range errs {
		if err != nil {
			a.failure = cmp.Or(a.failure, err)
			if err := a.failed.add(window[i].cid); err != nil {
				return err
			}
		}
	}
	if a.isOutdated(a.plan) {
		return errRingChanged
	}
	return context.Cause(ctx)
}

// fetchCopy fetches one copy, unless it was deleted since the scan. `unsure` is why the survey cannot be trusted, or nil.
func (a *rebalanceAttempt) fetchCopy(ctx context.Context, l *missingCopy, unsure error) (err error) {
	switch {
	case unsure != nil:
		return unsure
	case a.isOutdated(a.plan):
		return errRingChanged
	case a.r.isNeeded(l.cid):
		err = a.r.fetchUnlessLost(ctx, l)
	}
	if err == nil {
		a.countDone(l)
	}
	return err
}

// fetchUnlessLost fetches a missing copy. If no node has one, it reports the blob as lost.
func (r *Replicator) fetchUnlessLost(ctx context.Context, l *missingCopy) error {
	if !l.isLost() {
		return r.pullFromAny(ctx, l)
	}
	r.o.Logger.Error("lost: the ring changes without this blob", "blob", l.cid)
	return nil
}

// errRingChanged stops the fetching of blobs for a plan that is outdated.
var errRingChanged = errors.New("the next ring or a drive has changed")

// isRebalancing reports whether the change to the ring with this version is still in progress.
func (r *Replicator) isRebalancing(version uint64) bool {
	_, next := r.o.Placement.Rings()
	return next != nil && next.Version == version
}

// reportSyncedPartitions reports complete partitions, several at a time, until the channel is closed. It
// reads the channel to its end even if a report fails.
func (b *rebalancer) reportSyncedPartitions(ctx context.Context, complete <-chan int) error {
	var reportErr error
	var batch []int
	report := func() {
		if len(batch) == 0 || reportErr != nil {
			return
		}
		slices.Sort(batch)
		if b.isOutdated(b.plan) {
			reportErr = errRingChanged
		} else {
			reportErr = b.r.o.RingChanges.ReportComplete(ctx, b.plan.version, batch)
		}
		batch = nil
	}
	tick := time.NewTicker(reportEvery)
	defer tick.Stop()
	for {
		select {
		case p, more := <-complete:
			if !more {
				report()
				return reportErr
			}
			batch = append(batch, p)
		case <-tick.C:
			report()
		}
	}
}
