package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// run is a sequence of consecutive log entries of one term.
type run struct{ first, last, term uint64 }

// writeLog creates a Raft directory with the given entries and a snapshot of an empty state.
func writeLog(t *testing.T, o LogOptions, snapshot position, runs []run) {
	t.Helper()
	l, err := OpenLog(o)
	if err != nil {
		t.Fatal(err)
	}
	err = l.writeInitialSnapshot([]storage.NodeID{nodeID(0)}, snapshot.index, snapshot.term, listSnapshot{index: snapshot.index})
	for _, r := range runs {
		for i := r.first; i <= r.last; i++ {
			err = errors.Join(err, l.disk.StoreLog(&raft.Log{Index: i, Term: r.term, Type: raft.LogCommand, Data: fmt.Append(nil, i)}))
		}
	}
	if err := errors.Join(err, l.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestLogWithGap opens logs as an installed snapshot leaves them, by each of the three ways to read a log: fsck,
// recovery and a start.
func TestLogWithGap(t *testing.T) {
	t.Parallel()
	snapshot := position{index: 20, term: 2}
	for name, c := range map[string]struct {
		runs        []run
		first, last uint64 // of the entries that remain
		damaged     bool
	}{
		"no gap":                         {runs: []run{{18, 22, 2}}, first: 18, last: 22},
		"gap up to the snapshot":         {runs: []run{{1, 3, 1}, {21, 22, 2}}, first: 21, last: 22},
		"nothing after the gap":          {runs: []run{{1, 3, 1}}},
		"later snapshot of its own":      {runs: []run{{1, 3, 1}, {17, 22, 2}}, first: 17, last: 22},
		"an earlier term, without a gap": {runs: []run{{18, 19, 1}, {20, 22, 2}}, first: 18, last: 22},
		"only one uncommitted entry":     {runs: []run{{20, 20, 1}, {21, 22, 2}}, first: 21, last: 22},
		"two gaps":                       {runs: []run{{1, 3, 1}, {8, 9, 1}, {21, 22, 2}}, first: 21, last: 22},
		"uncommitted up to the index":    {runs: []run{{18, 20, 1}, {21, 22, 2}}, first: 21, last: 22},
		"gap after the snapshot":         {runs: []run{{18, 21, 2}, {23, 24, 2}}, damaged: true},
		"gap that exceeds the snapshot":  {runs: []run{{1, 3, 1}, {22, 23, 2}}, damaged: true},
	} {
		for _, kind := range []LogKind{LogBolt, LogPebble} {
			t.Run(name+"/"+string(kind), func(t *testing.T) {
				t.Parallel()
				o := LogOptions{FS: vfs.Default, Dir: t.TempDir(), Kind: kind, Logger: slog.New(slog.DiscardHandler)}
				writeLog(t, o, snapshot, c.runs)

				var problems []string
				CheckLog(o.Dir, nil, func(p string) { problems = append(problems, p) })
				if (len(problems) > 0) != c.damaged {
					t.Errorf("fsck reports %q", problems)
				}

				applied, err := replayAll(o)
				if (err != nil) != c.damaged || c.last != 0 && !slices.Equal(applied, []string{"21", "22"}) {
					t.Errorf("recovery applies %q: %v", applied, err)
				}

				l, err := OpenLog(o)
				if (err != nil) != c.damaged {
					t.Errorf("start: %v", err)
				}
				if err != nil {
					return
				}
				first, _ := l.disk.FirstIndex()
				last, _ := l.disk.LastIndex()
				if err := l.Close(); err != nil || first != c.first || last != c.last {
					t.Errorf("entries %d to %d remain, want %d to %d: %v", first, last, c.first, c.last, err)
				}
			})
		}
	}
}

func replayAll(o LogOptions) (applied []string, err error) {
	l, err := OpenOfflineLog(o.Dir, o.Logger)
	if err != nil {
		return nil, err
	}
	fsm := newListFSM()
	_, err = l.Replay(fsm, 0)
	applied, _, _ = fsm.state()
	return applied, errors.Join(err, l.Close())
}
