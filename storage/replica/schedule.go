package replica

import (
	"context"
	"sync"
	"time"
)

// ScheduleReconcile schedules a pass over all blobs, which finds and restores missing copies. It does not block.
func (r *Replicator) ScheduleReconcile() { notify(r.kick) }

// RetryUnrestored schedules another attempt for the copies that are known to be missing or lost, for example because a
// peer came back. It does not block.
func (r *Replicator) RetryUnrestored() { notify(r.recheck) }

// OnDriveChange must be called when copies on a drive may have gone missing or come back. It does not block.
func (r *Replicator) OnDriveChange() {
	r.rebalancer.driveChanges.Add(1)
	r.ScheduleReconcile()
	r.OnRingChange() // a rebalance may be waiting for a drive
}

// Run keeps this node's copies complete until ctx ends. It runs Reconcile when the node's metadata is current,
// after ScheduleReconcile, and routinely (see routinePauseFactor). In between it checks each new commit, and retries
// the copies that are still missing, with exponential backoff.
func (r *Replicator) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { r.commits.run(ctx, r.checkNewlyCommittedBlobs) })
	wg.Go(func() { r.lacking.run(ctx, r.fetchLacking) })
	wg.Go(func() { r.rebalancer.run(ctx) })
	wg.Go(func() { r.RunScrub(ctx) })
	for range wantsWork {
		wg.Go(func() { r.runRepairQueue(ctx) })
	}
	s := &repairSchedule{r: r, backoff: retryFirst}
	r.awaitFreshMetadata(ctx)
	for whole := true; ctx.Err() == nil; whole = s.awaitNext(ctx) {
		s.runPass(ctx, whole)
	}
}

// awaitFreshMetadata returns once the node's metadata is current, or has not advanced for startMax. A pass before that
// would slow the node down, and would have to be repeated.
func (r *Replicator) awaitFreshMetadata(ctx context.Context) {
	for r.o.CatchUp != nil && ctx.Err() == nil {
		applied := r.currentMark().Generation
		waiting, cancel := context.WithTimeout(ctx, startMax)
		for waiting.Err() == nil && r.o.CatchUp(waiting) != nil {
			sleep(waiting, startPause)
		}
		current := waiting.Err() == nil
		cancel()
		if current || applied == r.currentMark().Generation {
			return
		}
	}
}

// repairSchedule decides when the next pass runs, and whether it covers all blobs or only the unrestored copies.
type repairSchedule struct {
	r       *Replicator
	backoff time.Duration

	wholeAt time.Time // of the next routine pass
	retryAt time.Time // of the next attempt for unrestored copies; wholeAt if there are none
	rested  time.Time // before this, no failure or overflow starts another whole pass

	overflowed bool // a queue has dropped CIDs since the last whole pass began
}

// needsWholePass reports whether a retry must cover all blobs. Only such a pass allows removing a replaced database.
func (s *repairSchedule) needsWholePass() bool {
	return !s.r.unrestored.isComplete() || s.r.IsRebuilding()
}

func (s *repairSchedule) runPass(ctx context.Context, whole bool) {
	r, began := s.r, time.Now()
	drain(r.recheck)
	if whole = whole || s.needsWholePass(); whole {
		drain(r.kick)
		drain(r.overflow)
		s.overflowed = false
	}
	st, err := r.reconcile(ctx, whole)
	if err != nil && ctx.Err() == nil {
		r.o.Logger.Warn("reconciling failed", "err", err)
	}
	if now := time.Now(); whole {
		s.wholeAt, s.rested = now.Add(r.listing.pause(routinePauseFactor, reconcileEvery)), now.Add(r.listing.pause(urgentPauseFactor, 0))
		if st.Missing+st.Lost >= unrestoredMax && st.Progress.Restored == 0 { // asking in vain costs more than listing
			s.rested = now.Add(urgentPauseFactor * now.Sub(began))
		}
	}
	s.retryAt = s.wholeAt
	switch {
	case err != nil || st.Missing > 0 || r.IsRebuilding():
		s.retryAfterBackoff()
	case st.Lost > 0:
		s.retryAt, s.backoff = earlier(s.wholeAt, time.Now().Add(r.listing.pause(pendingPauseFactor, reconcileEvery))), retryFirst
	default:
		s.backoff = retryFirst
	}
}

func (s *repairSchedule) retryAfterBackoff() {
	at := time.Now().Add(s.backoff)
	if s.needsWholePass() && at.Before(s.rested) {
		at = s.rested
	}
	if at.Before(s.retryAt) {
		s.retryAt, s.backoff = at, min(2*s.backoff, retryMax)
	}
}

// postponeRoutinePass keeps a routine pass out of a rebalance that makes progress, because the new ring causes a pass anyway.
func (s *repairSchedule) postponeRoutinePass() {
	left := s.r.RebalanceLeft()
	if due := !time.Now().Before(s.wholeAt); due && !s.overflowed && left.Blobs > 0 && left.Fault == "" {
		s.wholeAt = time.Now().Add(reconcileEvery)
	}
}

// awaitNext returns when the next pass is due, or when ctx ends.
func (s *repairSchedule) awaitNext(ctx context.Context) (whole bool) {
	r := s.r
	lostCheck := time.NewTimer(lostCheckEvery)
	defer lostCheck.Stop()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-r.kick:
			return true
		case <-r.recheck:
			return false
		case <-time.After(time.Until(earlier(s.retryAt, s.wholeAt))):
			s.postponeRoutinePass()
			return !time.Now().Before(s.wholeAt)
		case <-r.overflow:
			r.awaitFreshMetadata(ctx) // a node that replays a long log overflows its queues again and again
			s.wholeAt, s.overflowed = earlier(s.wholeAt, s.rested), true
		case <-r.again:
			s.retryAfterBackoff()
		case <-lostCheck.C:
			began := time.Now()
			if r.isLostListOutdated(ctx) {
				return false
			}
			lostCheck.Reset(max(lostCheckEvery, lostCheckPauseFactor*time.Since(began)))
		}
	}
}
