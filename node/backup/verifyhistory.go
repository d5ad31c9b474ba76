package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Coverage says which part of a target [Verify] has read.
type Coverage struct {
	// Whole is true if it has examined every snapshot, every moment of the log, and all their content.
	Whole     bool `json:"whole"`
	Snapshots int  `json:"snapshots"`
	// Passed are the periods in which it found no problem. In the Affected ones, some or all moments cannot be fully restored.
	Passed   []Period `json:"passed"`
	Affected []Period `json:"affected"`
	Omitted  []string `json:"omitted"`
}

// Period is a part of a log, or the moment of one snapshot.
type Period struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

func newCoverage() *Coverage {
	return &Coverage{Passed: []Period{}, Affected: []Period{}, Omitted: []string{}}
}

func (c *Coverage) omit(format string, args ...any) {
	c.Omitted = append(c.Omitted, fmt.Sprintf(format, args...))
}

// addEarlier adds a snapshot's period before the others, and joins it with one that it touches.
func (c *Coverage) addEarlier(p Period, intact bool) {
	c.Snapshots++
	periods := &c.Affected
	if intact {
		periods = &c.Passed
	}
	if at := slices.IndexFunc(*periods, func(later Period) bool { return later.From.Equal(p.To) }); at >= 0 {
		(*periods)[at].From = p.From
		return
	}
	*periods = slices.Insert(*periods, 0, p)
}

// verifier checks snapshots and their logs, newest first.
type verifier struct {
	*target

	report   *VerifyReport
	sample   int
	logs     logs
	content  *contentChecker
	nextBase map[string]Manifest // for each log, the oldest snapshot that has been loaded
}

// stretch is the check of one snapshot, and of its log up to the next snapshot.
type stretch struct {
	VerifyReport

	// excused are the blobs that the cluster could not provide when they were due. The list has always reported them.
	excused map[storage.CID]bool
	lacking int // how many of them are still absent
}

// verifySnapshots checks the selected snapshot and the log after it. Without a selection or a sample, it checks all.
func (tg *target) verifySnapshots(ctx context.Context, s selection, sample int, r *VerifyReport) (err error) {
	if r.Manifest, r.Skipped, err = tg.selectManifest(ctx, s); err != nil {
		return err
	}
	v := &verifier{target: tg, report: r, sample: sample, nextBase: map[string]Manifest{}}
	chosen, err := v.choose(ctx, s)
	if err != nil {
		return err
	}

	if v.content, err = tg.newContentChecker(); err != nil {
		return err
	}
	defer v.content.close()
	for _, l := range slices.Backward(chosen) {
		if err := v.checkBackup(ctx, l); err != nil {
			return err
		}
	}
	return nil
}

// choose lists the target, returns the backups to check, and reports what that leaves out.
func (v *verifier) choose(ctx context.Context, s selection) (catalog, error) {
	r := v.report
	selected := catalog{{Manifest: r.Manifest}}
	c, err := v.readCatalog(ctx)
	if err == nil {
		v.logs, err = v.listLogs(ctx)
	}
	if storage.KindOf(err) == storage.KindForbidden && r.Log == "" {
		r.Coverage.omit("any other snapshot, because listing the target is not permitted")
		return selected, nil
	}
	if err != nil {
		return nil, err
	}

	isDefault := s == selection{}
	if isDefault {
		if r.Warnings, err = c.checkDefault(v.logs); err != nil {
			r.Warnings = []string{noDefaultWarning(err)}
		}
	}
	for log, segments := range v.logs {
		if !slices.ContainsFunc(c, func(l Listed) bool { return l.Log == log }) {
			r.Coverage.omit("the log from %s to %s, which cannot be restored without a snapshot", formatDate(segments[0].from), formatDate(segments.end().to))
		}
	}

	if isDefault && v.sample == 0 {
		return c, nil
	}
	if len(c) > 1 {
		r.Coverage.omit("%d of %d snapshots, and the log and content that only they need", len(c)-1, len(c))
	}
	return selected, nil
}

// checkBackup adds one snapshot and its part of the log to the report.
func (v *verifier) checkBackup(ctx context.Context, l Listed) error {
	r := v.report
	if isMissingOrCorrupt(l.err) {
		r.addProblem("backup %s: %s", l.Name, l.Problem)
		return nil
	}

	s := &stretch{VerifyReport: VerifyReport{Manifest: l.Manifest}, excused: map[storage.CID]bool{}}
	end := v.endOfStretch(l.Manifest)
	err := l.err
	if err == nil {
		err = v.checkStretch(ctx, s, end)
	}
	isSelected := l.Name == r.Name
	needsNewerVersion := l.err != nil || storage.CodeOf(err) == errcode.NewerLevel
	switch {
	case needsNewerVersion && !isSelected:
		r.Coverage.omit("backup %s: %s", l.Name, ErrorMessage(err))
		return nil
	case err != nil:
		return err
	case len(s.Problems) > 0 && !isSelected && v.wasPruned(ctx, l):
		r.Coverage.omit("backup %s, which was pruned during the check", l.Name)
		return nil
	}

	r.Checked += s.Checked
	r.CheckedBytes += s.CheckedBytes
	r.Problems = append(r.Problems, s.Problems...)
	slices.Sort(r.Problems)
	r.Problems = slices.Compact(r.Problems) // snapshots share blobs
	if l.Log == r.Log && r.LogReaches.IsZero() {
		r.LogReaches = s.LogReaches
	}

	lacking := s.lacking + len(l.Missing)
	if lacking > 0 && !isSelected {
		r.Warnings = append(r.Warnings, fmt.Sprintf("backup %s or its log lacks %d blobs that the cluster could not provide: a restore may need --allow-lost", l.Name, lacking))
	}
	r.Coverage.addEarlier(Period{toTime(l.date()), toTime(end.Date)}, len(s.Problems)+lacking == 0)
	return nil
}

// wasPruned reports whether a backup has been removed since the listing. Pruning removes the manifest first.
func (v *verifier) wasPruned(ctx context.Context, l Listed) bool {
	_, err := v.readManifest(ctx, manifestName(l.Name))
	return storage.KindOf(err) == storage.KindNotFound
}

func (v *verifier) endOfStretch(m Manifest) feed.Position {
	if next, found := v.nextBase[m.Log]; found {
		return feed.Position{Index: next.Index, Date: next.date()}
	}
	if tail := v.logs[m.Log].end(); tail.last > m.Index {
		return feed.Position{Index: tail.last, Date: tail.to}
	}
	return feed.Position{Index: m.Index, Date: m.date()}
}

func (v *verifier) checkStretch(ctx context.Context, s *stretch, end feed.Position) (err error) {
	fsm, err := v.loadSnapshot(ctx, &s.VerifyReport)
	if err != nil || fsm == nil {
		return err
	}
	defer func() { err = errors.Join(err, fsm.Close()) }()

	if v.sample > 0 {
		err = v.checkRestorable(ctx, fsm, v.sample, &s.VerifyReport)
	} else {
		err = v.content.checkSnapshot(ctx, fsm, s)
	}
	if err != nil || s.Log == "" {
		return err
	}

	replayed := v.newReplay(fsm, s.Manifest)
	err = v.checkLog(ctx, replayed, s, end.Index)
	s.LogReaches = toTime(replayed.last.Date)
	v.nextBase[s.Log] = s.Manifest
	if isMissingOrCorrupt(err) {
		s.addProblem("log: %s", ErrorMessage(err))
		v.report.Coverage.omit("the log from %s to %s, which cannot be replayed", formatDate(replayed.last.Date), formatDate(end.Date))
		return nil
	}
	return err
}

// checkLog replays a stretch up to an index, hashes its blobs, and compares the result with the next snapshot.
func (v *verifier) checkLog(ctx context.Context, replayed *replay, s *stretch, end uint64) error {
	log := v.logs[s.Log]
	err := readInOrder(ctx, log.following(s.Index).through(end), segmentsAtOnce, v.readSegment, func(stored *segment) error {
		if err := replayed.apply(stored, end); err != nil || v.sample > 0 {
			return err
		}

		for _, cid := range stored.Missing {
			s.excused[cid] = s.Name != v.report.Name
		}
		stored.Entries = slices.DeleteFunc(stored.Entries, func(e feed.Entry) bool { return e.Index <= s.Index || e.Index > end })
		needed := slices.DeleteFunc(stored.blobs(), func(cid storage.CID) bool { return replayed.burned[cid] })
		return forEachOfBlobsParallel(ctx, needed, v.content.checkerFor(s))
	})
	if err != nil {
		return err
	}

	if err := replayed.advance(ctx, log, end); err != nil { // it reports a hole
		return err
	}
	if next, found := v.nextBase[s.Log]; found {
		return replayed.checkHash(next.StateHash)
	}
	return nil
}
