package operations

import (
	"fmt"
	"time"

	"ringbin/cluster"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// AppliedLog reads this node's log up to one applied index.
type AppliedLog struct {
	raft        *cluster.Raft
	applied     uint64
	clocksAhead int64 // of the running time; it dates the entries whose voters disagreed about the date
}

// AppliedLog returns the log that this node has applied so far.
func (s *Service) AppliedLog(raft *cluster.Raft) AppliedLog {
	times := s.fsm.Times()
	return AppliedLog{raft: raft, applied: s.fsm.AppliedIndex(), clocksAhead: times.Clocks - times.Running}
}

// read returns an entry. It has no Data if it is one of Raft's own.
func (r AppliedLog) read(index uint64) (e feed.Entry, s meta.EntrySummary, err error) {
	stored, err := r.raft.CommittedEntry(index)
	if err != nil || stored.Data == nil {
		return e, s, err
	}

	s, err = meta.SummarizeEntry(stored.Data)
	if s.Stamp.Date == 0 {
		s.Stamp.Date = s.Stamp.Running + r.clocksAhead
	}

	e = feed.Entry{Index: index, Term: stored.Term, Date: s.Stamp.Date, Data: stored.Data, Blobs: s.Blobs, Burnable: s.Burnable}
	return e, s, err
}

func (r AppliedLog) findBreak(after feed.Position) (feed.Break, error) {
	switch {
	case after.Index == 0:
		return feed.Start, nil
	case after.Index > r.applied:
		return feed.Fork, nil
	}

	e, _, err := r.read(after.Index)
	if err != nil {
		return "", err
	}
	if e.Position().Digest != after.Digest {
		return feed.Fork, nil
	}
	return "", nil
}

// fill adds the entries after an index. It fails only if it has none.
func (r AppliedLog) fill(b *feed.Batch, after uint64) error {
	var data, content int64
	for i := after + 1; i <= r.applied; i++ {
		e, summary, err := r.read(i)
		isFull := len(b.Entries) == feed.EntriesMax || data >= feed.DataMax || content >= feed.BlobBytesMax
		switch {
		case err != nil && len(b.Entries) == 0:
			return err
		case err != nil, isFull:
			b.StateHash = nil
			return nil //nolint:nilerr // the follower's next request begins with this entry
		case e.Data == nil:
			continue
		}

		b.Entries = append(b.Entries, e)
		b.Changes = b.Changes || summary.Changes

		data += int64(len(e.Data))
		for _, cid := range e.Blobs {
			content += cid.Size()
		}
	}
	return nil
}

func (r AppliedLog) head() (feed.Position, error) {
	for i := r.applied; ; i-- {
		e, _, err := r.read(i)
		if err != nil { // as after the installation of a snapshot, until the next command
			return feed.Position{}, &storage.Error{Op: "operations.ReadFeed", Kind: storage.KindUnavailable, Code: errcode.NoLeader, Err: err}
		}
		if e.Data != nil {
			return e.Position(), nil
		}
	}
}

// problemCountsFor is how long after a follower has reported a problem its progress alone proves nothing.
const problemCountsFor = 24 * time.Hour

// IsStoredBy reports whether a follower's reports prove that it can restore all writes of the log, with their content.
func (r AppliedLog) IsStoredBy(f meta.Follower) bool {
	hasProblem := f.Last.Problem != "" && f.Reported-f.ProblemAt < problemCountsFor.Milliseconds()
	return !hasProblem && r.IsReachedBy(f)
}

// IsReachedBy reports whether a follower can restore every write of the log.
func (r AppliedLog) IsReachedBy(f meta.Follower) bool {
	if f.Last.Reaches == 0 {
		return false
	}

	last, _, err := r.read(f.Last.Index)
	if err != nil || f.Last.Reaches < last.Date { // after a gap, Reaches stays behind until the next snapshot
		return false
	}

	for i := f.Last.Index + 1; i <= r.applied; i++ {
		if _, summary, err := r.read(i); summary.HasWrites || err != nil {
			return false
		}
	}
	return true
}

// DescribeLack says which writes of the log a continuous backup may lack.
func (r AppliedLog) DescribeLack(name string, f meta.Follower) string {
	if f.Last.Reaches == 0 {
		return fmt.Sprintf("the continuous backup %s lacks the writes up to log entry %d", name, r.applied)
	}
	since := time.UnixMilli(f.Last.Reaches).UTC().Format(time.RFC3339)
	return fmt.Sprintf("the continuous backup %s lacks writes since %s, up to log entry %d", name, since, r.applied)
}
