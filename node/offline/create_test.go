package offline

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// fixedSource is a cluster without content, at one index.
type fixedSource struct {
	state []byte
	asked func() // is called when a backup asks for the state; it may be nil
}

func (s fixedSource) Snapshot(context.Context) (io.ReadCloser, string, error) {
	if s.asked != nil {
		s.asked()
	}
	return io.NopCloser(bytes.NewReader(s.state)), "c", nil
}

func (fixedSource) Blob(context.Context, storage.CID) (io.ReadCloser, error) {
	return nil, storage.E("test", storage.KindNotFound, os.ErrNotExist)
}

// sourceAt returns a cluster that has run for some time, up to an index.
func sourceAt(t *testing.T, index uint64, running time.Duration) fixedSource {
	t.Helper()
	fsm := stateAt(t, t.TempDir(), meta.LevelNewest)
	self, _ := fsm.Node("n1")
	command, err := meta.Encode(meta.Header{ID: meta.RequestID{byte(index)}}, meta.PutNode{Node: self})
	if err == nil {
		err = cluster.ApplyOffline(fsm, index, 1, table.Pack(clock.Stamp{Running: fsm.Times().Running + running.Milliseconds()}, [][]byte{command}))
	}
	if err != nil {
		t.Fatal(err)
	}
	state, err := fsm.Stream()
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	err = state.Write(&b)
	state.Close()
	if err = errors.Join(err, fsm.Close()); err != nil {
		t.Fatal(err)
	}
	return fixedSource{state: b.Bytes()}
}

func created(t *testing.T, o BackupOptions) BackupReport {
	t.Helper()
	r, err := CreateBackup(t.Context(), o)
	if err != nil || r.NotPruned != "" {
		t.Fatalf("%+v: %v", r, err)
	}
	return r
}

// TestWrongClockPrunesNothing checks that a backup is removed only if the cluster, too, finds it old.
func TestWrongClockPrunesNothing(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	dir := t.TempDir()
	m := created(t, BackupOptions{Dir: dir, Source: sourceAt(t, 10, 0)}).Manifest
	m.Created = m.Created.Add(-365 * day) // as a machine sees it whose clock is a year ahead
	a := archive{files: newDirectory(dir)}
	if err := a.hold(t.Context(), adding, "", func(ctx context.Context) error { return a.writeJSON(ctx, manifestName(m.Index), m) }); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		index   uint64
		running time.Duration
		pruned  int64
	}{{11, day, 0}, {12, 40 * day, 2}} {
		r := created(t, BackupOptions{Dir: dir, Source: sourceAt(t, step.index, step.running), Prune: true, Keep: 30 * day})
		if r.Pruned != step.pruned {
			t.Errorf("after %s, %d files were pruned, not %d", step.running, r.Pruned, step.pruned)
		}
	}
}
