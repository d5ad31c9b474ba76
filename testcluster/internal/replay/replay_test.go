package replay

import (
	"io"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

func TestReadLog(t *testing.T) {
	t.Parallel()
	const last = 9
	for _, c := range []struct {
		name      string
		entries   []uint64
		snapshots []uint64
		after     uint64 // index of the snapshot that the entries continue
		fails     bool
	}{
		{"complete", []uint64{1, 2, 3, 4, 5, 6, 7, 8, 9}, []uint64{4}, 0, false},
		{"oldest snapshot", []uint64{3, 4, 5, 6, 7, 8, 9}, []uint64{3, 7}, 3, false},
		{"snapshot received, older entries kept", []uint64{3, 4, 7, 8, 9}, []uint64{3, 6}, 6, false},
		{"nothing after the snapshot", []uint64{3, 4}, []uint64{9}, 9, false},
		{"entries lost", []uint64{8, 9}, []uint64{3, 6}, 0, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			dir := logWith(t, c.entries, c.snapshots)
			l, err := readLog(vfs.Default, dir, last)
			if c.fails {
				if err == nil {
					t.Fatal("a log that lacks entries was accepted")
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if (l.id != "") != (c.after > 0) {
				t.Errorf("snapshot %q, want the one of entry %d", l.id, c.after)
			}
			if len(l.entries) != int(last-c.after) {
				t.Fatalf("%d entries, want %d", len(l.entries), last-c.after)
			}
			for i, e := range l.entries {
				if e.Index != c.after+1+uint64(i) {
					t.Errorf("entry %d stands at %d after the snapshot", e.Index, i+1)
				}
			}
		})
	}
}

// logWith returns a directory with a Raft log that has these entries, and snapshots up to these.
func logWith(t *testing.T, entries, snapshots []uint64) string {
	t.Helper()
	dir := t.TempDir()
	bolt, err := raftboltdb.NewBoltStore(filepath.Join(dir, "raft.db"))
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range entries {
		if err := bolt.StoreLog(&raft.Log{Index: at, Term: 1}); err != nil {
			t.Fatal(err)
		}
	}
	if err := bolt.Close(); err != nil {
		t.Fatal(err)
	}
	store, err := raft.NewFileSnapshotStore(dir, len(snapshots), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	address, transport := raft.NewInmemTransport("n1")
	members := raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: address}}}
	for _, at := range snapshots {
		sink, err := store.Create(raft.SnapshotVersionMax, at, 1, members, 1, transport)
		if err != nil {
			t.Fatal(err)
		}
		if err := sink.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
