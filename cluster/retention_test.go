package cluster

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// fixedRetention is a Retention whose answers the test sets.
type fixedRetention struct {
	noArchive bool
	durable   uint64
	readers   []LogReader
	space     LogSpace
	err       error
}

func (r fixedRetention) MayArchive() bool         { return !r.noArchive }
func (r fixedRetention) SyncFSM() (uint64, error) { return r.durable, r.err }
func (r fixedRetention) Readers() []LogReader     { return r.readers }
func (r fixedRetention) Space() (LogSpace, error) { return r.space, r.err }

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newNumberedLog returns a log in memory with the entries 1 to 12. Entry 4 makes "archived" the only member.
func newNumberedLog(t *testing.T) *Log {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	l, err := OpenLog(LogOptions{FS: vfs.NewMem(), Dir: "raft", Kind: LogPebble, MemTableBytes: 1 << 18, Logger: logger})
	requireNoError(t, err)
	t.Cleanup(func() { requireNoError(t, l.Close()) })

	for i := uint64(1); i <= 12; i++ {
		e := numberedEntry(i)
		if i == 4 {
			e.Type = raft.LogConfiguration
			e.Data = raft.EncodeConfiguration(configurationOf("archived"))
		}
		requireNoError(t, l.disk.StoreLog(e))
	}
	return l
}

// addSnapshot stores a snapshot of one byte, in which "snapshot" has been the only member since the index membersAt.
func addSnapshot(t *testing.T, l *Log, index, membersAt uint64) {
	t.Helper()
	sink, err := l.snapshots.Create(raft.SnapshotVersionMax, index, 1, configurationOf("snapshot"), membersAt, noTransport{})
	requireNoError(t, err)
	_, err = sink.Write([]byte{1})
	requireNoError(t, errors.Join(err, sink.Close()))
}

func TestStartingPoint(t *testing.T) {
	t.Parallel()
	const archived = 8
	for name, c := range map[string]struct {
		snapshot, membersAt, fsm uint64
		want                     storage.NodeID // the member at the archive's end; empty: Raft starts at the snapshot
	}{
		"the archive has newer members":   {3, 3, archived, "archived"},
		"the snapshot has newer members":  {7, 5, archived, "snapshot"},
		"both have the same entry":        {7, 4, archived, "snapshot"},
		"the snapshot covers the archive": {archived, 5, archived, ""},
		"the FSM lacks an archived entry": {3, 3, archived - 1, ""},
	} {
		l := newNumberedLog(t)
		archiveUpTo(t, l, archived, 2)
		addSnapshot(t, l, c.snapshot, c.membersAt)

		start, err := l.startingPoint(c.fsm)
		requireNoError(t, err)
		if (start == nil) != (c.want == "") {
			t.Errorf("%s: Raft starts at %+v", name, start)
		}
		if start == nil {
			continue
		}

		hasMembers := slices.Equal(toServers(start.Configuration), []Server{{c.want, true}})
		if !hasMembers || start.Index != archived || start.ConfigurationIndex != max(c.membersAt, 4) {
			t.Errorf("%s: Raft starts at %+v, want the member %q", name, start, c.want)
		}
	}
}

// TestTruncation has a snapshot at 9, and segments of two entries up to 10. In the base case, a reader has applied 3.
func TestTruncation(t *testing.T) {
	t.Parallel()
	const absent = absentAfterChecks * snapshotInterval
	var r fixedRetention
	var c *compactor
	for name, row := range map[string]struct {
		change func()
		oldest uint64
	}{
		"the base case":                 {func() {}, 3},
		"the reader's last entry stays": {func() { r.readers[0].Applied = 2 }, 1},
		"the reader is up to date":      {func() { r.readers[0].Applied = 12 }, 9},
		"the reader is almost absent":   {func() { r.readers[0].Silent = absent - 1 }, 3},
		"the reader is absent":          {func() { r.readers[0].Silent = absent }, 9},
		"no readers":                    {func() { r.readers = nil }, 9},
		"no archive":                    {func() { r.noArchive = true }, 9},
		"trailing entries":              {func() { c.trailing = 8 }, 1},
		"more of them than there are":   {func() { c.trailing = 100 }, 1},
		"a full volume":                 {func() { r.space.Spare = -1 << 20 }, 9},
		"an unknown volume":             {func() { r = fixedRetention{readers: r.readers, err: errors.New("no size")} }, 3},
		"one segment fits":              {func() { c.r.opts.Tuning.RetainedBytes = c.r.log.archive.all()[3].size }, 7},
		"damage before the snapshot":    {func() { c.r.log.archive.damaged.Store(5) }, 7},
		"damage after the snapshot":     {func() { c.r.log.archive.damaged.Store(10) }, 9},
	} {
		l := newNumberedLog(t)
		archiveUpTo(t, l, 10, 2)
		addSnapshot(t, l, 9, 4)
		r = fixedRetention{readers: []LogReader{{Applied: 3}}, space: LogSpace{Total: 1 << 30, Spare: 1 << 20}}
		c = newCompactor(&Raft{log: l, opts: Options{Retention: &r, Logger: slog.New(slog.DiscardHandler)}})
		c.trailing = 0
		row.change()

		requireNoError(t, c.truncateLog())
		if got := l.oldestIndex(); got != row.oldest {
			t.Errorf("%s: the log begins at %d, want %d", name, got, row.oldest)
		}
		for i := row.oldest; i <= 12; i++ {
			if err := l.entries.GetLog(i, new(raft.Log)); err != nil {
				t.Errorf("%s: entry %d: %v", name, i, err)
			}
		}
	}
}

func TestLastArchivable(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ committed, durable, last, stay, want uint64 }{
		"the base case":    {8, 8, 10, 2, 8},
		"not committed":    {7, 8, 10, 2, 7},
		"not durable":      {8, 7, 10, 2, 7},
		"among the newest": {8, 8, 10, 3, 7},
		"a short log":      {8, 8, 10, 11, 0},
	} {
		if got := lastArchivable(c.committed, c.durable, c.last, c.stay); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

// TestOnlySafeEntriesAreArchived lifts one obstacle after another, on a leader whose last entry is not committed.
func TestOnlySafeEntriesAreArchived(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTestOn(t, LogPebble)
		defer tt.stopAll()
		leader := tt.leader(nil)
		tt.apply(leader, 5, "committed")
		r := leader.raft
		committed := r.CommitIndex()

		tt.net.set(string(leader.id), true)
		if _, err := r.Apply(t.Context(), []byte("never committed")); err == nil || r.raft.LastIndex() != committed+1 {
			t.Fatalf("the isolated leader has no tail: %v", err)
		}
		_, err := r.CommittedEntry(committed)
		requireNoError(t, err)
		if _, err := r.CommittedEntry(committed + 1); storage.KindOf(err) != storage.KindUnavailable {
			t.Errorf("reading the uncommitted entry: %v", err)
		}

		for _, step := range []struct {
			name       string
			retention  fixedRetention
			stay, want uint64
		}{
			{"no archive", fixedRetention{durable: 99, noArchive: true}, 0, 0},
			{"the sync fails", fixedRetention{durable: 99, err: errors.New("no sync")}, 0, 0},
			{"not durable", fixedRetention{durable: 2}, 0, 2},
			{"among the newest", fixedRetention{durable: 99}, 2, committed - 1},
			{"not committed", fixedRetention{durable: 99}, 0, committed},
		} {
			view := &Raft{raft: r.raft, log: r.log, opts: Options{Retention: step.retention}}
			c := compactor{r: view, threshold: 1, trailingMax: step.stay}
			err := r.compactor.inTurn(t.Context(), "test", c.archiveLog)
			if got := r.log.archive.lastIndex(); got != step.want || !errors.Is(err, step.retention.err) {
				t.Errorf("%s: archived up to %d, want %d: %v", step.name, got, step.want, err)
			}
		}

		requireNoError(t, r.Purge(t.Context(), 3))
		if oldest := r.log.oldestIndex(); oldest != 4 {
			t.Errorf("after a purge up to 3, the log begins at %d", oldest)
		}
	})
}

// unwritableStable is a stable store on a full disk.
type unwritableStable struct{ raft.StableStore }

func (unwritableStable) Set(_, _ []byte) error { return errors.New("no room") }

func TestEntriesLeaveTheDatabaseLast(t *testing.T) {
	t.Parallel()
	var l *Log
	var through uint64
	blockDirectory := func() {
		f, err := l.archive.fs.Create(l.archive.dir, vfs.WriteCategoryUnspecified)
		requireNoError(t, err)
		requireNoError(t, f.Close())
	}
	for name, c := range map[string]struct {
		change func()
		first  uint64
	}{
		"the base case":             {func() {}, 4},
		"the segment is not full":   {func() { through-- }, 1},
		"an entry is damaged":       {func() { l.checkCommand = func([]byte) error { return errEntryChecksum } }, 1},
		"the segment is not stored": {blockDirectory, 1},
		"the end is not stored":     {func() { l.stable = unwritableStable{l.stable} }, 1},
	} {
		l = newNumberedLog(t)
		through = 3
		c.change()

		_, err := l.archiveSegment(through, 3)
		if first, _ := l.disk.FirstIndex(); first != c.first || l.archive.lastIndex() != first-1 {
			t.Errorf("%s: the database begins at %d, and the archive ends at %d: %v", name, first, l.archive.lastIndex(), err)
		}
	}
}

func TestOlderSnapshotGoesOnlyIfTheNewestIsUsable(t *testing.T) {
	t.Parallel()
	var l *Log
	placeholder := func() { requireNoError(t, l.writeInitialSnapshot([]storage.NodeID{"a"}, 9, 1, Placeholder{})) }
	for name, c := range map[string]struct {
		addNewest func()
		want      []uint64
	}{
		"intact":        {func() { addSnapshot(t, l, 9, 4) }, []uint64{9}},
		"a placeholder": {placeholder, []uint64{9, 5}},
		"none":          {func() {}, []uint64{5}},
	} {
		l = newNumberedLog(t)
		addSnapshot(t, l, 5, 4)
		c.addNewest()

		refusal := l.snapshots.removeOlder()
		list, err := l.snapshots.List()
		requireNoError(t, err)
		if !slices.EqualFunc(list, c.want, func(s *raft.SnapshotMeta, index uint64) bool { return s.Index == index }) {
			t.Errorf("%s: %d snapshots remain, want those at %v: %v", name, len(list), c.want, refusal)
		}
	}
}
