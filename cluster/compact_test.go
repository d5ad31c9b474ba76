package cluster

import (
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/testcluster/testenv"
)

func TestSnapshotDue(t *testing.T) {
	t.Parallel()
	const threshold, kb, mb = 8192, 1 << 10, 1 << 20
	for name, c := range map[string]struct {
		log logTail
		due bool
	}{
		"little is new":              {logTail{entries: threshold - 1, bytes: 100 * mb}, false},
		"few large entries":          {logTail{entries: 100, bytes: 300 * mb, snapshot: 300 * mb}, true},
		"few entries, much metadata": {logTail{entries: 100, bytes: 300 * mb, snapshot: 5000 * mb}, false},
		"the first snapshot":         {logTail{entries: threshold, bytes: threshold * kb}, true},
		"a small snapshot":           {logTail{entries: threshold, bytes: kb, snapshot: 8 * mb}, true},
		"the log is smaller":         {logTail{entries: threshold, bytes: 8 * mb, snapshot: 300 * mb}, false},
		"the log is as large":        {logTail{entries: threshold, bytes: 30 * mb, snapshot: 30 * mb}, true},
		"too many entries for start": {logTail{entries: 8 * threshold, bytes: mb, snapshot: 5000 * mb}, true},
		"too many bytes for a start": {logTail{entries: threshold, bytes: 256 * mb, snapshot: 5000 * mb}, true},
		"a long archive":             {logTail{entries: 1000 * threshold, bytes: 2499 * mb, snapshot: 5000 * mb, archived: true}, false},
		"half of the snapshot":       {logTail{entries: 1000 * threshold, bytes: 2500 * mb, snapshot: 5000 * mb, archived: true}, true},
		"damage":                     {logTail{entries: 1, snapshot: 5000 * mb, archived: true, damaged: true}, true},
	} {
		if due := c.log.isSnapshotDue(threshold); due != c.due {
			t.Errorf("%s: due %v", name, due)
		}
	}
	if longest := uint64(snapshotDelayMax * snapshotThreshold); longest+trailingLogs > 80_000 {
		t.Errorf("%d entries and %d behind them: health reports a log of 100,000 as too long", longest, trailingLogs)
	}
}

// TestTrailingEntriesAreLimitedBySize checks that the entries kept before a snapshot do not make a start slow.
func TestTrailingEntriesAreLimitedBySize(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		defer tt.stopAll()
		tt.trailing = trailingLogs
		node := tt.nodes[0]
		tt.restart(node)
		for _, c := range []struct {
			entryBytes int64
			min, max   uint64
		}{{1 << 10, 40, 50}, {snapshotLogMax / 10, 10, 12}} {
			tt.apply(tt.leader(nil), 40, "command")
			tt.checkAgreement()
			node.raft.log.disk.stored.Add(40 * c.entryBytes) // counted, to spare the test from writing a gigabyte
			if err := node.raft.Snapshot(t.Context()); err != nil {
				t.Fatal(err)
			}
			if n := node.raft.LogEntryCount(); n < c.min || n > c.max {
				t.Errorf("%d entries of %d bytes were kept, want %d to %d", n, c.entryBytes, c.min, c.max)
			}
		}
	})
}

// TestLargeSnapshotsAreRare checks that a node with much metadata takes a snapshot
// only after many entries, also after a restart.
func TestLargeSnapshotsAreRare(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		tt.threshold = 20
		node := tt.nodes[0]
		tt.stop(node)
		tt.start(node)
		tt.fill(16 << 20)
		taken := func() uint64 {
			time.Sleep(10 * time.Minute)
			snapshot, err := node.raft.log.newestSnapshot()
			if err != nil {
				t.Fatal(err)
			}
			return snapshot.index
		}
		first := taken()
		if first == 0 {
			t.Fatal("no snapshot")
		}
		tt.apply(tt.leader(nil), 30, "small")
		if next := taken(); next != first {
			t.Errorf("a snapshot at %d, and one at %d after 30 small entries", first, next)
		}
		tt.stop(node)
		tt.start(node)
		if next := taken(); next != first {
			t.Errorf("a snapshot at %d, and one at %d after a restart", first, next)
		}
		tt.apply(tt.leader(nil), 130, "small")
		if next := taken(); next == first {
			t.Error("no snapshot after eight times the threshold")
		}
		tt.stopAll()
	})
}

// TestLogFails checks that a log counts as failing only after some seconds, and no
// longer once an entry was written.
func TestLogFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var broken atomic.Bool
		broken.Store(true)
		disk := &measuredDisk{raftDisk: brokenDisk{broken: &broken}}
		r := &Raft{log: &Log{disk: disk}}
		store := func(want bool) {
			t.Helper()
			if err := disk.StoreLog(&raft.Log{}); (err != nil) != broken.Load() || r.IsLogFailing() != want {
				t.Errorf("a write: %v; the log fails: %v, want %v", err, r.IsLogFailing(), want)
			}
		}
		store(false)
		time.Sleep(2 * logFailingMax)
		store(true)
		broken.Store(false)
		store(false)
	})
}

// brokenDisk is a log that takes no entries while its flag is set.
type brokenDisk struct {
	raftDisk
	broken *atomic.Bool
}

func (d brokenDisk) StoreLogs([]*raft.Log) error {
	if d.broken.Load() {
		return syscall.ENOSPC
	}
	return nil
}
