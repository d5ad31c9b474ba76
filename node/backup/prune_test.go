package backup

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/storage"
)

var (
	pruningTime = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

	errDamagedManifest = &storage.Error{Kind: storage.KindCorrupt}
	errNewerManifest   = &storage.Error{Kind: storage.KindConflict}
)

// pruningRun returns a run at pruningTime that keeps backups for testKeep. Each file of its target has one byte.
func pruningRun(names ...string) (*backup, *memFiles) {
	stored := &memFiles{now: map[string][]byte{}}
	for _, name := range names {
		stored.set(name, []byte{0})
	}

	b := &backup{target: &target{files: stored, logger: slog.New(slog.DiscardHandler)}, settled: pruningTime}
	b.o = CreateOptions{Prune: true, Keep: testKeep}
	b.report.Created = pruningTime
	return b, stored
}

func agedBackup(generation, index uint64, log string, age time.Duration) Listed {
	number := generation*generationUnit + index
	at := pruningTime.Add(-age)
	m := Manifest{Name: strconv.FormatUint(number, 10), Cluster: "c", Index: index, Log: log, Time: at, LogTime: at, Created: at}
	return Listed{Manifest: m, number: number, generation: generation}
}

func agedSegment(after, last uint64, age time.Duration) segmentFile {
	return segmentFile{log: "1-a", after: after, last: last, to: pruningTime.Add(-age).UnixMilli()}
}

func indexesOf(c catalog) (indexes []uint64) {
	for _, l := range c {
		indexes = append(indexes, l.Index)
	}
	return indexes
}

func inventoryOf(t *testing.T, names ...string) inventory {
	t.Helper()
	b, _ := pruningRun()
	b.work = t.TempDir()
	i, err := b.newInventory()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = i.close() })

	for _, name := range names {
		if err := i.set(name, fileInfo{}); err != nil {
			t.Fatal(err)
		}
	}
	return i
}

func TestMayPrune(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prune   bool
		missing int
		want    bool
	}{
		"complete":   {true, 0, true},
		"not asked":  {false, 0, false},
		"incomplete": {true, 1, false},
	} {
		b := &backup{o: CreateOptions{Prune: c.prune}}
		b.report.Missing = make([]storage.CID, c.missing)
		if got := b.mayPrune(); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestIncompleteBackupPrunesNothing(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.snapshot()
		r.pass(2 * testKeep)
		r.failing[r.put("a", "lost").Blobs[0]] = storage.KindNotFound
		if report := r.snapshot(); report.Pruned != 0 || len(report.Missing) != 1 {
			r.t.Errorf("%+v", report)
		}

		clear(r.failing)
		if report := r.snapshot(); report.Pruned == 0 {
			r.t.Errorf("after a complete one: %+v", report)
		}
	})
}

func TestJoinedRunDoesNotPrune(t *testing.T) {
	t.Parallel()
	b, _ := pruningRun()
	b.work = t.TempDir()
	b.joined = true
	if err := b.pruneUnderLock(t.Context()); storage.CodeOf(err) != codeInUse {
		t.Error(err)
	}
}

func TestRetentionMayRemove(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*retention, *Listed)
		want   bool
	}{
		"an earlier backup":     {func(*retention, *Listed) {}, true},
		"damaged":               {func(_ *retention, l *Listed) { l.err = errDamagedManifest }, true},
		"of a newer format":     {func(_ *retention, l *Listed) { l.err = errNewerManifest }, false},
		"the default":           {func(_ *retention, l *Listed) { l.Default = true }, false},
		"of an overlapping run": {func(r *retention, _ *Listed) { r.earlier = nil }, false},
		"of this run":           {func(r *retention, l *Listed) { r.own = l.Name }, false},
		"a rival":               {func(r *retention, l *Listed) { r.rivals = catalog{*l} }, false},
	} {
		l := agedBackup(1, 10, "", 0)
		r := retention{earlier: map[string]bool{l.Name: true}}
		c.change(&r, &l)
		if got := r.mayRemove(l); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestBackupsToKeep(t *testing.T) {
	t.Parallel()
	const slack = testKeep / keepSlack
	const old = testKeep + slack + 1
	aged := func(age time.Duration) func(*backup, catalog) {
		return func(_ *backup, c catalog) { c[0] = agedBackup(1, 10, "", age) }
	}
	damagedBefore := func(age time.Duration) func(*backup, catalog) {
		return func(_ *backup, c catalog) {
			c[0].err = errDamagedManifest
			c[1] = agedBackup(1, 20, "", age)
		}
	}
	all := []uint64{10, 20, 30}

	for name, c := range map[string]struct {
		change func(*backup, catalog)
		kept   []uint64
		due    bool
	}{
		"expired beyond the slack":         {aged(old), all[1:], true},
		"at the end of the slack":          {aged(testKeep + slack), all[1:], false},
		"just expired":                     {aged(testKeep + 1), all[1:], false},
		"at the end of the period":         {aged(testKeep), all, false},
		"young by this machine":            {func(_ *backup, c catalog) { c[0].Created = pruningTime }, all, false},
		"young by the cluster":             {func(_ *backup, c catalog) { c[0].Time = pruningTime }, all, false},
		"of an overlapping run":            {func(b *backup, c catalog) { b.earlier = c[1:] }, all, false},
		"of this run":                      {func(b *backup, c catalog) { b.report.Name = c[0].Name }, all, false},
		"no period":                        {func(b *backup, _ catalog) { b.o.Keep = 0 }, all[2:], true},
		"no period, and nothing to remove": {func(b *backup, _ catalog) { *b = backup{} }, all, true},
		"no default":                       {func(_ *backup, c catalog) { c[2].Default = false }, all[1:], true},
		"damaged before an expired one":    {damagedBefore(old), all[2:], true},
		"damaged before a kept one":        {damagedBefore(testKeep), all, false},
		"damaged after an expired one":     {func(_ *backup, c catalog) { c[1].err = errDamagedManifest }, all[1:], true},
	} {
		b, _ := pruningRun()
		listed := catalog{agedBackup(1, 10, "", old), agedBackup(1, 20, "", 0), agedBackup(1, 30, "", 0)}
		listed[2].Default = true
		b.earlier = listed
		c.change(b, listed)

		kept, due := b.backupsToKeep(listed, nil)
		if !slices.Equal(indexesOf(kept), c.kept) || due != c.due {
			t.Errorf("%s: %v are kept; due: %t", name, indexesOf(kept), due)
		}
	}
}

// Each catalog has the end of one history, and the first and the newest backup of the history that has replaced it.
func TestRecentRivals(t *testing.T) {
	t.Parallel()
	const week, long = rivalKeptFor, 2 * rivalKeptFor
	same := func(*Listed) {}
	foreign := func(l *Listed) { l.Cluster = "other" }
	for name, c := range map[string]struct {
		index           uint64
		age, ageOfFirst time.Duration
		change          func(*Listed)
		spared          bool
	}{
		"displaced":                       {21, long, week, same, true},
		"displaced too long ago":          {21, long, week + 1, same, false},
		"continued":                       {20, long, week, same, false},
		"displaced by an adoption":        {21, long, week, foreign, false},
		"displaced by a recovery":         {21, long, week, func(l *Listed) { l.Epoch-- }, true},
		"further":                         {31, week, long, same, true},
		"as far":                          {30, week, long, same, false},
		"further, but old":                {31, week + 1, long, same, false},
		"further, but of another cluster": {31, week, long, foreign, false},
		"further, but incomplete":         {31, week, long, func(l *Listed) { l.Missing = make([]storage.CID, 1) }, false},
		"running after the newest":        {10, 0, long, same, true},
		"stopped with the newest":         {10, time.Hour, long, same, false},
	} {
		listed := catalog{agedBackup(1, c.index, "", c.age), agedBackup(2, 20, "", c.ageOfFirst), agedBackup(2, 30, "", time.Hour)}
		for i := range listed {
			listed[i].Epoch = 1
		}
		listed[2].Default = true
		c.change(&listed[0])

		b, _ := pruningRun()
		rivals := b.recentRivals(listed, nil)
		needsEvidence := c.spared && c.ageOfFirst == week
		if rivals.has(listed[0].number) != c.spared || rivals.has(listed[1].number) != needsEvidence {
			t.Errorf("%s: %v are spared", name, indexesOf(rivals))
		}
	}
}

func TestEvidenceOfARollbackKeepsNoLog(t *testing.T) {
	t.Parallel()
	listed := catalog{agedBackup(1, 21, "", time.Hour), agedBackup(2, 20, "2-a", time.Minute), agedBackup(2, 30, "2-a", 0)}
	listed[2].Default = true
	b, _ := pruningRun()
	if spared := indexesOf(b.recentlyDisplaced(listed, nil)); !slices.Equal(spared, []uint64{21}) {
		t.Errorf("%v are spared", spared)
	}
}

func TestAgeOfLastMoment(t *testing.T) {
	t.Parallel()
	const h = time.Hour
	for name, c := range map[string]struct {
		log      string
		others   catalog
		segments segmentList
		want     time.Duration
	}{
		"alone":                     {"1-a", nil, nil, 9 * h},
		"a later segment":           {"1-a", nil, segmentList{agedSegment(10, 11, h)}, h},
		"a segment up to it":        {"1-a", nil, segmentList{agedSegment(9, 10, h)}, 9 * h},
		"a later snapshot":          {"1-a", catalog{agedBackup(1, 11, "1-a", 2*h)}, segmentList{agedSegment(10, 12, h)}, 2 * h},
		"one from the future":       {"1-a", catalog{agedBackup(1, 11, "1-a", -h), agedBackup(1, 12, "1-a", h)}, nil, h},
		"an earlier snapshot":       {"1-a", catalog{agedBackup(1, 9, "1-a", 10*h)}, nil, 9 * h},
		"a snapshot of another log": {"1-a", catalog{agedBackup(1, 11, "1-b", h)}, nil, 9 * h},
		"no log":                    {"", catalog{agedBackup(1, 11, "", h)}, nil, 9 * h},
	} {
		b, _ := pruningRun()
		base := agedBackup(1, 10, c.log, 9*h)
		if got := b.ageOfLastMoment(base, append(c.others, base), logs{"1-a": c.segments}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestSegmentHasExpired(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(b *backup, kept *Listed)
		want   bool
	}{
		"before the oldest snapshot": {func(*backup, *Listed) {}, true},
		"with its last entry":        {func(_ *backup, l *Listed) { l.Index = 20 }, false},
		"after it":                   {func(_ *backup, l *Listed) { l.Index = 5 }, false},
		"after one of another log":   {func(_ *backup, l *Listed) { *l = agedBackup(1, 5, "1-b", 0) }, true},
		"at the end of the period":   {func(b *backup, _ *Listed) { b.o.Keep += time.Millisecond }, false},
		"no period":                  {func(b *backup, _ *Listed) { b.o.Keep = 0 }, false},
		"young by this machine":      {func(b *backup, _ *Listed) { b.report.Created = pruningTime.Add(-time.Second) }, false},
		"young by the cluster":       {func(b *backup, _ *Listed) { b.settled = pruningTime.Add(-time.Second) }, false},
	} {
		b, _ := pruningRun()
		kept := agedBackup(1, 21, "1-a", 0)
		c.change(b, &kept)
		if got := b.hasExpired(agedSegment(10, 20, testKeep+time.Millisecond), catalog{kept}); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestCheckLogsUnbroken(t *testing.T) {
	t.Parallel()
	log := segmentList{agedSegment(10, 20, 0), agedSegment(20, 30, 0)}
	at := func(index uint64) Listed { return agedBackup(1, index, "1-a", 0) }
	for name, c := range map[string]struct {
		kept     catalog
		listed   segmentList
		tail     segmentFile
		unbroken bool
	}{
		"whole":                      {catalog{at(10), at(30)}, log, log[1], true},
		"a hole after the snapshot":  {catalog{at(10)}, log[1:], segmentFile{}, false},
		"a hole before the snapshot": {catalog{at(20)}, log[1:], segmentFile{}, true},
		"no sign of more":            {catalog{at(10)}, log[:1], segmentFile{}, true},
		"short of a later snapshot":  {catalog{at(10), at(21)}, log[:1], segmentFile{}, false},
		"short of what was written":  {catalog{at(10)}, log[:1], log[1], false},
		"snapshots without a log":    {catalog{agedBackup(1, 10, "", 0), agedBackup(1, 30, "", 0)}, nil, segmentFile{}, true},
	} {
		if err := checkLogsUnbroken(c.kept, logs{"1-a": c.listed}, c.tail); (err == nil) != c.unbroken {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnlyTheNewOldestSnapshotIsRead(t *testing.T) {
	t.Parallel()
	both := catalog{agedBackup(1, 10, "1-a", 0), agedBackup(1, 20, "1-a", 0)}
	for name, c := range map[string]struct {
		plan pruningPlan
		read bool
	}{
		"its predecessor goes":  {pruningPlan{all: both, kept: both[1:]}, true},
		"its predecessor stays": {pruningPlan{all: both, kept: both}, false},
		"it has none":           {pruningPlan{all: both[1:], kept: both[1:]}, false},
	} {
		b, _ := pruningRun()
		if err := b.checkNewOldestBase(t.Context(), c.plan, both[1]); isMissingOrCorrupt(err) != c.read {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestPruningNeedsSteadyListings(t *testing.T) {
	t.Parallel()
	own := agedBackup(1, 20, "", 0)
	own.Format = formatChunked
	own.Snapshot = own.Name + ".snap"
	other := agedBackup(1, 10, "", 0)
	for name, c := range map[string]struct {
		earlier       catalog
		stored, added string // before and after the planning
		keep          time.Duration
		refusal       string
	}{
		"steady":                  {earlier: catalog{own}},
		"a manifest has vanished": {earlier: catalog{other}, refusal: "vanished"},
		"a manifest has appeared": {added: manifestName(other.Name), refusal: "appeared"},
		"only its snapshot":       {added: snapshotsDir + "/" + other.Name + ".snap"},
		"a foreign file":          {added: manifestName("notes")},
		"a log with a period":     {stored: agedSegment(1, 2, 0).name(), keep: testKeep},
		"a log without a period":  {stored: agedSegment(1, 2, 0).name(), refusal: "--keep"},
	} {
		b, stored := pruningRun(c.stored)
		b.o.Keep = c.keep
		b.earlier = c.earlier
		b.report.Name = own.Name
		if err := b.writeJSON(t.Context(), manifestName(own.Name), own.Manifest); err != nil {
			t.Fatal(err)
		}

		p, err := b.planPruning(t.Context())
		if err == nil {
			stored.set(c.added, []byte{0})
			err = b.checkNoOtherManifest(t.Context(), p.all)
		}
		checkRefusal(t, name, err, c.refusal)
	}
}

// checkRefusal requires an error with some text, or none for "".
func checkRefusal(t *testing.T, name string, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		t.Errorf("%s: got %v, want %q", name, err, text)
	}
}

func TestLateManifestStopsPruningOfAFullTarget(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.files.onList = func(folder string) {
			if folder == logsDir {
				r.files.set(manifestName("99"), []byte("{}"))
			}
		}
		checkRefusal(r.t, "pruning", r.pruneFull(0), "appeared")
	})
}

func TestRemoveUnneeded(t *testing.T) {
	t.Parallel()
	content := func(folder, word string) string {
		return new(target).contentName(folder, storage.SumCID([]byte(strings.Repeat(word, 100))))
	}
	kept := []string{"snapshots/2.json", "snapshots/2-ab.snap", content(chunksDir, "a"), content(blobsDir, "a")}
	needed := inventoryOf(t, kept...)

	for _, dropsLogs := range []bool{false, true} {
		goes := map[string]bool{
			"snapshots/1.json":     true,
			"snapshots/1-ab.snap":  true,
			"snapshots/1.txt":      false,
			"snapshots/1.json.age": false,
			"snapshots/notes.json": false,
			"snapshots/old/1.json": false,

			agedSegment(1, 2, 2*testKeep).name():          true,
			agedSegment(1, 2, 2*testKeep).name() + ".bak": false,
			agedSegment(2, 2, 2*testKeep).name():          false,
			agedSegment(2, 3, testKeep).name():            false,
			agedSegment(10, 11, 2*testKeep).name():        dropsLogs,
			"log/old/1-2-0-0-0.seg":                       false,

			content(chunksDir, "b"): true,
			content(blobsDir, "b"):  true,
			content("other", "b"):   false,
			"chunks/000/notes":      false,
			"blobs/000/notes":       false,
			"blobs/000/abcd.age":    false,
		}
		names := slices.AppendSeq(slices.Clone(kept), maps.Keys(goes))
		b, stored := pruningRun(names...)

		p := pruningPlan{kept: catalog{agedBackup(1, 10, "1-a", 0)}, dropsLogs: dropsLogs}
		if err := b.removeUnneeded(t.Context(), p, needed); err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if gone := stored.state()[name] == nil; gone != goes[name] {
				t.Errorf("dropping logs: %t; %s is gone: %t", dropsLogs, name, gone)
			}
		}
	}
}

// faultyFiles reports errors after removals and syncs.
type faultyFiles struct {
	*memFiles

	removeErr, syncErr error
}

func (f faultyFiles) sync() error { return f.syncErr }

func (f faultyFiles) removeAll(ctx context.Context, folder string, unneeded func(string) (bool, error)) (int64, error) {
	removed, err := f.memFiles.removeAll(ctx, folder, unneeded)
	return removed, errors.Join(err, f.removeErr)
}

func TestFailedStepEndsPruning(t *testing.T) {
	t.Parallel()
	const snapshot = "snapshots/1-ab.snap"
	fault := errors.New("fault")
	needed := inventoryOf(t)
	for name, faulty := range map[string]faultyFiles{"removal": {removeErr: fault}, "sync": {syncErr: fault}} {
		b, stored := pruningRun("snapshots/1.json", snapshot)
		faulty.memFiles = stored
		b.files = faulty

		err := b.removeUnneeded(t.Context(), pruningPlan{}, needed)
		if !errors.Is(err, fault) || stored.state()[snapshot] == nil {
			t.Errorf("pruning has continued after a failed %s: %v", name, err)
		}
	}
}

func TestSparedBlobs(t *testing.T) {
	t.Parallel()
	b, _ := pruningRun()
	s := &shipper{target: b.target, turn: make(chan struct{}, 1)}
	needed := inventoryOf(t)
	ship := func(word string) {
		if err := s.spare([]storage.CID{storage.SumCID([]byte(word))}); err != nil {
			t.Fatal(err)
		}
	}

	ship("long before")
	ship("just before")
	if _, err := s.startSparing(t.Context(), needed); err != nil {
		t.Fatal(err)
	}
	ship("during")
	s.stopSparing()
	ship("after")

	for word, want := range map[string]bool{"long before": false, "just before": true, "during": true, "after": false} {
		if got, err := needed.has(s.blobName(storage.SumCID([]byte(word)))); got != want || err != nil {
			t.Errorf("%s: %t, %v", word, got, err)
		}
	}
}

func TestKeptAtFullTarget(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		index                  uint64
		unexpired, head, stays bool
	}{
		"expired":                 {index: 10},
		"unexpired":               {index: 10, unexpired: true, stays: true},
		"in manifest.json":        {index: 10, head: true, stays: true},
		"further than the newest": {index: 21, stays: true},
	} {
		old := agedBackup(1, c.index, "", time.Hour)
		p := pruningPlan{all: catalog{old, agedBackup(2, 20, "", 0), agedBackup(2, 30, "", 0)}}
		p.all[1].Default = true
		p.all[2].Missing = make([]storage.CID, 1)
		if c.unexpired {
			p.kept = catalog{old}
		}
		head := ""
		if c.head {
			head = old.Name
		}

		want := p.all
		if !c.stays {
			want = p.all[1:]
		}
		if kept := indexesOf(p.keptAtFullTarget(head)); !slices.Equal(kept, indexesOf(want)) {
			t.Errorf("%s: %v are kept", name, kept)
		}
	}
}

func TestFullTargetWithoutACompleteBackupIsKept(t *testing.T) {
	t.Parallel()
	incomplete := agedBackup(1, 20, "", 0).Manifest
	incomplete.Format = formatChunked
	incomplete.Snapshot = incomplete.Name + ".snap"
	incomplete.Missing = []storage.CID{storage.SumCID([]byte("lost"))}
	for name, manifest := range map[string]any{"incomplete": incomplete, "damaged": "rotten"} {
		b, _ := pruningRun("snapshots/1-ab.snap")
		b.work = t.TempDir()
		if err := b.writeJSON(t.Context(), manifestName(incomplete.Name), manifest); err != nil {
			t.Fatal(err)
		}
		if err := b.pruneWithoutNewBackup(t.Context()); err != nil || b.report.Pruned != 0 {
			t.Errorf("%s: %d files were pruned: %v", name, b.report.Pruned, err)
		}
	}
}

func TestMayDropLogs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*backup, *pruningPlan)
		want   bool
	}{
		"the last resort":      {func(*backup, *pruningPlan) {}, true},
		"another backup":       {func(_ *backup, p *pruningPlan) { p.all = make(catalog, 2) }, false},
		"no log":               {func(_ *backup, p *pruningPlan) { p.logs = nil }, false},
		"an unexpired segment": {func(_ *backup, p *pruningPlan) { p.logs["1-a"][0] = agedSegment(1, 2, testKeep) }, false},
		"a bucket":             {func(b *backup, _ *pruningPlan) { b.files = &bucket{} }, true},
		"versions are kept":    {func(b *backup, _ *pruningPlan) { b.files = &bucket{versionsKept: "locked"} }, false},
	} {
		b, _ := pruningRun()
		p := pruningPlan{all: make(catalog, 1), logs: logs{"1-a": {agedSegment(1, 2, 2*testKeep), agedSegment(2, 3, 2*testKeep)}}}
		c.change(b, &p)
		if got := b.mayDropLogs(p); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestMustDropLogs(t *testing.T) {
	t.Parallel()
	needed := inventoryOf(t, "blobs/needed")
	for name, c := range map[string]struct {
		age     time.Duration
		lacking int64
		want    bool
	}{
		"the next backup just fits": {2 * testKeep, 2, true},
		"it is too large":           {2 * testKeep, 3, false},
		"the log has not expired":   {testKeep, 2, false},
	} {
		f := agedSegment(1, 2, c.age)
		b, _ := pruningRun(f.name(), "blobs/needed", "blobs/unneeded", "chunks/unneeded")
		p := pruningPlan{all: make(catalog, 1), logs: logs{f.log: {f}}}
		if got, err := b.mustDropLogs(t.Context(), p, needed, c.lacking); got != c.want || err != nil {
			t.Errorf("%s: %t, %v", name, got, err)
		}
	}
}

func TestCheckHasAllFiles(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		cid := r.put("a", "content").Blobs[0]
		m := r.snapshot().Manifest
		for name, c := range map[string]struct {
			stored  []byte
			burned  []storage.CID
			refusal string
		}{
			"whole":     {stored: r.blobs[cid]},
			"truncated": {stored: r.blobs[cid][1:], refusal: "is missing"},
			"deleted":   {refusal: "is missing"},
			"burned":    {burned: []storage.CID{cid}},
		} {
			r.files.set(r.tg.blobName(cid), c.stored)
			m.Burned = c.burned
			b := &backup{target: r.tg}
			checkRefusal(r.t, name, b.checkHasAllFiles(r.t.Context(), m), c.refusal)
		}
	})
}
