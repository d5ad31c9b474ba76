package replica

import (
	"context"
	"sync"
	"time"

	"ringbin/storage"
)

// Limits and times of repairing single copies.
const (
	wantsMax  = 4096 // most copies tracked: queued, being fetched, or failed within the last wantPause
	wantsWork = 4    // copies that are fetched at the same time
	wantPause = time.Minute
)

// repairQueue is the queue of copies to repair at once, without waiting for a Reconcile pass. A copy is
// queued if it fails a checksum, or if it is missing when a peer or a reader asks for it. Each copy
// is queued only once, however often it is requested.
type repairQueue struct {
	mu    sync.Mutex                // protects until
	until map[storage.CID]time.Time // when a CID may be requested again; zero while queued or being fetched
	queue chan storage.CID
}

func newRepairQueue() repairQueue {
	return repairQueue{until: map[storage.CID]time.Time{}, queue: make(chan storage.CID, wantsMax)}
}

// add queues a copy, unless it is queued already. It returns false if the queue is full.
func (w *repairQueue) add(cid storage.CID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	if until, known := w.until[cid]; known && (until.IsZero() || now.Before(until)) {
		return true
	}
	if len(w.until) >= wantsMax {
		for c, until := range w.until {
			if !until.IsZero() && !now.Before(until) {
				delete(w.until, c)
			}
		}
	}
	if len(w.until) >= wantsMax {
		return false
	}
	select {
	case w.queue <- cid:
		w.until[cid] = time.Time{}
		return true
	default:
		return false
	}
}

// allowRequeue allows a copy to be requested again: at once if it was restored, otherwise
// after wantPause.
func (w *repairQueue) allowRequeue(cid storage.CID, restored bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if restored {
		delete(w.until, cid)
		return
	}
	w.until[cid] = time.Now().Add(wantPause)
}

// len returns the number of copies that wait or are being fetched.
func (w *repairQueue) len() (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, until := range w.until {
		if until.IsZero() {
			n++
		}
	}
	return n
}

// RequestRepair is called when a peer or a reader finds this node's copy of a blob missing or corrupt. If this
// node should store the blob, it fetches a new copy without waiting for the next Reconcile pass.
// RequestRepair does not block.
func (r *Replicator) RequestRepair(cid storage.CID) {
	if !cid.Inline() && r.owns(cid) && !r.wants.add(cid) {
		r.retryLater(cid)
	}
}

// OnReportedMissing is like RequestRepair for a copy that a peer's survey has asked about, but ignores content that may
// already count as lost. Peers ask about that all the time, and each failed repair would start a pass.
func (r *Replicator) OnReportedMissing(cid storage.CID) {
	r.mu.Lock()
	unlisted := r.status.Lost > lostListMax
	r.mu.Unlock()
	if !unlisted && !r.isListedLost(cid) {
		r.RequestRepair(cid)
	}
}

// OnCorrupt requests the repair of a copy that failed a check. If the caller does not know which
// copy failed, it passes the zero CID, and OnCorrupt schedules a Reconcile pass. It does not block.
func (r *Replicator) OnCorrupt(cid storage.CID) {
	if cid.Inline() {
		notify(r.overflow) // a compaction that keeps failing reports this many times a second
	} else if !r.wants.add(cid) {
		r.retryLater(cid)
	}
}

// runRepairQueue repairs requested copies until ctx ends.
func (r *Replicator) runRepairQueue(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case cid := <-r.wants.queue:
			err := r.verifyOrRepair(ctx, cid)
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				r.o.Logger.Warn("requested replica not restored yet", "blob", cid, "err", err)
				r.recordFetchFailure(cid) // before repairQueue.allowRequeue, so that Status never omits the missing copy
			}
			r.wants.allowRequeue(cid, err == nil)
		}
	}
}

// verifyOrRepair verifies one copy, and fetches another one if it is missing or corrupt. It does nothing if
// this node does not own the blob, or if no metadata record refers to it.
func (r *Replicator) verifyOrRepair(ctx context.Context, cid storage.CID) error {
	if !r.owns(cid) || !r.isNeeded(cid) {
		return nil
	}
	held, err := r.o.Owner.store.Verify(ctx, cid)
	switch {
	case held:
		r.clearLost(cid)
		return nil
	case err != nil && storage.KindOf(err) != storage.KindCorrupt:
		return err
	}
	l := &missingCopy{cid: cid}
	if err := r.locateSources(ctx, []*missingCopy{l}); err != nil {
		return err
	}
	if err := r.pullFromAny(ctx, l); err != nil {
		return err
	}
	r.clearLost(cid)
	return nil
}
