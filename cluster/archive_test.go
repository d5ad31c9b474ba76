package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"
)

const (
	archiveThreshold = 20
	compactionDone   = 2*snapshotInterval + time.Second
)

// tailRetention is the Retention of one node of a tailTest.
type tailRetention struct {
	tt      *tailTest
	own     *listFSM
	readers []*listFSM
}

func (tt *tailTest) retentionOf(node *tailNode) Retention {
	if !tt.archives {
		return nil
	}
	r := tailRetention{tt: tt, own: node.fsm}
	for _, other := range tt.nodes {
		r.readers = append(r.readers, other.fsm)
	}
	return r
}

func (tailRetention) MayArchive() bool { return true }

func (r tailRetention) SyncFSM() (uint64, error) {
	_, index, _ := r.own.state()
	return index, nil
}

func (r tailRetention) Readers() (readers []LogReader) {
	for _, fsm := range r.readers {
		_, index, _ := fsm.state()
		readers = append(readers, LogReader{Applied: index})
	}
	return readers
}

func (r tailRetention) Space() (LogSpace, error) {
	if volume := r.tt.volume.Load(); volume != nil {
		return *volume, nil
	}
	return LogSpace{Total: 1 << 40, Spare: 1 << 39}, nil
}

// startArchiving gives all nodes a snapshot that small entries never pay for.
func (tt *tailTest) startArchiving() {
	tt.t.Helper()
	tt.archives, tt.threshold = true, archiveThreshold
	tt.restartAll()
	tt.fill(2 << 20)
	tt.apply(tt.leader(nil), 2*tailTrailing, "early")
	tt.checkAgreement()
	tt.compactAll(true)
}

func (tt *tailTest) restartAll() {
	tt.t.Helper()
	for _, node := range tt.nodes {
		tt.restart(node)
	}
}

// compactAll does now what the nodes would do within minutes, if asked also with a snapshot.
func (tt *tailTest) compactAll(snapshot bool) {
	tt.t.Helper()
	for _, node := range tt.nodes {
		c := node.raft.compactor
		err := c.inTurn(tt.t.Context(), "test", c.compact)
		if snapshot {
			time.Sleep(time.Millisecond) // snapshots of the same index are named by their time
			err = errors.Join(err, node.raft.Snapshot(tt.t.Context()))
		}
		if err != nil {
			tt.t.Fatal(err)
		}
	}
}

func (tt *tailTest) snapshotIndexOf(node *tailNode) uint64 {
	tt.t.Helper()
	snapshot, err := node.raft.log.newestSnapshot()
	if err != nil {
		tt.t.Fatal(err)
	}
	return snapshot.index
}

func (tt *tailTest) overwrite(fs vfs.FS, path string) {
	tt.t.Helper()
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = f.WriteAt(bytes.Repeat([]byte("?"), 100), 200)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		tt.t.Fatal(err)
	}
}

// TestLongLogNeedsNoSnapshot writes many times the threshold. A start reads none of the archive, but knows the members
// from it. A node without its FSM replays it, and damage is replaced by a snapshot.
func TestLongLogNeedsNoSnapshot(t *testing.T) {
	t.Parallel()
	onBothLogs(t, func(t *testing.T, tt *tailTest) {
		t.Helper()
		tt.startArchiving()
		node, rebuilt, leader := tt.nodes[0], tt.nodes[1], tt.leader(nil)
		first := tt.snapshotIndexOf(node)
		if err := leader.raft.AddNonvoter(t.Context(), nodeID(9)); err != nil {
			t.Fatal(err)
		}
		tt.apply(leader, (snapshotDelayMax+2)*archiveThreshold, "small")
		time.Sleep(compactionDone)
		if at, entries := tt.snapshotIndexOf(node), node.raft.LogEntryCount(); at != first || entries > archiveThreshold+tailTrailing {
			t.Fatalf("snapshots at %d and %d, and %d entries in the database", first, at, entries)
		}
		damage := func(a *archive) {
			for _, s := range a.all() {
				tt.overwrite(a.fs, a.path(s))
			}
		}
		damage(node.raft.log.archive)
		tt.stop(rebuilt)
		rebuilt.fsm = newListFSM()
		tt.start(rebuilt)
		if tt.restart(node); len(node.raft.Servers()) != 4 {
			t.Errorf("members after the restart: %v", node.raft.Servers())
		}
		tt.checkAgreement()
		damage(rebuilt.raft.log.archive)
		if _, err := rebuilt.raft.log.startingPoint(0); !errors.Is(err, errEntryChecksum) {
			t.Errorf("a rebuild from the damaged archive: %v", err)
		}
		if err := node.raft.VerifyHistory(t.Context()); !errors.Is(err, errEntryChecksum) {
			t.Errorf("the check of the damaged archive: %v", err)
		}
		time.Sleep(time.Second)
		if err := node.raft.VerifyHistory(t.Context()); err != nil || tt.snapshotIndexOf(node) == first || rebuilt.raft.SnapshotsReceived() != 0 {
			t.Errorf("a second later: %v, %d snapshots sent", err, rebuilt.raft.SnapshotsReceived())
		}
	})
}

// TestLogIsKeptForReaders lets a member miss several snapshots, once with enough space for the log and once without.
func TestLogIsKeptForReaders(t *testing.T) {
	t.Parallel()
	onBothLogs(t, func(t *testing.T, tt *tailTest) {
		t.Helper()
		tt.startArchiving()
		away := tt.nodes[2]
		for snapshots, volume := range []*LogSpace{nil, {Total: 1 << 40, Spare: 1 << 20}} {
			tt.volume.Store(volume)
			tt.net.set(string(away.id), true)
			for range 3 {
				tt.apply(tt.leader(away), 2*archiveThreshold, "missed")
				tt.compactAll(true)
			}
			tt.restartAll() // a leader that keeps running still holds an append with the first entries
			tt.net.set(string(away.id), false)
			tt.checkAgreement()
			if got := away.raft.SnapshotsReceived(); got != int64(snapshots) {
				t.Errorf("with the volume %+v, the member got %d snapshots", volume, got)
			}
			if tt.compactAll(false); len(tt.nodes[0].raft.log.archive.all()) > 1 {
				t.Errorf("segments are kept for nobody: %v", tt.nodes[0].raft.log.archive.all())
			}
		}
	})
}

func TestEntriesKeptForReaders(t *testing.T) {
	t.Parallel()
	covered := coveredLog{segments: []segment{{1, 10, 100}, {11, 20, 100}, {21, 30, 100}}, snapshot: raft.SnapshotMeta{Index: 35, Size: 150}}
	ample := LogSpace{Total: 1e6, Spare: 1e5}
	for name, c := range map[string]struct {
		readers []LogReader
		space   LogSpace
		through uint64
	}{
		"no readers":            {nil, ample, 35},
		"the slowest counts":    {[]LogReader{{Applied: 40}, {Applied: 20}}, ample, 19},
		"installing a snapshot": {[]LogReader{{}}, ample, 0},
		"briefly silent":        {[]LogReader{{Silent: time.Second}}, ample, 0},
		"absent":                {[]LogReader{{Silent: time.Hour}}, ample, 20},
		"a tenth of the volume": {[]LogReader{{}}, LogSpace{Total: 2500, Spare: 1000}, 10},
		"room for a snapshot":   {[]LogReader{{}}, LogSpace{Total: 1e6, Spare: 0}, 20},
		"below the minimum":     {[]LogReader{{}}, LogSpace{Total: 1e6, Spare: -1000}, 30},
	} {
		if got := covered.unneededBy(c.readers, covered.byteLimit(c.space), time.Minute); got != c.through {
			t.Errorf("%s: entries up to %d go, want %d", name, got, c.through)
		}
	}
}

// TestSnapshotSurvivesStallOnSlowLink sends a snapshot more slowly than Raft's own deadline allows, and freezes the receiver.
func TestSnapshotSurvivesStallOnSlowLink(t *testing.T) {
	t.Parallel()
	onBothLogs(t, func(t *testing.T, tt *tailTest) {
		t.Helper()
		tt.startArchiving()
		leader, joiner := tt.leader(nil), tt.blank()
		tt.start(joiner)
		tt.net.silent.throttle(string(joiner.id), 20<<10)
		if err := leader.raft.AddNonvoter(t.Context(), joiner.id); err != nil {
			t.Fatal(err)
		}
		time.Sleep(40 * time.Second)
		if in := joiner.raft.Installation(); in.Received == 0 || in.Received >= in.Size || in.Loaded != 0 {
			t.Errorf("halfway: %+v", in)
		}
		tt.net.silent.set(string(joiner.id), frozen)
		time.Sleep(20 * time.Second)
		tt.net.silent.set(string(joiner.id), heard)
		if !tt.caughtUp(joiner, leader, 3*time.Minute) || joiner.raft.SnapshotsReceived() != 1 {
			t.Fatalf("%d snapshots, now %+v", joiner.raft.SnapshotsReceived(), joiner.raft.Installation())
		}
		// A leader that has missed the response sends nothing.
		at, _ := leader.raft.log.newestSnapshot()
		again := &raft.InstallSnapshotRequest{Term: leader.raft.Term(), LastLogIndex: at.index, LastLogTerm: at.term}
		again.ProtocolVersion, again.ID, again.Addr = raft.ProtocolVersionMax, []byte(leader.id), []byte(leader.id)
		var response raft.InstallSnapshotResponse
		err := leader.raft.transport.InstallSnapshot(raft.ServerID(joiner.id), raft.ServerAddress(joiner.id), again, &response, bytes.NewReader(nil))
		if err != nil || !response.Success || joiner.raft.SnapshotsReceived() != 1 {
			t.Errorf("the same snapshot again: %+v, %v", response, err)
		}
	})
}

func numberedEntry(i uint64) *raft.Log {
	return &raft.Log{Index: i, Term: 1, Type: raft.LogCommand, Data: fmt.Append(nil, i)}
}

func archiveUpTo(t *testing.T, l *Log, through, entriesEach uint64) {
	t.Helper()
	var err error
	for more := true; more; {
		if more, err = l.archiveSegment(through, entriesEach); err != nil {
			t.Fatal(err)
		}
	}
}

// TestPowerLossWhileArchiving cuts the power before each write. No entry may be lost, then or after more archiving.
func TestPowerLossWhileArchiving(t *testing.T) {
	t.Parallel()
	const last = 35
	mem, random := vfs.NewCrashableMem(), rand.New(rand.NewPCG(1, 1))
	var mu sync.Mutex
	var crashes []*vfs.MemFS
	cutting := &errorfs.Toggle{Injector: errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		for _, percent := range []int{0, 50} {
			if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
				crashes = append(crashes, mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: random}))
			}
		}
		return nil
	})}
	o := LogOptions{FS: errorfs.Wrap(mem, cutting), Dir: "raft", Kind: LogPebble, MemTableBytes: 1 << 20, Logger: slog.New(slog.DiscardHandler)}
	l, err := OpenLog(o)
	for i := uint64(1); err == nil && i <= last; i++ {
		err = l.entries.StoreLog(numberedEntry(i))
	}
	if err != nil {
		t.Fatal(err)
	}
	cutting.On()
	archiveUpTo(t, l, 20, 10)
	if err := l.Close(); err != nil || len(crashes) < 20 {
		t.Fatalf("%d crashes: %v", len(crashes), err)
	}
	for n, crashed := range crashes {
		o.FS = crashed
		l, err := OpenLog(o)
		if err != nil {
			t.Fatalf("crash %d: %v", n, err)
		}
		for range 2 {
			for i := uint64(1); i <= last; i++ {
				var e raft.Log
				if err := l.entries.GetLog(i, &e); err != nil || !bytes.Equal(e.Data, numberedEntry(i).Data) {
					t.Fatalf("crash %d: entry %d is %q: %v", n, i, e.Data, err)
				}
			}
			archiveUpTo(t, l, last-1, 7)
		}
		if err := l.Close(); err != nil || l.archive.isDamagedAfter(0) {
			t.Fatalf("crash %d: segments %v: %v", n, l.archive.all(), err)
		}
	}
}

// TestOfflineToolsReadTheArchive runs fsck and a recovery, before and after the operator has deleted a segment.
func TestOfflineToolsReadTheArchive(t *testing.T) {
	t.Parallel()
	o := LogOptions{Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	writeLog(t, o, position{2, 1}, []run{{1, 8, 1}})
	l, err := OpenLog(o)
	if err != nil {
		t.Fatal(err)
	}
	if archiveUpTo(t, l, 6, 3); l.Close() != nil {
		t.Fatal("the log does not close")
	}
	sum := CheckLog(o.Dir, nil, func(problem string) { t.Error(problem) })
	if applied, err := replayAll(o); err != nil || !slices.Equal(applied, []string{"3", "4", "5", "6", "7", "8"}) || sum.First != 1 || sum.Commands != 8 {
		t.Errorf("fsck finds %+v, and a recovery applies %q: %v", sum, applied, err)
	}
	if err := os.Remove(l.archive.path(l.archive.all()[1])); err != nil {
		t.Fatal(err)
	}
	problems := 0
	CheckLog(o.Dir, nil, func(string) { problems++ })
	if applied, err := replayAll(o); err == nil || problems != 1 {
		t.Errorf("without a segment, fsck finds %d problems, and a recovery applies %q", problems, applied)
	}
	if l, err = OpenLog(o); err != nil || !l.archive.isDamagedAfter(2) || l.Close() != nil {
		t.Errorf("a start does not plan a snapshot: %v", err)
	}
}
