package backup

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"time"

	"ringbin/cluster"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// replay advances a snapshot through the segments of its log.
type replay struct {
	*target

	fsm    *meta.FSM
	last   feed.Position        // of the last entry that it has applied; at first only Date is set
	intact feed.Position        // up to which [replay.advance] has passed all checks; only Index and Date are set
	burned map[storage.CID]bool // erased content of notes that the state may still have
}

func (tg *target) newReplay(fsm *meta.FSM, base Manifest) *replay {
	r := &replay{target: tg, fsm: fsm, last: feed.Position{Date: base.date()}, burned: map[storage.CID]bool{}}
	for _, cid := range base.Burned {
		r.burned[cid] = true
	}
	return r
}

// openReplay loads a snapshot into a folder of the work directory. The caller must close the result.
func (tg *target) openReplay(ctx context.Context, folder string, base Manifest) (*replay, error) {
	tg, err := tg.inFolder(folder)
	if err == nil {
		err = tg.copySnapshot(ctx, base)
	}
	if err != nil {
		return nil, err
	}
	fsm, err := tg.openLocalSnapshot()
	if err != nil {
		return nil, err
	}
	r := tg.newReplay(fsm, base)
	if err = errors.Join(r.checkHash(base.StateHash), os.Remove(tg.localSnapshotPath())); err != nil {
		return nil, errors.Join(err, r.close())
	}
	return r, nil
}

func (r *replay) close() error { return errors.Join(r.fsm.Close(), os.RemoveAll(r.work)) }

func replayError(format string, args ...any) error {
	return &storage.Error{Op: "backup.replayError", Kind: storage.KindCorrupt, Text: fmt.Sprintf(format, args...)}
}

func (r *replay) stateHash() string { return manifestFromMetadata(r.fsm).StateHash }

func (r *replay) checkHash(want string) error {
	if got := r.stateHash(); got != want {
		return replayError("the state at index %d has the hash %s, but the cluster's was %s", r.fsm.AppliedIndex(), got, want)
	}
	return nil
}

// advance applies a log's entries up to an index, and checks every digest and hash on the way.
func (r *replay) advance(ctx context.Context, log segmentList, index uint64) error {
	from := r.fsm.AppliedIndex()
	r.intact = feed.Position{Index: from, Date: r.last.Date}
	if index == from {
		return nil
	}
	segments := log.following(from).through(index)
	if end := max(from, segments.end().last); end < index {
		return replayError("the segment after index %d is missing", end)
	}
	return readInOrder(ctx, segments, segmentsAtOnce, r.readSegment, func(s *segment) error {
		if err := r.apply(s, index); err != nil {
			return err
		}
		r.intact = feed.Position{Index: r.fsm.AppliedIndex(), Date: r.last.Date}
		return nil
	})
}

func (r *replay) apply(s *segment, through uint64) error {
	before, from := s.After, r.fsm.AppliedIndex()
	var entries []cluster.Entry
	var last feed.Entry
	for _, e := range s.Entries {
		if e.Index <= from {
			before = e.Position()
		} else if e.Index <= through {
			entries, last = append(entries, cluster.Entry{Index: e.Index, Term: e.Term, Data: e.Data}), e
		}
	}
	if entries == nil {
		return nil
	}
	if r.last.Index != 0 && before.Digest != r.last.Digest {
		return replayError("%s does not continue the segment before it", s.Name)
	}
	if err := cluster.ApplyEntries(r.fsm, entries); err != nil {
		return err
	}
	for _, cid := range s.Burned {
		r.burned[cid] = true
	}
	r.last = last.Position()
	if s.StateHash == nil || r.last.Index != s.end().Index {
		return nil
	}
	return r.checkHash(hex.EncodeToString(s.StateHash))
}

// verifyLog replays the log from its previous snapshot to the new one, and records in the manifest why that fails.
func (b *backup) verifyLog(ctx context.Context) error {
	m := &b.report.Manifest
	base, found := b.earlier.baseFor(m.Log, m.Index)
	if !found {
		return nil
	}
	all, err := b.listLogs(ctx)
	if err != nil {
		return err
	}

	err = b.replayToNewSnapshot(ctx, base.Manifest, all[m.Log])
	if isMissingOrCorrupt(err) {
		m.LogProblem = fmt.Sprintf("the log from %s to %s fails its verification: %s", formatDate(base.date()), formatDate(m.date()), ErrorMessage(err))
		return nil
	}
	return err
}

func (b *backup) replayToNewSnapshot(ctx context.Context, base Manifest, log segmentList) error {
	r, err := b.openReplay(ctx, "state", base) // in place of the new snapshot's database, which is closed
	if err != nil {
		return err
	}

	err = r.advance(ctx, log, b.report.Index)
	if err == nil {
		err = r.checkHash(b.report.StateHash)
	}
	closeErr := r.close()
	return cmp.Or(err, closeErr)
}

func formatDate(ms int64) string { return toTime(ms).Format(time.RFC3339) }
