package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A cluster whose disks were rolled back begins a new generation at its target. So does an older copy of a node that is
// started beside the original. Only the dates tell them apart: after a rollback, the earlier history has ended.

// history is one log with its snapshots, or the snapshots of one generation that have no log.
type history struct {
	end         place     // the last that can be restored; its base is the newest snapshot
	generations []uint64  // of its snapshots, which take the target's highest generation that they seem to continue
	first, last time.Time // when it is known to have been running
}

// origin returns the generation in which the history began.
func (h history) origin() uint64 { return cmp.Or(logGeneration(h.end.base.Log), h.end.base.generation) }

func (h history) has(l Listed) bool {
	return l.Log == h.end.base.Log && (l.Log != "" || l.generation == h.end.base.generation)
}

func (h history) String() string {
	if !h.first.Before(h.last) { // one snapshot, whose two dates differ
		return fmt.Sprintf("--at %v (backed up at %s)", h.end, h.last.Format(time.RFC3339))
	}
	return fmt.Sprintf("--at %v (backed up from %s to %s)", h.end, h.first.Format(time.RFC3339), h.last.Format(time.RFC3339))
}

// snapshotDates returns the dates of a snapshot by the cluster's clock and by that of the backup's machine, in order.
func snapshotDates(l Listed) (earlier, later time.Time) {
	byCluster := toTime(l.date())
	if l.Created.Before(byCluster.Truncate(time.Second)) {
		return l.Created, byCluster
	}
	return byCluster, toTime(max(l.date(), l.Created.UnixMilli()))
}

// histories returns the target's histories, in the order of their oldest snapshots.
func (t *Timeline) histories() (all []history) {
	for _, l := range t.backups {
		earlier, later := snapshotDates(l)
		at := slices.IndexFunc(all, func(h history) bool { return h.has(l) })
		if at < 0 {
			at = len(all)
			all = append(all, history{first: later})
		}

		h := &all[at]
		h.end.base, h.last = l, earlier
		h.generations = append(h.generations, l.generation)
	}

	for i := range all {
		h := &all[i]
		h.end = t.endOf(h.end.base)
		if tail := t.logs[h.end.base.Log].end(); tail.last > h.end.base.Index {
			h.last = toTime(tail.to)
		}
	}
	return all
}

// historyOf returns the history of one of t.backups, and those that may have diverged from it.
func (t *Timeline) historyOf(l Listed) (own history, others []history) {
	all := t.histories()
	own = all[slices.IndexFunc(all, func(h history) bool { return h.has(l) })]
	return own, slices.DeleteFunc(all, func(h history) bool { return !h.divergesFrom(own) })
}

// divergesFrom is false for two records of the same events, such as a log and a manual backup.
func (h history) divergesFrom(o history) bool {
	if h.end.base.Log == "" || o.end.base.Log == "" {
		return !slices.ContainsFunc(h.generations, func(g uint64) bool { return slices.Contains(o.generations, g) })
	}
	overlap := h.first.Before(o.last) && o.first.Before(h.last)
	laterWithFewerEntries := h.last.Compare(o.last)*cmp.Compare(h.end.index, o.end.index) < 0
	return h.origin() != o.origin() || overlap && laterWithFewerEntries
}

func (h history) beganBefore(o history) bool {
	if h.origin() != o.origin() {
		return h.origin() < o.origin()
	}
	return h.first.Before(o.first)
}

// ranAfter ignores a date in the future, which only shows that a clock was wrong.
func (h history) ranAfter(t time.Time) bool {
	return h.last.After(t) && time.Until(h.last) < silenceMax
}

// contests reports whether a diverging history was still running after the newest snapshot of o, so that o may be a
// stale copy. Another cluster contests nothing, because the operator has decided between the two with --adopt.
func (h history) contests(o history) bool {
	_, taken := snapshotDates(o.end.base)
	return h.end.base.Cluster == o.end.base.Cluster && h.ranAfter(taken)
}

// rivalsOf returns the history of a snapshot, and those that contest it.
func (t *Timeline) rivalsOf(l Listed) (own history, rivals []history) {
	own, others := t.historyOf(l)
	return own, slices.DeleteFunc(others, func(h history) bool { return !h.contests(own) })
}

// rivals returns the ends of the histories that contest the default backup.
func (t *Timeline) rivals() (ends []place) {
	at := t.backups.defaultIndex()
	if at < 0 {
		return nil
	}
	_, rivals := t.rivalsOf(t.backups[at])
	for _, h := range rivals {
		ends = append(ends, h.end)
	}
	return ends
}

// checkNewest examines a snapshot that was chosen for being the newest. It refuses one that is contested, and warns if
// the target cannot show whether it comes from a rollback or from a copy.
func (t *Timeline) checkNewest(l Listed) (warnings []string, err error) {
	if own, rivals := t.rivalsOf(l); len(rivals) > 0 {
		return nil, contestedError(append(rivals, own))
	}

	own, others := t.historyOf(l)
	opensGeneration := !slices.ContainsFunc(t.backups, func(o Listed) bool { return o.generation == l.generation && o.Index < l.Index })
	for _, h := range slices.Backward(others) {
		other := h.end.base
		deliberate := other.Cluster != l.Cluster || other.Epoch < l.Epoch // an adoption or a recovery
		// Generation 0 ends with an upgrade, so its end is no sign of a rollback.
		rewound := h.end.index >= l.Index || opensGeneration && other.generation > 0
		if h.beganBefore(own) && (h.ranAfter(own.first) || rewound && !deliberate) {
			const text = "the newest backup, %s, lacks the end of an earlier history. That is expected after a rollback. If it comes from a copy of the cluster instead, use %v"
			return []string{fmt.Sprintf(text, l.Name, h)}, nil
		}
	}
	return nil, nil
}

func contestedError(all []history) error {
	slices.SortStableFunc(all, func(x, y history) int { return cmp.Compare(x.origin(), y.origin()) })
	var choices []string
	for _, h := range all {
		choices = append(choices, h.String())
	}
	return badOptionError("at", "the latest state is ambiguous, because %d histories of the cluster were backed up concurrently, "+
		"as when a copy of a node runs beside the original. The original usually began first. Use one of these: %s", len(all), strings.Join(choices, ", "))
}

// checkDefault is checkNewest for the default backup. Newer ones do not count, because they are reported as skipped.
func (c catalog) checkDefault(all logs) (warnings []string, err error) {
	at := c.defaultIndex()
	if at < 0 {
		return nil, nil
	}
	return newTimeline(c[:at+1], all).checkNewest(c[at])
}

// laterHistories returns the histories whose protections a place with the given date must keep. It leaves out the copies that
// ran beside the original, in which every key that the original created since would seem to be deleted.
func (t *Timeline) laterHistories(at place, date time.Time) (later []laterHistory, copies []history) {
	own, others := t.historyOf(at.base)
	trusted := Timeline{backups: slices.Clone(t.backups), logs: t.logs}
	var originals []laterHistory
	for _, h := range others {
		_, rivals := t.rivalsOf(h.end.base)
		isContested := slices.ContainsFunc(rivals, func(r history) bool { return r.beganBefore(h) })
		ranBeside := h.end.base.Cluster == at.base.Cluster && h.first.Before(date) && own.ranAfter(h.first)
		switch {
		case own.beganBefore(h) && (isContested || ranBeside):
			copies = append(copies, h)
		case h.contests(own) && h.ranAfter(own.last):
			snapshots := slices.DeleteFunc(slices.Clone(t.backups), func(l Listed) bool { return !h.has(l) })
			originals = append(originals, t.leadingTo(h.end, snapshots, at))
		default:
			continue
		}
		trusted.backups = slices.DeleteFunc(trusted.backups, h.has)
	}

	for _, end := range trusted.ends() {
		if cmp.Or(cmp.Compare(end.base.generation, at.base.generation), cmp.Compare(end.index, at.index)) > 0 {
			snapshots := slices.DeleteFunc(slices.Clone(trusted.backups), func(l Listed) bool { return l.generation != end.base.generation })
			later = append(later, t.leadingTo(end, snapshots, at))
		}
	}
	return append(later, originals...), copies
}

// laterHistory has the snapshots that show what happened after a moment, oldest first, each with the end of its log.
type laterHistory []place

// leadingTo returns those of a history's snapshots that lie between the place `at` and the history's end. For each log
// that passes `at`, it begins with the last snapshot before that place.
func (t *Timeline) leadingTo(end place, snapshots catalog, at place) (h laterHistory) {
	var after uint64
	if slices.ContainsFunc(snapshots, func(l Listed) bool { return l.Name == at.base.Name }) {
		after = at.index
	}

	for _, l := range snapshots {
		reach := t.endOf(l)
		start, _ := snapshots.baseFor(l.Log, after)
		if l.Log == at.base.Log { // a later one may have been passed over for being damaged
			start = at.base
		}
		isNeeded := l.Index > after || l.Name == start.Name && reach.index > after
		if isNeeded && reach.index <= end.index && l.Name != end.base.Name {
			h = append(h, reach)
		}
	}
	return append(h, end)
}
