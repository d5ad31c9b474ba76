package cluster

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// TestPurgeKeepsTheClusterGoing purges the logs while a follower is away, which then needs a snapshot.
func TestPurgeKeepsTheClusterGoing(t *testing.T) {
	t.Parallel()
	onBothLogs(t, func(t *testing.T, tt *tailTest) {
		t.Helper()
		leader := tt.leader(nil)
		away := tt.nodes[0]
		if away == leader {
			away = tt.nodes[1]
		}
		tt.net.set(string(away.id), true)
		tt.apply(leader, 3, "old")
		_, through, _ := leader.fsm.state()
		if err := leader.raft.Purge(t.Context(), through); err == nil {
			t.Error("the last command was purged")
		}
		tt.apply(leader, 1, "new")
		if err := leader.raft.Purge(t.Context(), through); err != nil {
			t.Fatal(err)
		}
		if index, err := leader.raft.ReadIndex(); err != nil || index != through+1 || leader.raft.LogEntryCount() != 1 {
			t.Errorf("read index %d after %d, %d entries, %v", index, through, leader.raft.LogEntryCount(), err)
		}
		snapshots, err := leader.raft.log.snapshots.List()
		if err != nil || len(snapshots) != snapshotsKept || snapshots[snapshotsKept-1].Index <= through {
			t.Errorf("snapshots %+v, %v", snapshots, err)
		}
		tt.apply(leader, 1, "later")
		tt.net.set(string(away.id), false)
		tt.restart(leader)
		tt.apply(tt.leader(nil), 1, "last")
		tt.checkAgreement()
	})
}

// TestBoltLogDropsDeletedEntries also fails to copy the file, and crashes while copying it.
func TestBoltLogDropsDeletedEntries(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	o := LogOptions{Dir: t.TempDir(), Kind: LogBolt, Logger: slog.New(slog.DiscardHandler), OnFatal: func(err error) { t.Error(err) }}
	path, deleted := filepath.Join(o.Dir, raftFile), strings.Repeat("deleted ", 10_000)
	hasDeleted := func() bool {
		file, err := os.ReadFile(path)
		must(err)
		return bytes.Contains(file, []byte("deleted deleted"))
	}
	b, err := openBoltLog(path, &writeGuard{report: o.OnFatal})
	must(err)
	intact := func(last uint64) {
		t.Helper()
		var kept raft.Log
		must(b.GetLog(2, &kept))
		term, err := checkedStable{b}.GetUint64([]byte("term"))
		must(err)
		if index, err := b.LastIndex(); err != nil || index != last || term != 7 || string(kept.Data) != "kept" {
			t.Errorf("last index %d, term %d, entry %q, %v", index, term, kept.Data, err)
		}
	}
	must(b.StoreLogs([]*raft.Log{{Index: 1, Data: []byte(deleted)}, {Index: 2, Data: []byte("kept")}}))
	must(checkedStable{b}.SetUint64([]byte("term"), 7))
	must(b.DeleteRange(1, 1))

	must(os.MkdirAll(filepath.Join(path+boltCopySuffix, "in the way"), 0o700))
	if err := b.dropDeleted(t.Context()); err == nil || !hasDeleted() {
		t.Fatalf("with a directory in the copy's place: %v", err)
	}
	intact(2)
	must(os.RemoveAll(path + boltCopySuffix))

	must(b.Close())
	must(os.WriteFile(path+boltCopySuffix, []byte("half of a copy"), 0o600))
	b, err = openBoltLog(path, &writeGuard{report: o.OnFatal})
	must(err)
	if _, err := os.Stat(path + boltCopySuffix); err == nil {
		t.Error("the unfinished copy stays")
	}
	intact(2)

	if must(b.dropDeleted(t.Context())); hasDeleted() {
		t.Error("the file still has the deleted entry")
	}
	must(b.StoreLog(&raft.Log{Index: 3}))
	must(b.Close())
	b, err = openBoltLog(path, &writeGuard{report: o.OnFatal})
	must(err)
	intact(3)
	must(b.Close())
}
