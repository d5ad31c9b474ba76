package backup

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/node/feed"
	"ringbin/node/internal/blobfetch"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
)

const (
	// silenceMax is more than a running cluster waits between two entries. After a longer time it was off, or its clocks jumped.
	silenceMax = 5 * time.Minute
	retriesMax = 10_000 // unreadable blobs that are tried again; the next snapshot tries the others
)

// errLogBroken ends a log that the cluster cannot continue.
var errLogBroken = errors.New("the cluster cannot continue the backup's log")

// shipper appends the cluster's entries to one log.
type shipper struct {
	*target

	o            FollowOptions
	cluster, log string
	fetcher      blobfetch.Fetcher
	unreadable   chan storage.CID
	lacking      lackingBlobs
	// needsAllBlobs makes an unreadable blob an error, instead of a part of its segment's list.
	needsAllBlobs bool
	// checked is set once a snapshot has shown that the target is not one of the cluster's own buckets, where every
	// write would cause another.
	checked atomic.Bool
	damaged atomic.Bool // a segment since the last snapshot cannot be read

	turn       chan struct{} // has an element during a round; protects the fields below
	tail       feed.Position
	segments   segmentList // since the last snapshot was taken
	written    time.Time   // of the last segment, or of the last proof of silence
	restorable bool        // a snapshot leads to tail
	problem    string      // for the next report
	spared     *inventory  // see startSparing
	lastBlobs  []storage.CID
	quiet      quietTail
}

// newShipper continues the target's newest log if the cluster confirms its end, and otherwise begins another.
func (tg *target) newShipper(ctx context.Context, o FollowOptions, c catalog) (*shipper, error) {
	all, err := tg.listLogs(ctx)
	if err != nil {
		return nil, err
	}
	log := all.newest()
	s := &shipper{target: tg, o: o, log: log.end().log, unreadable: make(chan storage.CID, retriesMax), turn: make(chan struct{}, 1)}
	var writer string // the cluster of the last segment
	if log != nil {
		if last, err := tg.readSegment(ctx, log.end()); err == nil {
			s.tail, writer = last.end(), last.Cluster
		} else if !isMissingOrCorrupt(err) {
			return nil, err
		}
	}
	batch, err := s.readFeed(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.checkOwnerOfLog(writer, batch); err != nil {
		return nil, err
	}
	if err := tg.checkSwitchStands(ctx, c, lineageInFeed(batch)); err != nil {
		return nil, err
	}
	s.cluster = batch.Cluster
	if batch.Break != "" {
		return s, s.beginLog(c, log.end(), batch)
	}
	base, found := c.baseFor(s.log, s.tail.Index)
	s.segments = segmentList{log.end()}
	if found {
		reached := max(base.Index, log.following(base.Index).end().last)
		s.restorable = reached == s.tail.Index
	}
	if recent := log.following(base.Index); s.restorable && len(recent) > 0 {
		s.segments = slices.Clone(recent)
	}
	s.checked.Store(found)
	return s, nil
}

func (s *shipper) readFeed(ctx context.Context) (feed.Batch, error) {
	batch, err := s.o.Feed.Log(ctx, s.readPosition())
	if err == nil && s.cluster != "" && batch.Cluster != s.cluster {
		err = clusterChangedError(s.cluster, batch.Cluster)
	}
	return batch, err
}

// beginLog names a log that begins at the cluster's head. `end` is the last segment of the previous one, if any.
func (s *shipper) beginLog(c catalog, end segmentFile, batch feed.Batch) error {
	generation, why := logGeneration(end.log), "the cluster no longer had the next entries"
	switch {
	case batch.Break == feed.Fork, batch.Head.Index < end.last:
		generation, why = generation+1, "the cluster's history was rewound"
	case batch.Break == feed.Start:
		why = "the last segment is damaged"
	}
	base, found := c.baseFor(end.log, end.last)
	if found && base.Cluster != batch.Cluster {
		why = "another cluster has adopted the target"
	}
	head := Manifest{Cluster: batch.Cluster, Index: batch.Head.Index, Epoch: batch.Epoch, StateHash: hex.EncodeToString(batch.StateHash)}
	number, err := c.newBackupName(head, generation)
	s.log = number + "-" + strings.ToLower(rand.Text()[:8])
	s.tail = batch.Head
	isPlannedSwitch := found && slices.Contains(batch.HandedOverBy, base.Cluster)
	if end.log != "" && !isPlannedSwitch {
		s.recordProblem(fmt.Sprintf("a gap begins at %s, because %s", formatDate(end.to), why))
	}
	if at := c.defaultIndex(); end.log == "" && at >= 0 && c[at].Log != "" {
		s.recordProblem(fmt.Sprintf("a gap begins at %s, because the log after that snapshot has expired or was deleted", formatDate(c[at].date())))
	}
	return err
}

func (s *shipper) recordProblem(text string) {
	if text != "" {
		s.problem = text
		s.logger.Warn("some moments cannot be restored", "to", s.address, "why", text)
	}
}

// inTurn calls work while no round is under way.
func (s *shipper) inTurn(ctx context.Context, work func() error) error {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
		return work()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// report tells the cluster how far the log is durable. Unless it is refused, a failure is only logged: a cluster that
// cannot write needs its last entries saved all the more.
func (s *shipper) report(ctx context.Context) error {
	p := feed.Progress{Name: s.o.Name, Log: s.log, Index: s.tail.Index, Problem: s.problem}
	if s.restorable {
		p.Reaches = s.readPosition().Date
	}
	switch err := s.o.Feed.Report(ctx, p); {
	case err == nil:
		s.problem = ""
	case storage.KindOf(err) == storage.KindConflict || ctx.Err() != nil:
		return err
	default:
		s.logger.Warn("the cluster has not recorded the backup's progress", "err", ErrorMessage(err))
	}
	return nil
}

// urgency decides what a round does with entries that change nothing.
type urgency int

const (
	leaveUnchanging urgency = iota // for a later round
	proveSilence                   // the cluster learns that the backup is current; see [quietTail]
	storeAll
)

// shipBatch is one round.
func (s *shipper) shipBatch(ctx context.Context, u urgency) (caughtUp bool, err error) {
	if u != leaveUnchanging { // the report's own entry proves that nothing else has happened until now
		if err := s.report(ctx); err != nil {
			return false, err
		}
	}
	batch, err := s.readFeed(ctx)
	if err != nil {
		return false, err
	}
	if batch.Break != "" {
		return false, errLogBroken
	}

	caughtUp = batch.StateHash != nil
	isSilent := caughtUp && !batch.Changes
	if isSilent && u != storeAll && s.quiet.isOpen() {
		return true, s.holdEntries(ctx, batch.Entries, u)
	}
	if err := s.endQuietTail(ctx); err != nil {
		return false, err
	}
	if len(batch.Entries) == 0 || isSilent && u == leaveUnchanging {
		return true, nil
	}

	last := segment{HandedOver: batch.HandedTo != "", StateHash: batch.StateHash}
	if isSilent && u == proveSilence && s.restorable {
		last.QuietUntil = s.nextSnapshotDate(batch.Entries)
	}
	if err := s.storeEntries(ctx, batch.Entries, last); err != nil {
		return false, err
	}
	return caughtUp && last.QuietUntil == 0, s.report(ctx) // a quiet tail needs an entry with which to end
}

// storeEntries stores entries in one segment, or in several if the clocks jump. `last` has the fields of the final one.
func (s *shipper) storeEntries(ctx context.Context, entries []feed.Entry, last segment) error {
	if err := s.checkTailExists(ctx); err != nil {
		return err
	}
	for rest := entries; len(rest) > 0; {
		next := segment{Cluster: s.cluster, After: s.tail, HandedOver: last.HandedOver}
		next.Entries, rest = cutAtJump(s.tail.Date, rest)
		if len(rest) == 0 {
			next.StateHash, next.QuietUntil = last.StateHash, last.QuietUntil
		}
		if err := s.store(ctx, next); err != nil {
			return err
		}
	}
	return nil
}

// checkTailExists notices a target that was emptied or replaced.
func (s *shipper) checkTailExists(ctx context.Context) error {
	if s.segments == nil {
		return nil
	}
	size, err := s.files.size(ctx, s.storedName(s.segments.end().name()))
	if err == nil && size < 0 {
		return errLogBroken
	}
	return err
}

func isJump(from, to int64) bool {
	return to < from-clock.SkewMax.Milliseconds() || to > from+silenceMax.Milliseconds()
}

// cutAtJump returns the entries before the next jump of the clocks, and the others. It raises the dates that fall only
// because the clocks of two leaders differ slightly.
func cutAtJump(date int64, entries []feed.Entry) (steady, rest []feed.Entry) {
	for i := range entries {
		switch e := &entries[i]; {
		case !isJump(date, e.Date):
			e.Date = max(e.Date, date)
		case i > 0:
			return entries[:i], entries[i:]
		}
		date = entries[i].Date
	}
	return entries, nil
}

// store writes the blobs of a segment, and then the segment.
func (s *shipper) store(ctx context.Context, next segment) error {
	if err := s.spare(next.blobs()); err != nil {
		return err
	}
	if err := s.copyBlobs(ctx, &next); err != nil {
		return err
	}
	if err := s.files.sync(); err != nil {
		return err
	}
	end := next.end()
	f := segmentFile{log: s.log, after: s.tail.Index, last: end.Index, from: s.tail.Date, to: end.Date, missing: len(next.Missing)}
	if first := next.Entries[0].Date; isJump(f.from, first) {
		f.from = first
	}
	if err := s.writeSegment(ctx, f, next); err != nil {
		return err
	}
	s.segments = append(s.segments, f)
	s.tail, s.written = end, time.Now()
	s.quiet = quietTail{until: next.QuietUntil}
	if f.missing > 0 {
		s.recordProblem(fmt.Sprintf("%d blobs that were written after %s were already erased or could not be read", f.missing, formatDate(f.from)))
	}
	return nil
}

// copyBlobs copies the blobs of a segment that the target lacks, and lists those in it that the cluster lacks too. Waiting
// for them could stop the backup for ever.
func (s *shipper) copyBlobs(ctx context.Context, next *segment) error {
	burnable := map[storage.CID]bool{}
	for _, e := range next.Entries {
		for _, cid := range e.Burnable {
			burnable[cid] = true
		}
	}

	var mu sync.Mutex // protects next
	record := func(cid storage.CID, result outcome) error {
		mu.Lock()
		defer mu.Unlock()
		if result == blobMissing && s.needsAllBlobs {
			return lackingError([]storage.CID{cid})
		}
		s.lacking.record(cid, result)
		if needsRetry(result, len(s.unreadable)) {
			s.retryLater(cid)
		}

		switch {
		case result == blobKept, result == blobFetched:
		case result == blobDeleted && burnable[cid]:
			next.Burned = append(next.Burned, cid)
		default:
			next.Missing = append(next.Missing, cid)
		}
		return nil
	}

	job := copyJob{from: s.o.Source, blobs: inParallel(next.blobs()), lookUp: s.lookUpBlob, record: record}
	return s.copyAbsentBlobs(ctx, &s.fetcher, job)
}

// needsRetry reports whether a segment's blob joins the `waiting` ones. That includes a blob that the target seemed to
// have, because a store can carry out a deletion after its request has timed out.
func needsRetry(result outcome, waiting int) bool {
	if result == blobKept {
		return waiting < retriesMax/2
	}
	return result == blobMissing
}

func (s *shipper) lookUpBlob(ctx context.Context, cid storage.CID) (outcome, error) {
	size, err := s.files.size(ctx, s.storedName(s.blobName(cid)))
	if err != nil {
		return 0, err
	}
	if size != s.storedSize(cid.Size()) {
		return blobAbsent, nil
	}
	return blobKept, nil
}

func (s *shipper) ensureBlob(ctx context.Context, cid storage.CID) (outcome, error) {
	result, err := s.lookUpBlob(ctx, cid)
	if err == nil && result == blobAbsent {
		result, err = s.copyBlob(ctx, s.o.Source, cid)
	}
	if err == nil {
		s.lacking.record(cid, result)
	}
	return result, err
}

func (s *shipper) retryLater(cid storage.CID) {
	select {
	case s.unreadable <- cid:
	default:
	}
}

// retryUnreadable asks again for the blobs that the cluster could not read, for example because a node was down.
// It also checks once more that the target has those that a round found there.
func (s *shipper) retryUnreadable(ctx context.Context) error {
	cids := make([]storage.CID, len(s.unreadable))
	for i := range cids {
		cids[i] = <-s.unreadable
	}
	return forEachOfBlobsParallel(ctx, cids, func(ctx context.Context, cid storage.CID) error {
		result, err := s.ensureBlob(ctx, cid)
		if err != nil || result == blobMissing {
			s.retryLater(cid)
		}
		return nil
	})
}

// attach makes a new snapshot part of the log. It ships the entries up to the snapshot, and checks that both have the
// same history, because the cluster's disks may have been rolled back between two requests.
func (s *shipper) attach(ctx context.Context, fsm *meta.FSM, m *Manifest) error {
	s.checked.Store(true)
	return s.inTurn(ctx, func() (err error) {
		for caughtUp := false; !caughtUp && s.tail.Index <= m.Index; {
			if caughtUp, err = s.shipBatch(ctx, storeAll); err != nil {
				return err
			}
		}
		for i, f := range slices.Backward(s.segments.through(m.Index)) {
			stored, err := s.readSegment(ctx, f)
			if err != nil {
				return err
			}
			entries := slices.DeleteFunc(stored.Entries, func(e feed.Entry) bool { return e.Index > m.Index })
			if len(entries) == 0 {
				continue
			}
			if last := entries[len(entries)-1]; s.tail.Index >= m.Index && fsm.HasJustApplied(last.Data) {
				m.Log, m.LogTime = s.log, toTime(last.Date)
				s.segments = s.segments[i:]
				return nil
			}
			break
		}
		return &storage.Error{Op: "backup.attach", Kind: storage.KindUnavailable, Text: "the snapshot is not part of the log that the cluster has sent: the next attempt takes another"}
	})
}

// onPublished reports that a snapshot of the log is durable.
func (s *shipper) onPublished(ctx context.Context, m Manifest) error {
	return s.inTurn(ctx, func() error {
		s.restorable = true
		s.damaged.Store(false)
		s.recordProblem(m.LogProblem)
		return s.report(ctx)
	})
}
