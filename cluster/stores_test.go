package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// TestLogKindStays checks that a directory keeps the kind of log that it was
// made with, whichever kind is asked for later. A new log beside the old one
// would lack the node's votes.
func TestLogKindStays(t *testing.T) {
	t.Parallel()
	for made, asked := range map[LogKind]LogKind{LogBolt: LogPebble, LogPebble: LogBolt} {
		t.Run(string(made), func(t *testing.T) {
			t.Parallel()
			rt := &raftTest{t: t, trust: mustTrust(t, secretLine(1)), addrs: map[storage.NodeID]string{}, log: made}
			node := rt.add()
			t.Cleanup(func() { rt.stop(node) })
			rt.bootstrap()
			rt.apply("first")
			rt.stop(node)
			rt.log = asked
			rt.start(node)
			index := rt.apply("second")
			rt.mustReach(node, index, []string{"first", "second"})
			if kind, err := detectLogKind(vfs.Default, node.dir); kind != made || err != nil {
				t.Errorf("the log is of kind %q (%v), was made as %q", kind, err, made)
			}
		})
	}
}

// TestOfflineLogs checks that an operator's recovery and checks of a stopped
// node's log work with each kind of log.
func TestOfflineLogs(t *testing.T) {
	t.Parallel()
	logger := slog.New(slog.DiscardHandler)
	if _, err := OpenOfflineLog(t.TempDir(), logger); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("opening the log of a blank directory: %v", err)
	}
	for _, kind := range []LogKind{LogBolt, LogPebble} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			rt := &raftTest{t: t, trust: mustTrust(t, secretLine(1)), addrs: map[storage.NodeID]string{}, log: kind}
			node := rt.add()
			t.Cleanup(func() { rt.stop(node) })
			rt.bootstrap()
			last := rt.apply("first")
			rt.stop(node)
			checkOfflineLog(t, node, last, []string{"first"})

			log, err := OpenOfflineLog(node.dir, logger)
			if err != nil {
				t.Fatal(err)
			}
			index, err := log.ForceSingleVoter(node.id, []byte("alone"))
			if err := errors.Join(err, log.Close()); err != nil {
				t.Fatal(err)
			}
			checkOfflineLog(t, node, index, []string{"first", "alone"})

			rt.start(node)
			index = rt.apply("last")
			rt.mustReach(node, index, []string{"first", "alone", "last"})
		})
	}
}

func TestCompactedEntriesCountAsCommands(t *testing.T) {
	t.Parallel()
	rt := &raftTest{t: t, trust: mustTrust(t, secretLine(1)), addrs: map[storage.NodeID]string{}, log: LogBolt}
	rt.tuning = Tuning{TrailingLogs: 2, RetainedBytes: -1}
	node := rt.add()
	t.Cleanup(func() { rt.stop(node) })
	rt.bootstrap()

	write := rt.apply("write")
	var last uint64
	for i := range 10 {
		last = rt.apply(fmt.Sprint("tick ", i))
	}
	if err := node.raft.Snapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	rt.stop(node)

	log, err := OpenOfflineLog(node.dir, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }() // it is only read
	for from, mayHaveWrite := range map[uint64]bool{write: true, last: false, last + 1: false} {
		count, err := log.CountCommands(from, func([]byte) bool { return false })
		if err != nil || (count > 0) != mayHaveWrite {
			t.Errorf("from %d: %d commands, %v", from, count, err)
		}
	}
}

// checkOfflineLog replays a log, and checks it like fsck.
func checkOfflineLog(t *testing.T, node *raftNode, last uint64, want []string) {
	t.Helper()
	log, err := OpenOfflineLog(node.dir, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	fsm := newListFSM()
	end, err := log.Replay(fsm, 0)
	if err := errors.Join(err, log.Close()); err != nil {
		t.Fatal(err)
	}
	if got, _, _ := fsm.state(); !slices.Equal(got, want) || end.Index != last {
		t.Errorf("replayed up to %d: %q, want up to %d: %q", end.Index, got, last, want)
	}
	var commands []string
	bad := errors.New("bad")
	sum := CheckLog(node.dir, func(c []byte) error { commands = append(commands, string(c)); return nil },
		func(p string) { t.Errorf("problem: %s", p) })
	if sum.Last != last || sum.Commands != int64(len(want)) || !slices.Equal(commands, want) {
		t.Errorf("checked: %+v, %q, want up to %d: %q", sum, commands, last, want)
	}
	told := 0
	CheckLog(node.dir, func([]byte) error { return bad }, func(string) { told++ })
	if told != len(want) {
		t.Errorf("%d problems told of %d bad commands", told, len(want))
	}
}

// TestCheckFindsMissingEntries checks that a gap in a Pebble log is reported.
func TestCheckFindsMissingEntries(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	log, err := openPebbleLog(LogOptions{FS: vfs.Default, Dir: dir, Logger: slog.New(slog.DiscardHandler)}, false)
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(log.StoreLogs([]*raft.Log{entry(1), entry(2), entry(4)}), log.Close())
	if err != nil {
		t.Fatal(err)
	}
	told := 0
	CheckLog(dir, func([]byte) error { return nil }, func(string) { told++ })
	if told == 0 {
		t.Error("a missing entry was not told")
	}
	if names, err := filepath.Glob(filepath.Join(dir, "*")); err != nil || len(names) != 1 {
		t.Errorf("the check left %v (%v)", names, err)
	}
}
