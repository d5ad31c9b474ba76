package blob

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"ringbin/storage"
)

// Limits of the new medium blobs that wait for their move.
const (
	// Above mediumBacklogMax bytes, writes slow down to the pace of the drives. With more, compactions would begin to
	// rewrite blobs that are about to leave, and a long upload could fill the data directory.
	mediumBacklogMax = 128 << 20
	backlogWaitMax   = time.Second // of one write, so that a drive that spins up or hangs fails none
	backlogOverrun   = 8           // beyond so many times the limit, blobs are left to a sweep
)

// MediumBacklogBytes is about how much room medium blobs take in the data directory on their way to the drives.
const MediumBacklogBytes = 2 * mediumBacklogMax // the database keeps them for a while after their move

// mediumQueue has the work of the [mediumMover].
type mediumQueue struct {
	wake     signal
	bytesMax int64

	mu       sync.Mutex // protects the fields below
	enabled  bool
	sweepDue bool
	cids     []storage.CID // the oldest first, including those that are moving
	bytes    int64
	shrunk   chan struct{} // is closed and replaced whenever bytes falls
}

func newMediumQueue(bytesMax int64) *mediumQueue {
	return &mediumQueue{wake: newSignal(), bytesMax: bytesMax, shrunk: make(chan struct{})}
}

func (q *mediumQueue) isEnabled() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.enabled
}

func (q *mediumQueue) setEnabled(on bool) {
	q.mu.Lock()
	begins := on && !q.enabled
	q.enabled = on
	q.mu.Unlock()

	if begins {
		q.requestSweep()
	}
}

func (q *mediumQueue) requestSweep() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.sweepDue = true
	q.wake.raise()
}

func (q *mediumQueue) takeSweepRequest() (due bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	due, q.sweepDue = q.sweepDue, false
	return due
}

// enqueue adds a blob that was just written to the database. It does not block.
func (q *mediumQueue) enqueue(cid storage.CID) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case !q.enabled:
		return
	case q.bytes >= backlogOverrun*q.bytesMax:
		q.sweepDue = true
	default:
		q.cids = append(q.cids, cid)
		q.bytes += cid.Size()
	}
	q.wake.raise()
}

// peek returns the oldest blobs. Only the mover calls peek, remove and clear.
func (q *mediumQueue) peek(n int) []storage.CID {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Clone(q.cids[:min(n, len(q.cids))])
}

// remove removes up to n of the oldest blobs.
func (q *mediumQueue) remove(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n = min(n, len(q.cids))
	for _, cid := range q.cids[:n] {
		q.bytes -= cid.Size()
	}
	q.cids = q.cids[n:]
	if len(q.cids) > 0 {
		q.wake.raise()
	}

	close(q.shrunk)
	q.shrunk = make(chan struct{})
}

func (q *mediumQueue) clear() { q.remove(math.MaxInt) }

// awaitRoom delays a write while the backlog is too large, but never fails it.
func (q *mediumQueue) awaitRoom(ctx context.Context) {
	var patience <-chan time.Time
	for {
		q.mu.Lock()
		hasRoom, shrunk := q.bytes < q.bytesMax, q.shrunk
		q.mu.Unlock()
		if hasRoom {
			return
		}

		if patience == nil {
			patience = time.After(backlogWaitMax)
		}
		select {
		case <-shrunk:
		case <-patience:
			return
		case <-ctx.Done():
			return
		}
	}
}
