package replica

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
)

// Limits and times of moving copies to the owners of a new ring.
const (
	// rebalanceMissingMax is the most missing CIDs that one scan of the cluster's blobs keeps in memory. The
	// next scan finds the others.
	rebalanceMissingMax = 1 << 18
	// reportEvery is how often a node reports the partitions that it has finished fetching. So a restart
	// repeats at most the work of one such interval.
	reportEvery = time.Second
)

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
	left := RingChangeBacklog{Blobs: r.left.blobs.Load(), Bytes: r.left.bytes.Load()}
	if fault := r.left.fault.Load(); fault != nil {
		left.Fault = *fault
	}
	return left
}

// OnRingChange schedules a check of which copies the rings assign to this node. It does not block.
func (r *Replicator) OnRingChange() { notify(r.ringChanged) }

// runRebalancer runs until ctx ends. During a ring change it fetches the blobs that the next ring assigns to this
// node, partition by partition. It records each finished partition in the metadata, so after a restart the
// node continues with the remaining ones.
func (r *Replicator) runRebalancer(ctx context.Context) {
	if r.o.RingChanges == nil {
		return
	}
	retry := retryFirst
	for {
		wait := reconcileEvery // OnRingChange ends this wait early
		if err := r.rebalance(ctx); err != nil {
			if ctx.Err() == nil {
				r.o.Logger.Info("not all replicas for the new ring were fetched, trying again", "in", retry, "err", err)
			}
			wait, retry = retry, min(2*retry, retryMax)
		} else {
			retry = retryFirst
		}
		timer := time.NewTimer(wait)
		select {
		case <-ctx.Done():
			timer.Stop()
			return
		case <-timer.C:
		case <-r.ringChanged:
			timer.Stop()
		}
	}
}

// rebalance fetches the blobs that the next ring assigns to this node, and reports each partition that it has
// finished. All nodes fetch partitions in the same order. move lists the cluster's blobs only after it has
// read the ring, so the list includes every blob that was committed before that ring.
func (r *Replicator) rebalance(ctx context.Context) (err error) {
	defer func() { r.left.finishPass(err) }()
	for {
		version, partitions, err := r.o.RingChanges.PartitionsToFetch()
		if err != nil || len(partitions) == 0 {
			return err
		}
		if err := r.checkDrives(ctx, r.scannedFor.Swap(version) != version); err != nil {
			return err
		}
		r.awaitErasures() // so that copies found now are not erased before the report
		_, next := r.o.Placement.Rings()
		if next == nil || next.Version != version {
			return errRingChanged
		}
		missing, err := r.findMissing(ctx, next, partitions)
		if err != nil {
			return err
		}
		if err := r.fetchMissing(ctx, version, missing); err != nil {
			return err
		}
	}
}

// missingOf has the CIDs that are missing in one partition. It has none if the partition is
// complete.
type missingOf struct {
	partition int
	cids      []storage.CID
}

// findMissing returns for each partition the blobs that this node owns in the next ring and lacks, in the order of
// partitions. If it lacks more than rebalanceMissingMax CIDs in all, it omits the last partitions.
func (r *Replicator) findMissing(ctx context.Context, next *storage.Ring, partitions []int) ([]missingOf, error) {
	r.left.clear()
	s := &search{missing: make([]missingOf, len(partitions)), at: make(map[int]int, len(partitions))}
	for i, p := range partitions {
		s.missing[i].partition = p
		s.at[p] = i
	}
	var after *storage.CID
	for {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		page, err := r.o.Catalogue(after, pageSize)
		if err != nil {
			return nil, err
		}
		for _, cid := range page {
			if _, wanted := s.at[cid.Partition()]; !wanted || !next.Owns(r.o.Owner.id, cid) {
				continue
			}
			info, held, err := r.o.Owner.store.Stat(cid)
			if err != nil {
				return nil, err
			}
			if !held || info.Corrupt {
				r.left.add(cid, 1)
				s.add(cid)
			}
		}
		if len(page) < pageSize {
			return s.missing, nil
		}
		after = &page[len(page)-1]
	}
}

// search collects, by partition, the CIDs that this node lacks during one scan of the cluster's blobs.
type search struct {
	missing []missingOf
	at      map[int]int // index in missing; past its end if the partition was omitted
	count   int         // number of CIDs in missing
}

func (s *search) add(cid storage.CID) {
	i := s.at[cid.Partition()]
	if i >= len(s.missing) {
		return // the partition was omitted
	}
	s.missing[i].cids = append(s.missing[i].cids, cid)
	for s.count++; s.count > rebalanceMissingMax && len(s.missing) > 1; {
		last := len(s.missing) - 1
		s.count -= len(s.missing[last].cids)
		s.missing = s.missing[:last]
	}
}

// fetchMissing fetches the missing copies and reports complete partitions. Partitions without
// missing copies are reported first, the others as soon as they are complete. If a fetch fails, its
// partition waits for the next pass, and the others continue.
func (r *Replicator) fetchMissing(ctx context.Context, version uint64, missing []missingOf) error {
	complete := make(chan int, len(missing))
	for _, m := range missing {
		if len(m.cids) == 0 {
			complete <- m.partition
		}
	}
	fetched := make(chan error, 1)
	go func() {
		defer close(complete)
		var g errgroup.Group
		g.SetLimit(pullsMax)
		for _, m := range missing {
			if len(m.cids) == 0 {
				continue
			}
			g.Go(func() error {
				if err := r.fetchPartition(ctx, version, m.cids); err != nil {
					return err
				}
				complete <- m.partition
				return nil
			})
		}
		fetched <- g.Wait()
	}()
	reportErr := r.reportSyncedPartitions(ctx, version, complete)
	if err := <-fetched; err != nil {
		return err
	}
	return reportErr
}

// fetchPartition fetches the copies that are missing in one partition. It skips lost blobs, for which
// every owner reports that it has no good copy. Waiting for a lost blob would block the ring change
// for ever. The alarm for lost blobs stays on. If a node with a copy returns later, the copy is
// fetched from it.
func (r *Replicator) fetchPartition(ctx context.Context, version uint64, cids []storage.CID) error {
	var errs []error
	for some := range slices.Chunk(cids, windowMax) {
		window := make([]*missingCopy, len(some))
		for i, cid := range some {
			window[i] = &missingCopy{cid: cid}
		}
		if err := r.locateSources(ctx, window); err != nil {
			return err
		}
		// The owners may have erased a blob because of a deletion that this node has not applied yet.
		if r.o.CatchUp != nil && slices.ContainsFunc(window, (*missingCopy).isLost) {
			if err := r.o.CatchUp(ctx); err != nil {
				return err
			}
		}
		for _, l := range window {
			if !r.isRebalancing(version) {
				return errRingChanged
			}
			if err := r.fetchUnlessLost(ctx, l); err != nil {
				errs = append(errs, err)
				continue
			}
			r.left.add(l.cid, -1)
			r.left.fault.Store(nil)
		}
	}
	return errors.Join(errs...)
}

// fetchUnlessLost fetches a missing copy. If no node has one, it reports the blob as lost, unless it was deleted.
func (r *Replicator) fetchUnlessLost(ctx context.Context, l *missingCopy) error {
	if !l.isLost() {
		return r.pullFromAny(ctx, l)
	}
	if r.isNeeded(l.cid) {
		r.o.Logger.Error("lost: the ring changes without this blob", "blob", l.cid)
	}
	return nil
}

// errRingChanged stops the fetching of blobs for a ring change that is no longer in progress.
var errRingChanged = errors.New("the next ring has changed")

// isRebalancing reports whether the change to the ring with this version is still in progress.
func (r *Replicator) isRebalancing(version uint64) bool {
	_, next := r.o.Placement.Rings()
	return next != nil && next.Version == version
}

// reportSyncedPartitions reports complete partitions, several at a time, until the channel is closed. It
// reads the channel to its end even if a report fails.
func (r *Replicator) reportSyncedPartitions(ctx context.Context, version uint64, complete <-chan int) error {
	var reportErr error
	var batch []int
	report := func() {
		if len(batch) == 0 || reportErr != nil {
			return
		}
		slices.Sort(batch)
		reportErr = r.o.RingChanges.ReportComplete(ctx, version, batch)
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
