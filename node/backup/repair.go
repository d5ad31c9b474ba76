package backup

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"ringbin/node/feed"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
)

// No moment between a damaged segment and the next snapshot of its log can be restored. A follower that finds one takes
// that snapshot immediately. A run with Check also stores the entries again, if the cluster still has them. It writes to
// the log beside the follower, as two leaders may, and its segments hide those whose entries they contain.

// unreportedFeed leaves the reports to the log's follower.
type unreportedFeed struct{ feed.Source }

// Report implements feed.Source.
func (unreportedFeed) Report(context.Context, feed.Progress) error { return nil }

// repairLog repairs the newest log. If the cluster can continue it, the new snapshot will be a part of it.
func (b *backup) repairLog(ctx context.Context) error {
	source, hasFeed := b.o.Source.(feed.Source)
	if !hasFeed {
		return nil
	}
	all, err := b.listLogs(ctx)
	if err != nil || len(all) == 0 {
		return err
	}
	log := all.newest()
	base, found := b.earlier.baseFor(log.end().log, log.end().last)
	head, err := source.Log(ctx, feed.Position{})
	if err != nil {
		return err
	}
	if !found || base.Cluster != head.Cluster || b.earlier.cluster() != head.Cluster {
		return nil
	}

	if forked, err := b.hasForked(ctx, source, log); err != nil || forked {
		return err
	}

	s := &shipper{
		target: b.target, o: FollowOptions{CreateOptions: b.o, Feed: unreportedFeed{source}},
		cluster: head.Cluster, log: base.Log, turn: make(chan struct{}, 1),
	}
	if err := s.replaceDamagedSegments(ctx, log, &b.report); err != nil {
		return err
	}
	batch, err := s.readFeed(ctx)
	if err == nil && batch.Break == "" {
		b.shipper = s
	}
	return err
}

// hasForked reports whether the cluster's history differs from the readable end of a log. It may still agree up to a
// damaged segment, but its later entries would hide intact segments that are the only copy of theirs.
func (tg *target) hasForked(ctx context.Context, source feed.Source, log segmentList) (bool, error) {
	for _, f := range slices.Backward(log) {
		inspected, err := tg.inspectSegment(ctx, f)
		if err != nil {
			return false, err
		}
		if inspected.damaged {
			continue
		}

		batch, err := source.Log(ctx, inspected.end)
		return batch.Break == feed.Fork, err
	}
	return false, nil
}

// inspectedSegment is a file of a log, and its last position and its blobs unless it is damaged.
type inspectedSegment struct {
	segmentFile

	end     feed.Position
	blobs   []storage.CID
	damaged bool
}

func (tg *target) inspectSegment(ctx context.Context, f segmentFile) (inspectedSegment, error) {
	s, err := tg.readSegment(ctx, f)
	if isMissingOrCorrupt(err) {
		return inspectedSegment{segmentFile: f, damaged: true}, nil
	}
	if err != nil {
		return inspectedSegment{}, err
	}
	return inspectedSegment{segmentFile: f, end: s.end(), blobs: s.blobs()}, nil
}

// replaceDamagedSegments reads a whole log, and leaves the shipper at its last readable entry.
func (s *shipper) replaceDamagedSegments(ctx context.Context, log segmentList, r *CreateReport) error {
	listed := log[0].after // where the previous file ends
	return readInOrder(ctx, log, segmentsAtOnce, s.inspectSegment, func(f inspectedSegment) error {
		followsHole := f.after > listed
		listed = f.last
		if f.damaged || followsHole {
			switch err := s.shipThrough(ctx, f.last); {
			case err == nil:
				r.RepairedSegments++
			case errors.Is(err, errLogBroken):
				r.LostSegments++
			default:
				return err
			}
		}
		if !f.damaged && f.last > s.tail.Index {
			s.tail, s.segments = f.end, segmentList{f.segmentFile}
		}
		return nil
	})
}

// shipThrough returns errLogBroken unless the cluster has all entries up to an index.
func (s *shipper) shipThrough(ctx context.Context, index uint64) (err error) {
	for caughtUp := false; s.tail.Index < index; {
		if caughtUp {
			return errLogBroken
		}
		if caughtUp, err = s.shipBatch(ctx, storeAll); err != nil {
			return err
		}
	}
	return nil
}

// repairBlobsOfLogs checks the content that only past moments need. The cluster has it until its grace period ends.
func (r *round) repairBlobsOfLogs(ctx context.Context) error {
	all, err := r.listLogs(ctx)
	if err != nil {
		return err
	}
	for _, log := range all {
		err := readInOrder(ctx, log, segmentsAtOnce, r.inspectSegment, func(f inspectedSegment) error {
			job := copyJob{from: r.o.Source, blobs: inParallel(f.blobs), lookUp: r.lookUpBlob, record: r.recordBlob}
			return r.copyAbsentBlobs(ctx, &r.fetcher, job)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// runLogChecks reads the segments since the last snapshot again and again, on average at the pace of writing them.
func (s *shipper) runLogChecks(ctx context.Context) error {
	for {
		count, err := s.checkRecentSegments(ctx)
		if err != nil && ctx.Err() == nil {
			s.logger.Warn("the backup failed to read its log back", "to", s.address, "err", ErrorMessage(err))
		}
		if err := periodic.Sleep(ctx, time.Duration(max(count, idleRounds))*s.o.Interval()); err != nil {
			return err
		}
	}
}

// checkRecentSegments reports damage and asks for a snapshot. It returns the number of segments.
func (s *shipper) checkRecentSegments(ctx context.Context) (count int, err error) {
	var recent segmentList
	err = s.inTurn(ctx, func() error {
		if s.restorable && !s.quiet.checked { // another check could wake the disk
			recent = slices.Clone(s.segments)
		}
		s.quiet.checked = s.quiet.isOpen()
		return nil
	})
	if err != nil {
		return 0, err
	}
	damage := s.readSegments(ctx, recent)
	if isMissingOrCorrupt(damage) { // another process may have repaired it
		damage = s.checkStoredLog(ctx, recent.end().last)
	}
	if !isMissingOrCorrupt(damage) {
		return len(recent), damage
	}

	return len(recent), s.inTurn(ctx, func() error {
		if err := s.checkTailExists(ctx); err != nil { // the next round notices a target that was replaced
			return err
		}
		s.restorable = false
		s.damaged.Store(true)
		s.recordProblem("the log is damaged: " + ErrorMessage(damage))
		return s.report(ctx)
	})
}

func (tg *target) readSegments(ctx context.Context, list segmentList) error {
	return readInOrder(ctx, list, segmentsAtOnce, tg.readSegment, func(*segment) error { return nil })
}

// checkStoredLog returns an error unless the target's files lead from the log's newest snapshot to an index.
func (s *shipper) checkStoredLog(ctx context.Context, index uint64) error {
	t, err := s.readTimeline(ctx)
	if err != nil {
		return err
	}
	base, found := t.backups.baseFor(s.log, math.MaxUint64)
	if !found {
		return replayError("no snapshot of it is left")
	}
	if reached := t.endOf(base).index; reached < index {
		return replayError("the segment after index %d is missing", reached)
	}
	return s.readSegments(ctx, t.logs[s.log].following(base.Index))
}
