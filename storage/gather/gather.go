// Package gather lets concurrent writes share a flush of the disk, which costs the same for one write as for a hundred.
//
// Writers whose writes shared a flush get their responses together, and their next writes follow at nearly the same
// time. If the first of these were flushed immediately, the writers would split into groups that wait for each other's
// flushes. So the first write waits for as many writes as were lately in progress together, for about as long as a
// flush takes. A single writer never waits. Durability does not depend on any of this.
package gather

import (
	"sync"
	"time"
)

// Stage identifies the flush of a write that a gate precedes. Only the last stage waits for writers that must first
// come round again, and it is the more patient one. Otherwise two groups would wait for each other at different gates.
type Stage struct {
	patience       int           // longest wait, as a multiple of the last flush's time
	waitMax        time.Duration // longest wait, whatever that time was
	countsFlushing bool          // a write that is being flushed counts as having joined
	oneAtATime     bool          // a group stays open until the previous one is flushed, and its wait begins only then
}

// The stages of a write, in their order.
var (
	Content = Stage{patience: 1, waitMax: waitMax, countsFlushing: true}
	Log     = Stage{patience: 2, waitMax: waitMax}
)

// Files takes the place of Content for writes with a file of their own. These need several flushes in a row, which is
// longer than Log waits, so their groups must merge here. Their bodies take long to arrive, hence the patience.
var Files = Stage{patience: 2, waitMax: filesWaitMax, oneAtATime: true}

// Limits of waiting.
const (
	waitMax      = 50 * time.Millisecond
	filesWaitMax = 5 * waitMax // their flush is several of the disk's

	// Both are multiples of the last flush's time.
	stalledAfter = 2  // a write that takes longer no longer counts as in progress
	goneAfter    = 16 // after so long without a write, no writer is expected
)

// Gate collects writes of type T into groups.
type Gate[T any] struct {
	turn chan struct{} // with oneAtATime, has an element from a group's wait to the end of its flush

	mu    sync.Mutex // protects the fields below, and those of the groups
	items []T        // of the group that is forming
	rule
}

// New returns a Gate.
func New[T any](s Stage) *Gate[T] {
	return &Gate[T]{turn: make(chan struct{}, 1), rule: rule{stage: s}}
}

// Join adds a write to the next group. Nothing but the flush may remain to be done for it: in particular, its client has
// nothing more to send.
//
// For the first write of a group, Join waits for the others and returns all items in their order. Its caller must flush
// them, even if its own request was cancelled. For the other writes, Join immediately returns no items.
// Every caller calls done once, when its write is flushed or abandoned.
func (g *Gate[T]) Join(item T) (items []T, done func()) {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.items = append(g.items, item)
	joined, isFirst := g.join()
	done = func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.finish(joined, isFirst)
		if isFirst && g.stage.oneAtATime {
			<-g.turn
		}
	}
	if !isFirst {
		return nil, done
	}

	if g.stage.oneAtATime {
		g.mu.Unlock()
		g.turn <- struct{}{}
		g.mu.Lock()
	}
	if limit := g.beginWait(); limit > 0 {
		complete := joined.complete
		g.mu.Unlock()
		await(complete, limit)
		g.mu.Lock()
	}
	g.beginFlush()
	items, g.items = g.items, nil
	return items, done
}

func await(complete <-chan struct{}, limit time.Duration) {
	late := time.NewTimer(limit)
	defer late.Stop()
	select {
	case <-complete:
	case <-late.C:
	}
}

// rule decides when a group is complete.
type rule struct {
	stage    Stage
	forecast forecast

	forming  *group // nil: no write waits
	flushing []*group
	writes   int           // in progress in those groups
	took     time.Duration // by the last flush
	lastDone time.Time
}

type group struct {
	writes   int           // in progress
	peak     int           // most writes in progress at the gate when one joined this group
	complete chan struct{} // not nil while writes are missing that the first one waits for
	began    time.Time     // of the flush
}

func (r *rule) join() (joined *group, isFirst bool) {
	isFirst = r.forming == nil
	if isFirst {
		r.forgetAbsentWriters()
		r.forming = new(group)
	}
	joined = r.forming
	joined.writes++
	r.writes++
	joined.peak = max(joined.peak, r.writes)

	if joined.complete != nil && r.isComplete() {
		close(joined.complete)
		joined.complete = nil
	}
	return joined, isFirst
}

func (r *rule) isComplete() bool {
	if r.stage.countsFlushing {
		return r.writes >= r.forecast.expected
	}
	return r.forming.writes >= r.forecast.expected
}

// beginWait returns how long the forming group may wait for its missing writes; 0 means not at all.
func (r *rule) beginWait() time.Duration {
	limit := min(time.Duration(r.stage.patience)*r.took, r.stage.waitMax)
	if limit == 0 || r.isComplete() || !r.forecast.isWorthWaiting(limit) {
		return 0
	}
	r.forming.complete = make(chan struct{})
	return limit
}

func (r *rule) beginFlush() {
	g := r.forming
	if timedOut := g.complete != nil; timedOut {
		r.forecast.recordTimeout()
	} else {
		r.forecast.recordWrites(g.writes)
	}
	r.forecast.recordPeak(g.peak)

	g.began = time.Now()
	r.forming, r.flushing = nil, append(r.flushing, g)
}

func (r *rule) finish(g *group, isFirst bool) {
	r.lastDone = time.Now()
	if isFirst {
		r.took = r.lastDone.Sub(g.began)
	}
	if g.writes > 0 { // otherwise it was stalled
		g.writes--
		r.writes--
	}
}

// forgetAbsentWriters stops counting stalled writes, and stops expecting writers after a long pause.
func (r *rule) forgetAbsentWriters() {
	now := time.Now()
	for len(r.flushing) > 0 {
		oldest := r.flushing[0]
		if oldest.writes > 0 && now.Sub(oldest.began) < stalledAfter*r.took {
			return
		}
		r.writes -= oldest.writes
		oldest.writes = 0
		r.flushing = r.flushing[1:]
	}
	if now.Sub(r.lastDone) > goneAfter*r.took {
		r.forecast.forgetPeaks()
	}
}
