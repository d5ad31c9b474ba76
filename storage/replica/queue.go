package replica

import (
	"context"
	"sync"
	"time"

	"ringbin/storage"
)

// Limits of a queue. If more than queueMax CIDs would wait, the node checks all content with Reconcile instead.
const (
	queueMax   = 1 << 16
	queueBatch = 256
)

// queue is a delay queue of CIDs whose copies on this node must be checked, the oldest first.
type queue struct {
	after time.Duration // how long each CID waits in this queue

	mu       sync.Mutex // protects the fields below
	cids     []queued
	checking int // CIDs that were removed from cids and are being checked

	wake chan struct{} // receives a signal when the queue is not empty any more
}

func newQueue(after time.Duration) queue {
	return queue{after: after, wake: make(chan struct{}, 1)}
}

type queued struct {
	cid storage.CID
	at  time.Time
}

// add queues the CIDs. If they do not all fit, it queues none and returns false.
func (q *queue) add(cids []storage.CID) bool {
	now := time.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.cids)+len(cids) > queueMax {
		return false
	}
	if len(q.cids) == 0 { // otherwise q.run already has a timer for the oldest CID
		notify(q.wake)
	}
	for _, cid := range cids {
		q.cids = append(q.cids, queued{cid: cid, at: now})
	}
	return true
}

// popDue removes and returns the CIDs that have waited long enough. If there are none, the result `wait` is the time
// until the next CID is due, or negative if the queue is empty.
func (q *queue) popDue() (batch []queued, wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.checking = 0
	now := time.Now()
	n := 0
	for n < len(q.cids) && n < queueBatch && now.Sub(q.cids[n].at) >= q.after {
		n++
	}
	batch, q.cids = q.cids[:n:n], q.cids[n:]
	q.checking = n
	switch {
	case n > 0:
		return batch, 0
	case len(q.cids) == 0:
		q.cids = nil // frees the array
		return nil, -1
	}
	return nil, q.after - now.Sub(q.cids[0].at)
}

func (q *queue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.cids) + q.checking
}

// run passes batches of due CIDs to the function `check`, until ctx ends. Whenever no more CIDs are
// due, it calls `check` once with an empty batch.
func (q *queue) run(ctx context.Context, check func(context.Context, []queued)) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-q.wake:
		case <-timer.C:
		}
		wait := time.Duration(0)
		for wait == 0 && ctx.Err() == nil {
			var batch []queued
			batch, wait = q.popDue()
			check(ctx, batch)
		}
		if wait > 0 {
			timer.Reset(wait)
		}
	}
}
