package leader

import (
	"context"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// Intervals and batch sizes of the janitor.
const (
	sweepEvery   = 5 * time.Second // between two checks for work; a tenth of the deletion grace period if that is less
	reportsEvery = time.Minute     // between searches for abuse reports of items that no longer exist
	sweepLimit   = 500             // expired records that one command removes
	condemnBatch = 200             // CIDs that one command marks for erasure
	dropBatch    = 500             // records of erased content that one command deletes

	// Pages in which no object has expired may take 1/searchPauseFactor of the time, averaged over searchCreditMax.
	searchPauseFactor = 200
	searchCreditMax   = 24 * time.Hour
)

// janitor runs on the leader and removes what has expired or was deleted. Users decide how much of that there is, so
// the janitor has a goroutine of its own. Its tasks take turns, and each turn proposes at most one command of limited
// size. A backlog in one task therefore delays neither the other tasks nor the clients' writes.
type janitor struct {
	view *localview.View

	raft  *cluster.Raft
	state *state.State
	clock *consensus.Clock

	checked         time.Time // when it last checked for work
	reports         time.Time // when it last searched the abuse reports
	expiry          meta.ExpirySearch
	searchPaidUntil time.Time // the search for expired objects pauses while this is in the future
}

func newJanitor(view *localview.View, raft *cluster.Raft, st *state.State, clock *consensus.Clock) *janitor {
	return &janitor{view: view, raft: raft, state: st, clock: clock}
}

// RunJanitor removes what has expired or was deleted until ctx ends, whenever this node is the leader.
func (l *Loops) RunJanitor(ctx context.Context, raft *cluster.Raft) {
	newJanitor(l.view, raft, l.state, l.clock).runCleanupWhileLeader(ctx)
}

// runCleanupWhileLeader does the janitor's tasks until ctx ends, whenever this node is the leader.
func (j *janitor) runCleanupWhileLeader(ctx context.Context) {
	periodic.Repeat(ctx, loopEvery, j.view.FSM.Watch, func(ctx context.Context) {
		more := time.Since(j.checked) >= cleanupInterval(j.view.FSM.Settings())
		for more && mayRunUpkeep(ctx, j.raft.IsLeader(), j.view.FSM.Handover()) {
			j.checked = time.Now()
			more = j.runTasksOnce(ctx)
		}
	})
}

// mayRunUpkeep reports whether this node may remove what has expired, and charge renewals.
func mayRunUpkeep(ctx context.Context, leads bool, handover meta.SiteHandover) bool {
	return ctx.Err() == nil && leads && handover.Index == 0
}

// cleanupInterval returns the time between two checks for work.
func cleanupInterval(s meta.Settings) time.Duration {
	grace := time.Duration(s.DeletionGraceSeconds) * time.Second
	return min(sweepEvery, grace/10)
}

// runTasksOnce gives each task one turn, and reports whether any may have more to do.
func (j *janitor) runTasksOnce(ctx context.Context) (more bool) {
	tasks := []struct {
		failure string
		turn    func(context.Context) (more bool, err error)
	}{
		{"removing expired records failed", j.sweepExpired},
		{"expiring objects failed", j.expireObjects},
		{"marking dead content for erasure failed", j.markBlobsForErasure},
		{"dropping the records of erased content failed", j.dropErasedBlobRecords},
		{"dropping settled abuse reports failed", j.dropStaleReports},
	}

	for _, task := range tasks {
		again, err := task.turn(ctx)
		warnOfFailure(j.view.Logger, task.failure, err)
		if again && err == nil {
			more = true
		}
	}
	return more
}

// sweepExpired removes expired records from the metadata.
func (j *janitor) sweepExpired(ctx context.Context) (more bool, err error) {
	if !j.view.FSM.IsSweepDue(j.clock.EstimateTimes().Settled) {
		return false, nil
	}
	r, err := state.Submit[meta.SweepResult](ctx, j.state, state.Nobody{}, meta.Sweep{Limit: sweepLimit})
	return r.More, err
}

// expireObjects searches one page of a bucket, and deletes what its lifecycle rules have expired.
func (j *janitor) expireObjects(ctx context.Context) (more bool, err error) {
	began := time.Now()
	if began.Before(j.searchPaidUntil) {
		return false, nil
	}

	c, due, err := j.view.FSM.ExpiredObjects(&j.expiry, j.clock.EstimateTimes().Settled)
	if err != nil || !due {
		return false, err
	}

	if c.IsEmpty() {
		credit := min(began.Sub(j.searchPaidUntil), searchCreditMax)
		j.searchPaidUntil = began.Add(searchPauseFactor*time.Since(began) - credit)

		// Each change of a bucket's rules restarts its search. Resting limits that to half a core.
		select {
		case <-ctx.Done():
		case <-time.After(time.Since(began)):
		}
		return true, nil
	}

	err = j.state.RunCommand(ctx, c)
	if err != nil {
		j.expiry.Restart(c.Bucket) // the scan is already past these objects
	}
	return true, err
}

// markBlobsForErasure marks content for erasure on all nodes. It selects content that has been unreferenced or taken
// down for the whole deletion grace period. The selection uses this node's estimate of the cluster's clock, so the FSM
// checks each CID again against the timestamp of the log entry, and may find that none is due yet.
func (j *janitor) markBlobsForErasure(ctx context.Context) (more bool, err error) {
	cids, err := j.view.FSM.CIDsDueForErasure(j.clock.MonotonicMillis(), condemnBatch)
	if err != nil || len(cids) == 0 {
		return false, err
	}

	r, err := state.Submit[meta.CondemnResult](ctx, j.state, state.Nobody{}, meta.Condemn{CIDs: cids})
	return r.Condemned+r.Dropped > 0, err
}

// dropErasedBlobRecords deletes the records of content that was marked for erasure long ago.
func (j *janitor) dropErasedBlobRecords(ctx context.Context) (more bool, err error) {
	due, err := j.view.FSM.HasExpiredErasureRecords(j.clock.MonotonicMillis())
	if err != nil || !due {
		return false, err
	}

	r, err := state.Submit[meta.DropResult](ctx, j.state, state.Nobody{}, meta.DropCondemned{Limit: dropBatch})
	return r.More, err
}

// dropStaleReports drops the abuse reports of items that were taken down, were deleted or have expired, because the
// operator has nothing left to decide about them.
func (j *janitor) dropStaleReports(ctx context.Context) (more bool, err error) {
	if time.Since(j.reports) < reportsEvery {
		return false, nil
	}
	j.reports = time.Now()

	gone, err := j.view.FSM.StaleReports(j.clock.EstimateTimes().Settled)
	if err != nil || len(gone) == 0 {
		return false, err
	}
	return false, j.state.RunCommand(ctx, meta.DismissReports{Items: gone, Gone: true})
}
