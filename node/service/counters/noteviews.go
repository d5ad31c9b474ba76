package counters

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

// noteViews buffers this node's views of notes (PasteWizard pastes) until they are committed in the
// Raft log with the other counts (see counts.go). It also computes the view count that each reader
// sees. On one node that count never falls, and never exceeds the true total.
//
// For one note, let
//
//   - R be the committed views that this node has applied,
//   - P the views counted here since the last write of note views began,
//   - F the views in writes whose outcome is not yet known here,
//   - S the highest count that a reader has seen here.
//
// A new view is added to P, and its reader sees
//
//	max(S+1, R+P)
//
// These invariants hold while a note has an entry in the map:
//
//   - S <= R+P+f, where f is the part of F that is not in R. A view adds one to both
//     sides or sets S to R+P. Writing moves views from P to f and from f to R. R never
//     falls.
//   - No count exceeds the true total. R+P includes no view twice, since it leaves out F, which
//     may or may not be in R. S did not exceed the total before this view, so S+1 does not now.
//   - The count never falls, since each new one is above S. An entry is removed only when P and F
//     are zero and S <= R, so the next count is at least R+1.
//
// R is read under the lock, so a view never sees an older R than the one that allowed the entry's
// removal.
//
// Some views never reach R: those that were dropped, and those counted after the note had ended
// by the cluster's clock. The committed total lacks them. The entry then stays as long as the note
// can be read, so that no reader sees the count fall.
type noteViews struct {
	applied func(hash string) (views int64, open bool, err error) // R

	mu  sync.Mutex // protects all
	all map[string]*viewed
}

// viewed holds this node's view counters for one note.
type viewed struct {
	unflushed, pending int64 // views not written yet (P), and views in writes that are in flight (F)
	shown              int64 // the highest count shown to a reader (S)
}

func newNoteViews(applied func(hash string) (views int64, open bool, err error)) *noteViews {
	return &noteViews{applied: applied, all: map[string]*viewed{}}
}

// addView counts a view and returns the number of views including this one. If there are
// too many notes in memory, the view is not counted and kept is false. The returned
// number includes it nevertheless.
func (v *noteViews) addView(hash string) (views int64, kept bool, err error) {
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
	e.unflushed++
	e.shown = max(e.shown+1, written+e.unflushed)
	return e.shown, true, nil
}

// takeUncommittedViews returns the views that must be written. It also removes entries that are no
// longer needed.
func (v *noteViews) takeUncommittedViews() []meta.ViewCount {
	v.mu.Lock()
	defer v.mu.Unlock()
	var taken []meta.ViewCount
	for hash, e := range v.all {
		if e.unflushed == 0 {
			v.evictIfSafe(hash, e)
			continue
		}
		taken = append(taken, meta.ViewCount{ID: hash, N: e.unflushed})
		e.pending, e.unflushed = e.pending+e.unflushed, 0
	}
	return taken
}

// markViewsCommitted subtracts the views in a finished Raft command from each note's count of views in flight. It is
// called once this node has applied or dropped the command.
func (v *noteViews) markViewsCommitted(done []meta.ViewCount) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, c := range done {
		e := v.all[c.ID]
		e.pending -= c.N
		v.evictIfSafe(c.ID, e)
	}
}

// evictIfSafe removes a note's counters from memory if that can't make a reader see a lower view count. No views
// may be waiting to be written. Also, the note must be gone, or its committed count must have reached the
// highest count shown. If the note's metadata can't be read, the counters stay.
func (v *noteViews) evictIfSafe(hash string, e *viewed) {
	if e.unflushed+e.pending > 0 {
		return
	}
	if written, open, err := v.applied(hash); err == nil && (!open || e.shown <= written) {
		delete(v.all, hash)
	}
}
