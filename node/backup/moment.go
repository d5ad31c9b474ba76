package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"ringbin/storage"
)

// Latest selects the last moment that a target can restore.
const Latest = "latest"

// moment is the parsed value of the option --at. The zero value is Latest.
type moment struct {
	time        time.Time
	wholeMinute bool   // the time was given without seconds
	hasFraction bool   // of a second; otherwise the time may have been rounded down for printing
	name        string // of a snapshot
	index       uint64 // up to which its log is applied
}

func parseMoment(text string) (moment, error) {
	text = strings.TrimSpace(text)
	if strings.EqualFold(text, Latest) {
		return moment{}, nil
	}
	if m, isName := parseName(text); isName {
		return m, nil
	}

	m, err := parseTime(text, time.Now())
	switch {
	case errors.Is(err, errNotATime):
		return m, badOptionError("at", `expected a time such as 2026-12-30T14:00:00Z, "today 14:00 UTC" or "20 minutes ago", %q, or a name from "ringbin backup list", but got %q`, Latest, text)
	case err != nil:
		return m, badOptionError("at", "%q %v", text, err)
	}
	return m, nil
}

// parseName reads NAME or NAME@INDEX.
func parseName(text string) (moment, bool) {
	name, index, _ := strings.Cut(text, "@")
	number, err := strconv.ParseUint(name, 10, 64)
	m := moment{name: name, index: number % generationUnit}
	if err == nil && index != "" {
		m.index, err = strconv.ParseUint(index, 10, 64)
	}
	return m, err == nil
}

// orUnixTime reads the text of m as a Unix time if it is one, unless a backup has that name.
func (t *Timeline) orUnixTime(m moment, text string) moment {
	at, isTime := parseUnixTime(strings.TrimSpace(text), time.Now())
	isNamed := func(l Listed) bool { return l.Name == m.name }
	if !isTime || slices.ContainsFunc(slices.Concat(t.backups, t.unreadable), isNamed) {
		return m
	}
	return unixMoment(at, text)
}

// locate returns the place that a moment selects.
func (tg *target) locate(ctx context.Context, t *Timeline, m moment) (place, error) {
	switch ends := t.ends(); {
	case ends == nil:
		return place{}, tg.noBackupError()
	case m.name != "":
		return t.locateName(m)
	case m.time.IsZero():
		return ends[len(ends)-1], nil
	}
	var found []place
	var choices []string
	for _, r := range t.Ranges {
		if m.time.Before(r.From) || m.time.After(r.To) {
			continue
		}
		index, err := tg.lastIndexAt(ctx, t, r, m.time.UnixMilli())
		if err != nil {
			return place{}, err
		}
		p := t.placeIn(r.log, index)
		if !slices.ContainsFunc(found, func(o place) bool { return o.base.generation == p.base.generation && o.index == p.index }) {
			found = append(found, p)
			choices = append(choices, fmt.Sprintf("--at %v (in the range from %s to %s)", p, r.From.Format(time.RFC3339), r.To.Format(time.RFC3339)))
		}
	}
	switch {
	case found == nil:
		return t.locateSnapshot(m)
	case len(found) > 1:
		return place{}, ambiguousError(m.time, choices)
	}
	return found[0], nil
}

func ambiguousError(at time.Time, choices []string) error {
	return badOptionError("at", "%s is ambiguous, because the cluster's clocks or its history went back. Use one of these, oldest first: %s", formatDate(at.UnixMilli()), strings.Join(choices, ", "))
}

func (t *Timeline) locateName(m moment) (place, error) {
	at := slices.IndexFunc(t.backups, func(l Listed) bool { return l.Name == m.name })
	if at < 0 {
		return place{}, badOptionError("at", `no backup is named %s: use a time such as 2026-12-30T14:00:00Z, or a name from "ringbin backup list"`, m.name)
	}
	end := t.endOf(t.backups[at])
	if m.index < end.base.Index || m.index > end.index {
		return place{}, badOptionError("at", "backup %s leads only to the indexes %d to %d", m.name, end.base.Index, end.index)
	}
	return place{end.base, m.index}, nil
}

// lastIndexAt returns the last entry of a range that is dated at or before a date.
func (tg *target) lastIndexAt(ctx context.Context, t *Timeline, r Range, date int64) (uint64, error) {
	at := slices.IndexFunc(r.segments, func(f segmentFile) bool { return f.to > date })
	if at < 0 {
		return r.last, nil
	}
	f := r.segments[at]
	index := max(r.first, f.after)
	s, err := tg.readSegment(ctx, f)
	if isMissingOrCorrupt(err) {
		intactUntil := max(f.from, r.From.UnixMilli())
		if date == intactUntil { // the last moment that the list offers
			return index, nil
		}
		return 0, damagedLogError(err, t.placeIn(r.log, index), intactUntil)
	}
	for _, e := range s.Entries {
		if e.Date <= date {
			index = max(index, e.Index)
		}
	}
	return index, err
}

// locateSnapshot is for a time outside all ranges. If the backup was not continuous then, it returns the last snapshot
// before that time. Otherwise the time is in a gap, and the error names the nearest places.
func (t *Timeline) locateSnapshot(m moment) (place, error) {
	at, precision := m.time, time.Second // so that the printed time of a snapshot selects it
	if m.hasFraction {
		precision = time.Millisecond
	}

	type edge struct {
		time  time.Time
		name  string
		plain *Listed // nil: it is an end of a range
	}
	var edges []edge // of the snapshots without a log, in the order of the cluster's history, and then of the ranges
	for _, l := range t.backups {
		if l.Log == "" {
			edges = append(edges, edge{l.Time.Truncate(precision), l.Name, &l})
		}
	}
	describe := func(e edge) string { return fmt.Sprintf("--at %s (%s)", e.name, e.time.Format(time.RFC3339Nano)) }
	var choices []string
	for i, e := range edges {
		if !e.time.After(at) && (i+1 == len(edges) || edges[i+1].time.After(at)) {
			choices = append(choices, describe(e))
		}
	}
	for _, r := range t.Ranges {
		edges = append(edges, edge{r.From, r.First, nil}, edge{r.To, r.Last, nil})
	}
	slices.SortStableFunc(edges, func(x, y edge) int { return x.time.Compare(y.time) })

	next := sort.Search(len(edges), func(i int) bool { return edges[i].time.After(at) })
	asked := formatDate(at.UnixMilli())
	var nearest []time.Time
	for _, e := range edges[max(next-1, 0):min(next+1, len(edges))] {
		nearest = append(nearest, e.time)
	}
	switch {
	case next == 0:
		return place{}, outOfReachError(nearest, "%s is before the oldest backup. The earliest moment is %s", asked, describe(edges[0]))
	case edges[next-1].plain != nil && len(choices) > 1:
		return place{}, ambiguousError(at, choices)
	case edges[next-1].plain != nil:
		return place{*edges[next-1].plain, edges[next-1].plain.Index}, nil
	case next == len(edges):
		return place{}, outOfReachError(nearest, "the backup does not reach %s. If it is running, try again in a minute. Its last moment is %s", asked, describe(edges[next-1]))
	default:
		return place{}, outOfReachError(nearest, "%s is in a gap of the backup. The nearest moments are %s and %s", asked, describe(edges[next-1]), describe(edges[next]))
	}
}

const detailNearest = "nearest_moments"

func outOfReachError(nearest []time.Time, format string, args ...any) error {
	text := "at: " + fmt.Sprintf(format, args...)
	return &storage.Error{Op: "backup.locate", Kind: storage.KindInvalid, Text: text, Details: map[string]any{detailNearest: nearest}}
}

// NearestMoments returns the one or two restorable times next to the one that an error has refused, or nil if the error
// has another cause.
func NearestMoments(err error) []time.Time {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok {
		return nil
	}
	nearest, _ := e.Details[detailNearest].([]time.Time)
	return nearest
}
