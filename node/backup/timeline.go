package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringbin/storage/clock"
)

// Timeline has the times to which a target can be restored.
type Timeline struct {
	Ranges []Range `json:"ranges,omitempty"` // in the order of the cluster's history
	Gaps   []Gap   `json:"gaps,omitempty"`

	backups    catalog // the readable ones
	unreadable catalog
	logs       logs
}

// Range is a period in which every moment can be restored, and the clocks did not go back.
type Range struct {
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	First string    `json:"first_point"`
	Last  string    `json:"last_point"`
	// IdleSince is set if the end of the range rests only on the follower's announcement that it stores nothing while idle.
	IdleSince time.Time `json:"idle_since,omitzero"`
	// Problems describe the parts for which a restore may fail, or need AllowLost.
	Problems []string `json:"problems,omitempty"`

	log         string
	first, last uint64
	segments    segmentList
}

// Gap is the time between two ranges.
type Gap struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// place is a state that can be restored: a snapshot, advanced through its log.
type place struct {
	base  Listed
	index uint64
}

// String returns the name of the place, as the option --at accepts it.
func (p place) String() string { return fmt.Sprintf("%s@%d", p.base.Name, p.index) }

func toTime(ms int64) time.Time { return time.UnixMilli(ms).UTC() }

func (tg *target) readTimeline(ctx context.Context) (*Timeline, error) {
	c, err := tg.readCatalog(ctx) // first, because the segments that lead to a snapshot are older than its manifest
	if err != nil {
		return nil, err
	}
	all, err := tg.listLogs(ctx)
	t := newTimeline(c, all)
	tg.addQuietTail(ctx, t)
	return t, err
}

func newTimeline(c catalog, all logs) *Timeline {
	t := &Timeline{logs: all}
	for _, l := range c {
		if l.err == nil {
			t.backups = append(t.backups, l)
		} else {
			t.unreadable = append(t.unreadable, l)
		}
	}
	covered := map[string]uint64{}
	for _, l := range t.backups {
		if l.Log != "" && l.Index > covered[l.Log] {
			t.addRangesFrom(l)
			covered[l.Log] = t.endOf(l).index
		}
	}
	var reached time.Time
	for _, r := range slices.SortedFunc(slices.Values(t.Ranges), func(x, y Range) int { return x.From.Compare(y.From) }) {
		if !reached.IsZero() && r.From.After(reached) {
			t.Gaps = append(t.Gaps, Gap{reached, r.From})
		}
		if r.To.After(reached) {
			reached = r.To
		}
	}
	return t
}

// endOf returns the last place that a snapshot leads to.
func (t *Timeline) endOf(base Listed) place {
	return place{base, max(base.Index, t.logs[base.Log].following(base.Index).end().last)}
}

func (t *Timeline) placeIn(log string, index uint64) place {
	base, _ := t.backups.baseFor(log, index) // a range begins at a snapshot
	return place{base, index}
}

// addRangesFrom adds the ranges from a snapshot to the next hole in its log. A range ends where the clocks jump back. It
// continues where they jump ahead, as after downtime, unless a jump back before or after it shows that they were wrong.
func (t *Timeline) addRangesFrom(base Listed) {
	segments, skew := t.logs[base.Log].following(base.Index), clock.SkewMax.Milliseconds()
	r := Range{log: base.Log, first: base.Index, last: base.Index, From: base.LogTime, To: base.LogTime}
	highest := base.Time.UnixMilli() // unlike LogTime, it ignores clocks that are behind
	for i, f := range segments {
		date, adjoins := r.To.UnixMilli(), f.after >= r.last
		back := f.to < date-skew || adjoins && f.from < date-skew
		ahead, wasBehind := adjoins && isJump(date, f.from), date < highest-skew
		undone := ahead && slices.ContainsFunc(segments[i:], func(later segmentFile) bool { return date-skew <= later.from && later.from < f.from-skew })
		corrected := ahead && wasBehind
		highest = max(highest, f.to)
		if back || undone || corrected {
			t.addRange(r)
			r = Range{log: base.Log, first: r.last + 1, From: toTime(f.from)}
		}
		r.last, r.To, r.segments = f.last, toTime(f.to), append(r.segments, f)
	}
	t.addRange(r)
}

func (t *Timeline) addRange(r Range) {
	r.First, r.Last = t.placeIn(r.log, r.first).String(), t.placeIn(r.log, r.last).String()
	var lacking segmentFile
	for _, f := range r.segments {
		if f.missing > 0 {
			lacking = segmentFile{from: cmp.Or(lacking.from, f.from), to: f.to, missing: lacking.missing + f.missing}
		}
	}
	if lacking.missing > 0 {
		r.Problems = append(r.Problems, fmt.Sprintf("%d blobs that were written from %s to %s could not be copied in time: a moment at which they existed may need --allow-lost",
			lacking.missing, formatDate(lacking.from), formatDate(lacking.to)))
	}
	for _, l := range t.backups {
		if l.Log != r.log || l.Index < r.first || l.Index > r.last {
			continue
		}
		if l.LogProblem != "" && l.Index > r.first {
			r.Problems = append(r.Problems, l.LogProblem)
		}
		if len(l.Missing) > 0 {
			r.Problems = append(r.Problems, fmt.Sprintf("the snapshot of %s is %s", formatDate(l.date()), l.IncompleteReason()))
		}
	}
	t.Ranges = append(t.Ranges, r)
}

// ends returns the last place of each generation, oldest first. A later generation can lack the end of an earlier one.
func (t *Timeline) ends() (ends []place) {
	for _, l := range t.backups {
		switch end, last := t.endOf(l), len(ends)-1; {
		case last < 0 || ends[last].base.generation != l.generation:
			ends = append(ends, end)
		case end.index >= ends[last].index || l.generation == 0: // there, only the catalog knows the order
			ends[last] = end
		}
	}
	return ends
}

// hasUnusableEnd reports whether a generation from `first` on has entries or a snapshot after its last restorable place.
func (t *Timeline) hasUnusableEnd(first uint64) bool {
	reached := map[uint64]uint64{}
	for _, end := range t.ends() {
		// A log continues into the next generation after a recovery that has lost no entry.
		for _, generation := range []uint64{end.base.generation, cmp.Or(logGeneration(end.base.Log), end.base.generation)} {
			reached[generation] = max(reached[generation], end.index)
		}
	}
	isLater := func(generation, index uint64) bool { return generation >= first && index > reached[generation] }
	for log, segments := range t.logs {
		if isLater(logGeneration(log), segments.end().last) {
			return true
		}
	}
	return slices.ContainsFunc(t.unreadable, func(l Listed) bool { return isLater(l.generation, l.Index) })
}
