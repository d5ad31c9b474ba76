package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/storage/durable"
)

const (
	testJournalBlocks = 8
	testJournalPath   = "/" + journalFile
)

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// logContent has the data of each entry of a log, by index.
type logContent map[uint64]string

func (c logContent) bounds() (first, last uint64) {
	if len(c) == 0 {
		return 0, 0
	}
	indexes := slices.Sorted(maps.Keys(c))
	return indexes[0], indexes[len(indexes)-1]
}

func (c logContent) with(logs []*raft.Log) logContent {
	c = maps.Clone(c)
	for _, l := range logs {
		c[l.Index] = string(l.Data)
	}
	return c
}

func (c logContent) without(first, last uint64) logContent {
	c = maps.Clone(c)
	maps.DeleteFunc(c, func(index uint64, _ string) bool { return index >= first && index <= last })
	return c
}

func contentOf(t *testing.T, log raft.LogStore) logContent {
	t.Helper()
	first, err := log.FirstIndex()
	mustSucceed(t, err)
	last, err := log.LastIndex()
	mustSucceed(t, err)

	c := logContent{}
	for i := first - min(first, 2); i <= last+2; i++ {
		var e raft.Log
		if err := log.GetLog(i, &e); !errors.Is(err, raft.ErrLogNotFound) {
			mustSucceed(t, err)
			c[e.Index] = string(e.Data)
		}
	}
	if from, to := c.bounds(); from != first || to != last {
		t.Fatalf("the log has entries %d to %d, and reports %d to %d", from, to, first, last)
	}
	return c
}

// mapDatabase is a database whose writes are atomic and durable. Each goes through `around`, which can fail it.
type mapDatabase struct {
	raftDisk

	entries logContent
	state   []byte
	around  func(write func()) error

	afterSet func() error // can report a failure although the state was stored; may be nil
}

func (d *mapDatabase) FirstIndex() (uint64, error) {
	first, _ := d.entries.bounds()
	return first, nil
}

func (d *mapDatabase) LastIndex() (uint64, error) {
	_, last := d.entries.bounds()
	return last, nil
}

func (d *mapDatabase) GetLog(index uint64, e *raft.Log) error {
	data, found := d.entries[index]
	if !found {
		return raft.ErrLogNotFound
	}
	*e = raft.Log{Index: index, Data: []byte(data)}
	return nil
}

func (d *mapDatabase) StoreLogs(logs []*raft.Log) error {
	return d.around(func() { d.entries = d.entries.with(logs) })
}

func (d *mapDatabase) DeleteRange(first, last uint64) error {
	return d.around(func() { d.entries = d.entries.without(first, last) })
}

func (d *mapDatabase) Set(_, value []byte) error {
	if err := d.around(func() { d.state = value }); err != nil {
		return err
	}
	return callIfSet(d.afterSet)
}

func (d *mapDatabase) Get([]byte) ([]byte, error) {
	if d.state == nil {
		return nil, errNotFound
	}
	return d.state, nil
}

// journalRig is a journal on a disk in memory.
type journalRig struct {
	t   *testing.T
	rng *rand.Rand
	mem *vfs.MemFS
	db  *mapDatabase
	log *journaledLog

	beforeWrite func() error // called before each write to the file or the database; may be nil
	syncs       int          // of the file
	commits     int          // of the database
}

func newJournalRig(t *testing.T, seed uint64) *journalRig {
	t.Helper()
	r := &journalRig{t: t, rng: rand.New(rand.NewPCG(seed, 0)), mem: vfs.NewCrashableMem(), db: &mapDatabase{entries: logContent{}}}
	mustSucceed(t, r.open())
	return r
}

func callIfSet(hook func() error) error {
	if hook == nil {
		return nil
	}
	return hook()
}

// open starts a new process on the rig's disk.
func (r *journalRig) open() (err error) {
	r.db.around = func(write func()) error {
		if err := callIfSet(r.beforeWrite); err != nil {
			return err
		}
		r.commits++
		write()
		return nil
	}
	fs := errorfs.Wrap(r.mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() != errorfs.OpIsWrite || op.Kind == errorfs.OpFileClose {
			return nil
		}
		if op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData {
			r.syncs++
		}
		return callIfSet(r.beforeWrite)
	}))
	if r.log, err = openJournal(fs, "/", r.db, new(writeGuard)); err != nil {
		return err
	}
	return r.log.damage
}

func (r *journalRig) start() error { return r.log.start(testJournalBlocks * blockBytes) }

// readImage returns nil if there is no file.
func readImage(t *testing.T, fs vfs.FS) []byte {
	t.Helper()
	f, err := fs.Open(testJournalPath)
	if err != nil {
		return nil
	}
	b, err := io.ReadAll(f)
	mustSucceed(t, err, f.Close())
	return b
}

// afterPowerCut returns a rig, not yet opened, in which each sector that was not synced has reached the disk by the given chance.
func (r *journalRig) afterPowerCut(percent int) *journalRig {
	mem := r.mem.CrashClone(vfs.CrashCloneCfg{})
	synced, written := readImage(r.t, mem), readImage(r.t, r.mem)
	if len(synced) == len(written) && synced != nil {
		for at := 0; at < len(synced); at += sectorBytes {
			if r.rng.IntN(100) < percent {
				copy(synced[at:at+sectorBytes], written[at:])
			}
		}
		mustSucceed(r.t, durable.WriteFile(mem, testJournalPath, synced))
	} else {
		mem = r.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: r.rng})
	}
	return &journalRig{t: r.t, rng: r.rng, mem: mem, db: &mapDatabase{entries: r.db.entries, state: r.db.state}}
}

func (r *journalRig) entries(first uint64, sizes ...int) (logs []*raft.Log) {
	for i, size := range sizes {
		data := fmt.Appendf(nil, "%08x", r.rng.Uint32())
		logs = append(logs, &raft.Log{Index: first + uint64(i), Data: bytes.Repeat(data, size/len(data))})
	}
	return logs
}

// journalModel runs random operations, and cuts the power before each of their writes.
type journalModel struct {
	*journalRig

	acknowledged logContent
	doubtful     []logContent  // what operations that are in progress or have failed may have left
	crashes      []*journalRig // during the current operation
	cuts         int
}

// nextOperation returns an operation like Raft's, and the log's content after it.
func (m *journalModel) nextOperation() (run func() error, after logContent) {
	first, last := m.acknowledged.bounds()
	store := func(index uint64) (func() error, logContent) {
		sizes := []int{8, 400, 3900, 9000, 9000, testJournalBlocks * blockBytes}
		logs := m.entries(index, sizes[m.rng.IntN(len(sizes))], 16)[:1+m.rng.IntN(2)]
		return func() error { return m.log.StoreLogs(logs) }, m.acknowledged.with(logs)
	}
	remove := func(from, to uint64) (func() error, logContent) {
		return func() error { return m.log.DeleteRange(from, to) }, m.acknowledged.without(from, to)
	}

	some := first + m.rng.Uint64N(last-first+1)
	switch m.rng.IntN(20) {
	case 0:
		return m.log.stop, m.acknowledged
	case 1, 2, 3, 4:
		return m.start, m.acknowledged
	case 5:
		return remove(some, last)
	case 6, 7:
		return remove(first, some)
	case 8:
		return store(last + 5) // after a snapshot
	case 9:
		return store(max(last, 1))
	}
	return store(last + 1)
}

// reopen checks a log after a crash, and returns its content.
func (m *journalModel) reopen(r *journalRig) logContent {
	m.t.Helper()
	r.beforeWrite, r.db.afterSet = nil, nil
	if err := r.open(); err != nil {
		m.t.Fatalf("the log does not open after a crash: %v", err)
	}

	got := contentOf(m.t, r.log)
	isGot := func(c logContent) bool { return maps.Equal(c, got) }
	if !isGot(m.acknowledged) && !slices.ContainsFunc(m.doubtful, isGot) {
		m.t.Fatalf("after a crash, the log differs from what was acknowledged: it has %v, want %v",
			slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(m.acknowledged)))
	}
	return got
}

func (m *journalModel) cutPower() {
	m.crashes = append(m.crashes, m.afterPowerCut([]int{0, 50, 90, 100}[m.rng.IntN(4)]))
}

func (m *journalModel) step() {
	m.t.Helper()
	run, after := m.nextOperation()
	m.doubtful = append(m.doubtful, after)
	m.crashes = nil
	m.beforeWrite = func() error {
		m.cutPower()
		if m.rng.IntN(20) == 0 {
			return syscall.ENOSPC
		}
		return nil
	}
	m.db.afterSet = func() error {
		m.cutPower()
		if m.rng.IntN(10) == 0 {
			return syscall.ENOSPC
		}
		return nil
	}

	err := run()
	for _, crashed := range m.crashes {
		m.reopen(crashed)
	}
	m.cuts += len(m.crashes)
	if len(m.crashes) > 0 && m.rng.IntN(8) == 0 {
		m.continueWith(m.crashes[m.rng.IntN(len(m.crashes))])
		return
	}

	if err == nil && !maps.Equal(m.acknowledged, after) {
		m.acknowledged, m.doubtful = after, m.ghostsAfter(after)
	}
	if got := contentOf(m.t, m.log); !maps.Equal(got, m.acknowledged) {
		m.t.Fatalf("the log has %v, want %v", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(m.acknowledged)))
	}
	m.reopen(m.afterPowerCut(m.rng.IntN(101)))
	if m.rng.IntN(8) == 0 { // the process is killed, and the page cache stays
		m.continueWith(m.journalRig)
	}
}

// ghostsAfter returns what a crash may leave although `after` is acknowledged. A failed append can still reach the disk
// unless a later change has concerned the end of the log.
func (m *journalModel) ghostsAfter(after logContent) (ghosts []logContent) {
	oldFirst, oldLast := m.acknowledged.bounds()
	first, last := after.bounds()
	if last != oldLast || first == oldFirst {
		return nil
	}
	for _, c := range m.doubtful {
		ghosts = append(ghosts, c.without(0, first-1))
	}
	return ghosts
}

func (m *journalModel) continueWith(r *journalRig) {
	m.t.Helper()
	m.acknowledged = m.reopen(r)
	m.journalRig, m.doubtful = r, nil
}

// TestJournalModel compares the log with a map, through power cuts with torn sectors, full disks and killed processes.
func TestJournalModel(t *testing.T) {
	t.Parallel()
	cuts := 0
	for seed := range uint64(8) {
		m := &journalModel{journalRig: newJournalRig(t, seed), acknowledged: logContent{}}
		for range 200 {
			m.step()
		}
		cuts += m.cuts
	}
	t.Logf("%d power cuts", cuts)
}

// TestJournalAppendTakesOneSync also checks that compaction does not cause a checkpoint, which would need space.
func TestJournalAppendTakesOneSync(t *testing.T) {
	t.Parallel()
	r := newJournalRig(t, 1)
	mustSucceed(t, r.log.StoreLogs(r.entries(1, 8)), r.start(), r.log.StoreLogs(r.entries(2, 8)), r.log.DeleteRange(1, 1))
	if len(r.db.entries) != 0 {
		t.Errorf("the database has %d entries", len(r.db.entries))
	}

	r.syncs, r.commits = 0, 0
	for i := range uint64(testJournalBlocks - 1) {
		mustSucceed(t, r.log.StoreLogs(r.entries(3+i, 400)))
	}
	if r.syncs != testJournalBlocks-1 || r.commits != 0 {
		t.Errorf("%d syncs and %d commits for %d appends", r.syncs, r.commits, testJournalBlocks-1)
	}
}

// TestTornRecordsDoNotMix interrupts two appends of the same size in the same place, so that each supplies the sectors that
// the other lacks.
func TestTornRecordsDoNotMix(t *testing.T) {
	t.Parallel()
	first := appendRecord(nil, 1, 0, encodePayload(nil, []*raft.Log{{Index: 1, Data: bytes.Repeat([]byte("a"), 3000)}}))
	second := appendRecord(nil, 1, 0, encodePayload(nil, []*raft.Log{{Index: 1, Data: bytes.Repeat([]byte("b"), 3000)}}))
	copy(first, second[:sectorBytes])
	if records, err := journalImage(first).readRecords(1); len(records.entries) > 0 || err != nil {
		t.Errorf("two torn records make %d entries, %v", len(records.entries), err)
	}
}

// TestJournalDamageIsNoticed changes each sector in several ways. No entry may be lost silently, not even the last.
func TestJournalDamageIsNoticed(t *testing.T) {
	t.Parallel()
	r := newJournalRig(t, 1)
	mustSucceed(t, r.start())
	unused := readImage(t, r.mem)
	mustSucceed(t, r.log.StoreLogs(r.entries(1, 8)), r.log.StoreLogs(r.entries(2, 9000, 8)), r.log.StoreLogs(r.entries(4, 400)))
	want, intact := contentOf(t, r.log), readImage(t, r.mem)

	check := func(what string, change func(image []byte, db *mapDatabase) []byte) (refused bool) {
		t.Helper()
		damaged := r.afterPowerCut(0)
		mustSucceed(t, damaged.open(), damaged.log.file.Close(), damaged.mem.Remove(testJournalPath))
		if image := change(slices.Clone(intact), damaged.db); image != nil {
			mustSucceed(t, durable.WriteFile(damaged.mem, testJournalPath, image))
		}

		err := damaged.open()
		if err == nil && !maps.Equal(contentOf(t, damaged.log), want) {
			t.Errorf("%s: entries are lost silently", what)
		}
		if err != nil && storage.KindOf(err) != storage.KindCorrupt {
			t.Errorf("%s: %v", what, err)
		}
		return err != nil
	}

	refusals := 0
	for at := 0; at < len(intact); at += sectorBytes {
		for _, offset := range []int{0, 4, 12, 23, 27, 40, sectorBytes - 1} {
			if check(fmt.Sprintf("a bit of byte %d", at+offset), func(b []byte, _ *mapDatabase) []byte { b[at+offset] ^= 4; return b }) {
				refusals++
			}
		}
		check(fmt.Sprintf("zeros at %d", at), func(b []byte, _ *mapDatabase) []byte { clear(b[at : at+sectorBytes]); return b })
		check(fmt.Sprintf("a block of zeros at %d", at), func(b []byte, _ *mapDatabase) []byte { clear(b[at:min(at+blockBytes, len(b))]); return b })
		check(fmt.Sprintf("a misplaced sector at %d", at), func(b []byte, _ *mapDatabase) []byte { copy(b[at:], b[len(b)-sectorBytes:]); return b })
		check(fmt.Sprintf("cut off at %d", at), func(b []byte, _ *mapDatabase) []byte { return b[:at] })
	}
	if sectorsWithEntries := 1 + 19 + 1; refusals != 7*sectorsWithEntries {
		t.Errorf("%d flipped bits keep the log from opening, but only those in %d sectors matter", refusals, sectorsWithEntries)
	}

	check("no file", func([]byte, *mapDatabase) []byte { return nil })
	check("a lost write", func(b []byte, _ *mapDatabase) []byte { copy(b, unused[:blockBytes]); return b })
	check("the file of an earlier start", func([]byte, *mapDatabase) []byte {
		earlier := newJournalRig(t, 2)
		mustSucceed(t, earlier.start())
		return readImage(t, earlier.mem)
	})
	check("an earlier database", func(b []byte, db *mapDatabase) []byte {
		mustSucceed(t, (&journaledLog{stable: checkedStable{db}, guard: new(writeGuard)}).storeState(journalState{r.log.state.salt - 1, testJournalBlocks}))
		return b
	})
	check("no salt", func(b []byte, db *mapDatabase) []byte { db.state = nil; return b })
	check("an empty salt", func(b []byte, db *mapDatabase) []byte { db.state = []byte{}; return b })
	check("a bit of the salt", func(b []byte, db *mapDatabase) []byte {
		db.state = slices.Clone(db.state)
		db.state[3] ^= 1
		return b
	})
}

// TestDatabaseOfACleanStopBesideALaterJournal puts an earlier database back. The journal must not pass as a leftover.
func TestDatabaseOfACleanStopBesideALaterJournal(t *testing.T) {
	t.Parallel()
	r := newJournalRig(t, 1)
	mustSucceed(t, r.start(), r.log.StoreLogs(r.entries(1, 8)), r.log.stop())
	earlier := *r.db
	mustSucceed(t, r.start(), r.log.StoreLogs(r.entries(2, 8)))

	r = r.afterPowerCut(0)
	r.db = &earlier
	if err := r.open(); !errors.Is(err, errForeignJournal) {
		t.Errorf("the log opens without the journal's entry: %v", err)
	}
}

func TestJournalStopsBeforeTheDiskIsFull(t *testing.T) {
	t.Parallel()
	r := newJournalRig(t, 1)
	mustSucceed(t, r.start(), r.log.StoreLogs(r.entries(1, 8)))
	r.mem.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: testJournalBlocks * blockBytes})
	mustSucceed(t, r.log.StoreLogs(r.entries(2, 8)))
	if image := readImage(t, r.mem); image != nil || len(r.db.entries) != 2 {
		t.Errorf("the database has %d entries, and the journal %d bytes", len(r.db.entries), len(image))
	}
}

// TestJournalOnFullDisk restarts while a quota leaves the database no space for a checkpoint.
func TestJournalOnFullDisk(t *testing.T) {
	t.Parallel()
	r := newJournalRig(t, 1)
	mustSucceed(t, r.start(), r.log.StoreLogs(r.entries(1, 400)))

	r = r.afterPowerCut(0)
	mustSucceed(t, r.open())
	around := r.db.around
	r.db.around = func(func()) error { return syscall.ENOSPC }
	if err := r.log.stopUnlessDiskFull(); err != nil {
		t.Fatalf("a full disk keeps the log from opening: %v", err)
	}
	for i := range uint64(testJournalBlocks - 1) {
		mustSucceed(t, r.log.StoreLogs(r.entries(2+i, 400)))
	}
	next := r.entries(testJournalBlocks+1, 400)
	if err := r.log.StoreLogs(next); !isDiskFull(err) {
		t.Errorf("append to a full journal: %v", err)
	}

	r.db.around = around
	mustSucceed(t, r.log.StoreLogs(next))
	if got := contentOf(t, r.log); len(got) != testJournalBlocks+1 {
		t.Errorf("%d entries", len(got))
	}
}

// TestDeletingCoveredEntriesNeedsNoSpace installs a snapshot on a full disk. The old entries must not return after newer ones.
func TestDeletingCoveredEntriesNeedsNoSpace(t *testing.T) {
	t.Parallel()
	r := newJournalRig(t, 1)
	mustSucceed(t, r.log.StoreLogs(r.entries(1, 8)), r.start(), r.log.StoreLogs(r.entries(2, 8, 8)))

	r.commits = 0
	r.log.covered.Store(3)
	mustSucceed(t, r.log.DeleteRange(1, 3))
	if got := contentOf(t, r.log); len(got) > 0 || len(r.db.entries) > 0 || r.commits != 1 {
		t.Errorf("%d entries are left after %d commits", len(got), r.commits)
	}

	mustSucceed(t, r.log.StoreLogs(r.entries(4, 8)))
	r = r.afterPowerCut(0)
	mustSucceed(t, r.open())
	if got := contentOf(t, r.log); len(got) != 1 {
		t.Errorf("deleted entries have returned: %v", slices.Sorted(maps.Keys(got)))
	}
}

// TestRecoveryOfADamagedJournalIsOneStep cuts the power before each write. The node must not start without the recovery's entries.
func TestRecoveryOfADamagedJournalIsOneStep(t *testing.T) {
	t.Parallel()
	r := newJournalRig(t, 1)
	mustSucceed(t, r.start(), r.log.StoreLogs(r.entries(1, 8)), r.log.StoreLogs(r.entries(2, 8)))
	mustSucceed(t, durable.WriteFile(r.mem, testJournalPath, readImage(t, r.mem)[:blockBytes]))
	if err := r.open(); storage.KindOf(err) != storage.KindCorrupt {
		t.Fatalf("a journal that is cut off: %v", err)
	}

	check := func() error {
		crashed := r.afterPowerCut(0)
		if crashed.open() == nil && len(contentOf(t, crashed.log)) != 3 {
			t.Error("the node starts with a shorter log")
		}
		return nil
	}
	r.beforeWrite = check
	mustSucceed(t, r.log.storeForRecovery(r.entries(2, 8, 8)), check(), r.afterPowerCut(0).open())
}

// writtenFS forgets what a file had when it was opened, like a page cache whose pages are clean after a failed sync.
type writtenFS struct {
	vfs.FS

	disk []byte // what later writes have stored
}

type writtenFile struct {
	vfs.File

	disk []byte
}

func (fs writtenFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.OpenReadWrite(name, c)
	return writtenFile{f, fs.disk}, err
}

func (f writtenFile) WriteAt(p []byte, offset int64) (int, error) {
	copy(f.disk[offset:], p)
	return f.File.WriteAt(p, offset)
}

// TestRecordOfAFailedSyncIsWrittenAgain restarts the process while only the page cache has the last record.
func TestRecordOfAFailedSyncIsWrittenAgain(t *testing.T) {
	t.Parallel()
	r := newJournalRig(t, 1)
	mustSucceed(t, r.start(), r.log.StoreLogs(r.entries(1, 8)))
	disk := readImage(t, r.mem)
	mustSucceed(t, r.log.StoreLogs(r.entries(2, 9000)))

	_, err := openJournal(writtenFS{r.mem, disk}, "/", r.db, new(writeGuard))
	mustSucceed(t, err)
	if records, err := journalImage(disk).readRecords(r.log.state.salt); len(records.entries) != 2 || err != nil {
		t.Errorf("the log has 2 entries, and the disk %d: %v", len(records.entries), err)
	}
}

// TestReadingDoesNotChangeTheJournal reuses a variable for an entry of the journal and one of bbolt.
func TestReadingDoesNotChangeTheJournal(t *testing.T) {
	t.Parallel()
	l, err := OpenOfflineLog(writeKilledLog(t, LogBolt).Dir, slog.New(slog.DiscardHandler))
	mustSucceed(t, err)
	var e, again raft.Log
	mustSucceed(t, l.log.disk.GetLog(3, &e), l.log.disk.GetLog(2, &e), l.log.disk.GetLog(3, &again), l.Close())
	if string(again.Data) != "3" {
		t.Errorf("entry 3 has become %q", again.Data)
	}
}

// TestJournalWaitsForSpace checks that the journal does not take the minimum free space.
func TestJournalWaitsForSpace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTestOn(t, LogPebble)
		defer tt.stopAll()
		node := tt.nodes[0]
		tt.archives = true
		tt.volume.Store(&LogSpace{Total: 1 << 30})
		tt.restart(node)
		if node.raft.log.journal.inUse.Load() {
			t.Error("the journal was created without spare space")
		}

		tt.volume.Store(nil)
		node.raft.startJournalIfSpace()
		if !node.raft.log.journal.inUse.Load() {
			t.Error("there is space, but no journal")
		}
	})
}

// TestJournalIsCreatedBesideAppends appends and purges while the file is being written.
func TestJournalIsCreatedBesideAppends(t *testing.T) {
	t.Parallel()
	r := newJournalRig(t, 1)
	r.beforeWrite = func() error {
		if readImage(t, r.mem) != nil {
			r.beforeWrite = nil
			mustSucceed(t, r.log.StoreLogs(r.entries(1, 8)), r.log.stop())
		}
		return nil
	}
	mustSucceed(t, r.start(), r.log.StoreLogs(r.entries(2, 8)))

	r = r.afterPowerCut(0)
	if err := r.open(); err != nil || len(contentOf(t, r.log)) != 2 {
		t.Errorf("an entry is lost: %v", err)
	}
}

// TestJournalWithoutSpace fails to create the file. The log then works without it, and waits before it tries again.
func TestJournalWithoutSpace(t *testing.T) {
	t.Parallel()
	r := newJournalRig(t, 1)
	writes := 0
	r.beforeWrite = func() error {
		writes++
		if writes == 5 {
			return syscall.EDQUOT
		}
		return nil
	}
	if err := r.start(); !isDiskFull(err) {
		t.Fatalf("start returns %v", err)
	}

	mustSucceed(t, r.start(), r.log.StoreLogs(r.entries(1, 8)))
	if image := readImage(t, r.mem); image != nil || len(r.db.entries) != 1 {
		t.Errorf("a file of %d bytes, and %d entries in the database", len(image), len(r.db.entries))
	}
}

// TestPurgeAndCloseRemoveTheJournal looks for a purged command in the files of a running node.
func TestPurgeAndCloseRemoveTheJournal(t *testing.T) {
	t.Parallel()
	rt := newRaftTest(t, 1)
	rt.bootstrap()
	node := rt.nodes[0]
	hasSecret := func(name string) bool {
		b, _ := os.ReadFile(filepath.Join(node.dir, name)) // a missing file has none
		return bytes.Contains(b, []byte("retired secret"))
	}
	node.raft.startJournalIfSpace()
	through := rt.apply("retired secret")
	rt.apply("later")
	if !hasSecret(journalFile) {
		t.Fatal("the journal is not in use")
	}

	const damaged = journalFile + damagedInfix + "1"
	mustSucceed(t, os.WriteFile(filepath.Join(node.dir, damaged), []byte("retired secret"), 0o600))
	mustSucceed(t, node.raft.Purge(t.Context(), through))
	if hasSecret(journalFile) || hasSecret(raftFile) || hasSecret(damaged) {
		t.Error("the log's files still have the purged command")
	}

	node.raft.startJournalIfSpace()
	rt.apply("retired secret")
	rt.stop(node)
	if hasSecret(journalFile) || !hasSecret(raftFile) {
		t.Error("after a clean stop, the database lacks an entry")
	}
	rt.start(node)
}
