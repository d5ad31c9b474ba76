package backup

import (
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"ringbin/storage"
)

// Every moment of the retention period must stay restorable. That takes the last snapshot before the period, all
// segments after that snapshot, and all blobs that these name.

// ageOfLastMoment returns the age of the newest moment that is restored from a snapshot. That moment is older than every
// later snapshot of the log, so one of them that is dated in the future does not hold back the rest.
func (b *backup) ageOfLastMoment(base Listed, c catalog, all logs) time.Duration {
	var later []time.Duration
	for _, l := range c {
		isInSameLog := base.Log != "" && l.Log == base.Log
		if isInSameLog && l.Index > base.Index {
			later = append(later, b.age(l.Created, l.Time))
		}
	}
	if later != nil {
		return slices.Max(later)
	}

	age := b.age(base.Created, base.Time)
	for _, f := range all[base.Log] {
		if f.last > base.Index {
			age = min(age, b.ageOfSegment(f))
		}
	}
	return age
}

// checkNewOldestBase reads the chunks of a snapshot whose predecessor in its log is about to go. Until then, that one can
// stand in for it.
func (b *backup) checkNewOldestBase(ctx context.Context, p pruningPlan, l Listed) error {
	before, found := p.all.baseFor(l.Log, l.Index-1)
	if !found || p.kept.has(before.number) {
		return nil
	}

	state, _, err := b.readChunkIndex(ctx, l.Manifest)
	if err != nil {
		return err
	}
	return readInOrder(ctx, state, fetchersMax, b.readChunk, func([]byte) error { return nil })
}

func (b *backup) ageOfSegment(f segmentFile) time.Duration {
	return b.age(time.UnixMilli(f.to), time.UnixMilli(f.to))
}

// hasExpired reports whether a segment may be removed. It is not enough that no snapshot leads to it, because a manifest
// can be missing from a listing.
func (b *backup) hasExpired(f segmentFile, kept catalog) bool {
	_, follows := kept.baseFor(f.log, f.last)
	return !follows && !b.isRetained(f)
}

func (b *backup) isRetained(f segmentFile) bool {
	return b.o.Keep <= 0 || b.ageOfSegment(f) <= b.o.Keep
}

// markNeededLogs adds the blobs of all segments that stay to an inventory. It fails if a segment that a kept snapshot
// leads to is missing or damaged, because its blobs are then unknown. `tail` is the last one that this process has written.
func (b *backup) markNeededLogs(ctx context.Context, kept catalog, all logs, tail segmentFile, to inventory) error {
	if err := checkLogsUnbroken(kept, all, tail); err != nil {
		return blockedByLog(err)
	}

	hasExpired := func(f segmentFile) bool { return b.hasExpired(f, kept) }
	markBlobs := func(s *segment) error { return b.markContent(to, blobsDir, s.blobs()) }
	for _, log := range all {
		staying := slices.DeleteFunc(slices.Clone(log), hasExpired)
		if err := readInOrder(ctx, staying, segmentsAtOnce, b.readSegment, markBlobs); err != nil {
			return blockedByLog(err)
		}
	}
	return nil
}

// checkLogsUnbroken returns an error unless the listed segments lead from each kept snapshot to the end of its log.
func checkLogsUnbroken(kept catalog, all logs, tail segmentFile) error {
	ends := map[string]uint64{tail.log: tail.last} // how far each log is known to go
	for _, l := range slices.Backward(kept) {
		if l.Log == "" {
			continue
		}

		log := all[l.Log]
		ends[l.Log] = max(ends[l.Log], l.Index, log.end().last)
		reached := max(l.Index, log.following(l.Index).end().last)
		if reached < ends[l.Log] {
			return replayError("the segment after index %d of log %s is missing", reached, l.Log)
		}
	}
	return nil
}

func blockedByLog(err error) error {
	if !isMissingOrCorrupt(err) {
		return err
	}
	text := ErrorMessage(err) + ". Pruning resumes when that part of the log expires"
	return &storage.Error{Op: "backup.prune", Kind: storage.KindCorrupt, Text: text}
}

// Shipping continues during pruning, and may rely on an expired blob because a client has uploaded the same content again.
// So each round first adds its blobs to the needed files, and blobs are removed only between rounds.

// startSparing makes the rounds add their blobs to `needed`, and returns the last segment before those.
func (s *shipper) startSparing(ctx context.Context, needed inventory) (tail segmentFile, err error) {
	err = s.inTurn(ctx, func() error {
		s.spared = &needed
		tail = s.segments.end()
		return s.spare(s.lastBlobs) // the store may still carry out a write that has failed
	})
	return tail, err
}

func (s *shipper) stopSparing() {
	s.turn <- struct{}{} // also after a cancellation, because the inventory is closed next
	s.spared = nil
	<-s.turn
}

// spare protects the blobs of the next segment from pruning. The caller has the turn.
func (s *shipper) spare(blobs []storage.CID) error {
	s.lastBlobs = blobs
	if s.spared == nil {
		return nil
	}
	return s.markContent(*s.spared, blobsDir, blobs)
}

// removeBetweenRounds is files.removeAll for the blobs. It takes the turn for a few seconds at a time, and decides about
// each file again while it has the turn.
func (s *shipper) removeBetweenRounds(ctx context.Context, folder string, unneeded func(string) (bool, error)) (int64, error) {
	left, err := s.listFoldersWith(ctx, folder, unneeded)
	if err != nil {
		return 0, err
	}

	var total int64
	removeSome := func() error {
		began := time.Now()
		for len(left) > 0 && time.Since(began) < segmentEvery/2 {
			removed, err := s.files.removeAll(ctx, left[0], unneeded)
			total += removed
			if err != nil {
				return err
			}
			left = left[1:]
		}
		return nil
	}

	for len(left) > 0 {
		if err := s.inTurn(ctx, removeSome); err != nil {
			return total, err
		}
	}
	return total, nil
}

// listFoldersWith returns the sorted folders below `parent` that have a matching file.
func (tg *target) listFoldersWith(ctx context.Context, parent string, matches func(string) (bool, error)) ([]string, error) {
	folders := map[string]bool{}
	err := tg.files.list(ctx, parent, func(name string, _ int64) error {
		isMatch, err := matches(name)
		if isMatch {
			folders[path.Dir(name)] = true
		}
		return err
	})
	return slices.Sorted(maps.Keys(folders)), err
}
