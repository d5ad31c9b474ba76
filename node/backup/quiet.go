package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringbin/node/feed"
)

// An idle cluster's entries only advance the clock. Storing them would keep the backup's disk from spinning down, so the
// follower announces in one segment that it falls silent, and then holds them in memory. It stores them before the next
// change, before the next snapshot, and when it stops. So a target whose last segment has that announcement has every
// change up to the present, unless its follower was killed or cannot write.

const (
	// quietMargin is how long a follower may need to end a quiet tail after a change, with a disk that has to spin up.
	quietMargin = 30 * time.Second
	heldMax     = feed.EntriesMax
)

// quietTail is the time since a segment that has announced silence.
type quietTail struct {
	until   int64 // see [segment].QuietUntil; 0: the last segment has none
	held    []feed.Entry
	checked bool // the log has been read back since
}

// isOpen reports whether further entries may be held.
func (q quietTail) isOpen() bool {
	return time.Now().UnixMilli() < q.until && len(q.held) < heldMax
}

// readPosition returns the last entry that the shipper has, stored or held.
func (s *shipper) readPosition() feed.Position {
	if held := s.quiet.held; len(held) > 0 {
		return held[len(held)-1].Position()
	}
	return s.tail
}

// nextSnapshotDate returns the end of the period in which some entries end. Its snapshot wakes the disk anyway.
func (s *shipper) nextSnapshotDate(entries []feed.Entry) int64 {
	return toTime(entries[len(entries)-1].Date).Truncate(s.o.Every).Add(s.o.Every).UnixMilli()
}

func (s *shipper) holdEntries(ctx context.Context, entries []feed.Entry, u urgency) error {
	s.quiet.held = append(s.quiet.held, entries...)
	if u == leaveUnchanging {
		return nil
	}
	if err := s.checkTailExists(ctx); err != nil { // the kernel answers from its cache, unless the disk is gone
		return err
	}
	s.written = time.Now()
	return s.report(ctx)
}

// endQuietTail stores the held entries. They come in a segment of their own, because the blobs of a change may take long.
func (s *shipper) endQuietTail(ctx context.Context) error {
	held := s.quiet.held
	if len(held) == 0 {
		return nil
	}
	err := s.storeEntries(ctx, slices.Clone(held), segment{})
	if err != nil { // the next round reads them again
		s.quiet.held = nil
	}
	return err
}

// leaveQuietTail is for a follower that stops, after which the cluster may change without it.
func (s *shipper) leaveQuietTail(ctx context.Context) {
	limit := quietMargin
	if !IsDirectory(s.address) { // a store has no disk to spin up, and an unreachable one must not hold up a stop
		limit = unlockTimeout
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	if err := s.endQuietTail(ctx); err != nil {
		s.logger.Warn("the backup could not record that it stops", "to", s.address, "err", ErrorMessage(err))
	}
}

// addQuietTail extends the last range if its last segment has announced silence.
func (tg *target) addQuietTail(ctx context.Context, t *Timeline) {
	if len(t.Ranges) == 0 {
		return
	}
	r := &t.Ranges[len(t.Ranges)-1]
	last := r.segments.end()
	if len(r.segments) == 0 || last != t.logs.newest().end() {
		return
	}

	s, err := tg.readSegment(ctx, last)
	if err != nil { // the range then ends with its last entry, and a restore reports the damage
		return
	}
	if to := toTime(min(s.QuietUntil, time.Now().Add(-quietMargin).UnixMilli())); to.After(r.To) {
		r.IdleSince, r.To = r.To, to
	}
}

// quietTailWarning returns the warning for a time after the last stored entry, or "".
func (t *Timeline) quietTailWarning(at time.Time) string {
	for _, r := range t.Ranges {
		if !r.IdleSince.IsZero() && at.After(r.IdleSince) && !at.After(r.To) {
			const form = "the cluster has been idle since %s, so this is the state of that time. If its backup was killed or has failed since, later changes are missing"
			return fmt.Sprintf(form, formatDate(r.IdleSince.UnixMilli()))
		}
	}
	return ""
}
