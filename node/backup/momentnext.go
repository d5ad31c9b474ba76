package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringbin/node/feed"
	"ringbin/storage/meta"
)

const (
	// recordLeadMax is more than the date of a record can be ahead of or behind that of its log entry.
	recordLeadMax = 100 * time.Millisecond
	millisLayout  = "2006-01-02T15:04:05.000Z"
)

// mentionNextWrites warns of the writes just after the time that was asked for. Printed times are rounded down, so an
// object's own timestamp selects the version before it. Rounding up instead could include the mistake that is being undone.
func (p *pastState) mentionNextWrites(ctx context.Context, m moment) error {
	window, unit := time.Second, "second"
	if m.wholeMinute {
		window, unit = time.Minute, "minute"
	}
	writes, err := p.writesBetween(ctx, m.time.UnixMilli(), m.time.Add(window+recordLeadMax).UnixMilli())
	if err != nil || writes == nil {
		return err
	}

	describe := func(e feed.Position) string {
		return fmt.Sprintf("%s (--at %v)", toTime(e.Date).Format(millisLayout), place{p.at.base, e.Index})
	}
	text := fmt.Sprintf("the next write follows within a %s and is not included: %s", unit, describe(writes[0]))
	if len(writes) > 1 {
		text += fmt.Sprintf(". The last one within that %s is at %s", unit, describe(writes[len(writes)-1]))
	}
	p.warn("%s", text)
	p.nextWriteWarning = text
	p.point.NextWrite = place{p.at.base, writes[0].Index}.String()
	return nil
}

// writesBetween returns the entries after the point that change something, up to a date.
func (p *pastState) writesBetween(ctx context.Context, from, to int64) (writes []feed.Position, err error) {
	segments := p.timeline.logs[p.at.base.Log].following(p.at.index)
	if end := slices.IndexFunc(segments, func(f segmentFile) bool { return f.from > to || f.to < from }); end >= 0 {
		segments = segments[:end]
	}

	seen := p.at.index // segments can overlap
	err = readInOrder(ctx, segments, segmentsAtOnce, p.readSegment, func(s *segment) error {
		for _, e := range s.Entries {
			if e.Index <= seen || e.Date > to {
				continue
			}
			seen = e.Index
			if summary, _ := meta.SummarizeEntry(e.Data); summary.Changes { // a newer version's command counts as a change
				writes = append(writes, feed.Position{Index: e.Index, Date: e.Date})
			}
		}
		return nil
	})
	if isMissingOrCorrupt(err) { // damage after the point must not prevent its restore
		return writes, nil
	}
	return writes, err
}
