package counts

import (
	"sync"
	"time"

	"ringbin/storage/meta"
)

// Interval and limit for the views of notes.
const (
	noteViewsEvery = 5 * time.Second // shortest interval between writes
	viewedNotesMax = 100_000         // notes with views in memory
)

// noteViews counts the views of notes on one node until they are committed in the Raft
// log with the other counts (see counts.go). It also decides which number each reader
// sees.
//
// For one note, let
//
//   - R be the views in the metadata that this node has applied,
//   - P the views counted here since the last write of note views began,
//   - F the views in writes whose outcome is not yet known here,
//   - S the highest number that a reader has seen here.
//
// A new view is counted in P, and its reader sees
//
//	max(S+1, R+P)
//
// While a note has an entry here, this holds:
//
//   - S <= R+P+f, where f is the part of F that is not in R. Counting adds one to both
//     sides or sets S to R+P. Writing moves views from P to f and from f to R. R never
//     falls.
//   - No number is above the true total. R+P counts no view twice. It leaves out F, which
//     may or may not be in R. S was a true number, and there is now one view more.
//   - No number falls, since each is above S. An entry is removed only when P and F are
//     zero and S <= R, so the next number is at least R+1.
//
// R is read under the lock. So it is never older than the R with which an entry was
// removed.
//
// Some views never get into R: those that were dropped, and those counted after the note
// had ended by the clock of the metadata. The entry then stays while the note is open, so
// that no reader sees the number fall. The total lacks these views.
type noteViews struct {
	applied func(hash string) (views int64, open bool, err error) // R

	mu  sync.Mutex // protects all
	all map[string]*viewed
}

// viewed is the entry of one note.
type viewed struct {
	fresh, pending int64 // P, F
	shown          int64 // S
}

func newNoteViews(applied func(hash string) (views int64, open bool, err error)) *noteViews {
	return &noteViews{applied: applied, all: map[string]*viewed{}}
}

// view counts a view and returns the number of views including this one. If there are
// too many notes in memory, the view is not counted and kept is false. The returned
// number includes it nevertheless.
func (v *noteViews) view(hash string) (views int64, kept bool, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	written, _, err := v.applied(hash)
	if err != nil {
		return 0, false, err
	}
	e := v.all[hash]
	if e == nil {
		if len(v.all) >= viewedNotesMax {
			return written + 1, false, nil
		}
		e = &viewed{}
		v.all[hash] = e
	}
	e.fresh++
	e.shown = max(e.shown+1, written+e.fresh)
	return e.shown, true, nil
}

// take returns the views that must be written. It also removes entries that are no
// longer needed.
func (v *noteViews) take() []meta.ViewCount {
	v.mu.Lock()
	defer v.mu.Unlock()
	var taken []meta.ViewCount
	for hash, e := range v.all {
		if e.fresh == 0 {
			v.forget(hash, e)
			continue
		}
		taken = append(taken, meta.ViewCount{ID: hash, N: e.fresh})
		e.pending, e.fresh = e.pending+e.fresh, 0
	}
	return taken
}

// settle subtracts a command's views from each note's pending count. It is called once this node
// has applied or dropped the command.
func (v *noteViews) settle(done []meta.ViewCount) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, c := range done {
		e := v.all[c.ID]
		e.pending -= c.N
		v.forget(c.ID, e)
	}
}

// forget removes a note's entry once none of its views is waiting to be written. The note must also
// have ended, or its stored view count must have reached the highest count that a reader saw. If
// the note's metadata can't be read, the entry stays.
func (v *noteViews) forget(hash string, e *viewed) {
	if e.fresh+e.pending > 0 {
		return
	}
	if written, open, err := v.applied(hash); err == nil && (!open || e.shown <= written) {
		delete(v.all, hash)
	}
}
