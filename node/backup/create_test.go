package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/statetest"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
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
	fsm := statetest.NewMetaAtLevel(t, t.TempDir(), meta.LevelNewest)
	self, _ := fsm.Node("n1")
	command, err := meta.EncodeCommand(meta.Header{ID: meta.RequestID{byte(index)}}, meta.PutNode{Node: self})
	if err == nil {
		err = cluster.ApplyOffline(fsm, index, 1, table.EncodeEntry(clock.Stamp{Running: fsm.Times().Running + running.Milliseconds()}, [][]byte{command}))
	}
	if err != nil {
		t.Fatal(err)
	}
	state, err := fsm.OpenSnapshotStream()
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

func created(t *testing.T, o CreateOptions) CreateReport {
	t.Helper()
	r, err := Create(t.Context(), o)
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
	m := created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 10, 0)}).Manifest
	m.Created = m.Created.Add(-365 * day) // as a machine sees it whose clock is a year ahead
	tg := target{files: newDirectory(dir)}
	if err := tg.withLockAndWorkDir(t.Context(), adding, "", func(ctx context.Context) error { return tg.writeJSON(ctx, manifestName(m.Name), m) }); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		index   uint64
		running time.Duration
		pruned  int64
	}{{11, day, 0}, {12, 40 * day, 2}} {
		r := created(t, CreateOptions{Dir: dir, Source: sourceAt(t, step.index, step.running), Prune: true, Keep: 30 * day})
		if r.Pruned != step.pruned {
			t.Errorf("after %s, %d files were pruned, not %d", step.running, r.Pruned, step.pruned)
		}
	}
}

// unlocked is a directory to which several processes may add at once, as they may to a bucket.
type unlocked struct{ *directory }

func (unlocked) withLock(ctx context.Context, _ use, work func(context.Context) error) error {
	return work(ctx)
}

// TestOvertakenBackup lets a later backup finish while an earlier one runs, which then prunes.
func TestOvertakenBackup(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := t.TempDir()
	created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 10, 0)})
	wantNewest := func(index uint64) {
		t.Helper()
		if v, err := Verify(t.Context(), VerifyOptions{Dir: dir}); err != nil || v.Index != index || len(v.Problems) > 0 {
			t.Errorf("the newest backup must be %d: %+v: %v", index, v, err)
		}
	}
	slow := sourceAt(t, 11, 0)
	slow.asked = func() {
		created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 12, 0)})
		if err := os.Mkdir(filepath.Join(dir, tmpDir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	b := &backup{target: &target{files: unlocked{newDirectory(dir)}}, o: CreateOptions{Source: slow, Prune: true}}
	b.logger = slog.New(slog.DiscardHandler)
	if err := b.withLockAndWorkDir(t.Context(), adding, t.TempDir(), b.run); err != nil || b.report.Pruned != 2 {
		t.Errorf("%+v: %v", b.report, err)
	}
	wantNewest(12)

	// After a recovery, the index of a cluster may be lower than that of its last backup.
	created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 9, 0)})
	wantNewest(9)
}

// TestLostCover checks that only its own key continues an encrypted backup whose manifest.json is gone.
func TestLostCover(t *testing.T) {
	t.Parallel()
	own := CreateOptions{Dir: t.TempDir(), Source: sourceAt(t, 10, 0), Prune: true, Access: Access{KeyFile: fileWith(t, newKey(t))}}
	created(t, own)
	if err := os.Remove(filepath.Join(own.Dir, manifestFile)); err != nil {
		t.Fatal(err)
	}
	other := own
	other.Access.KeyFile = fileWith(t, newKey(t))
	if _, err := Create(t.Context(), other); storage.KindOf(err) != storage.KindUnauthenticated {
		t.Fatalf("another key: %v", err)
	}
	created(t, own)
}
