package standby

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/blob"
)

func uploadToNowhere(_ context.Context, cid storage.CID, open func() (io.ReadCloser, error)) (backup.Outcome, error) {
	body, err := open()
	if err != nil {
		return "", err
	}
	defer func() { _ = body.Close() }()

	content, err := io.ReadAll(body)
	if err == nil {
		_, err = storage.VerifyBlob(cid, content)
	}
	return backup.Refilled, err
}

// TestRefillReadsAStoreInUse hides the tables from the refill until it opens the store again, as a compaction would.
func TestRefillReadsAStoreInUse(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	store, err := blob.Open(filepath.Join(dir, datadir.Blobs), blob.Options{FreeFloorBytes: -1})
	must(t, err)
	defer func() { must(t, store.Close()) }()

	absent, _ := randomBlob(0, 100)
	cids := []storage.CID{absent}
	want := map[storage.CID]backup.Outcome{absent: backup.NotInBackup}
	for _, size := range []int{100, 1 << 20, 100_000} {
		cid, content := randomBlob(1, size)
		_, err := store.Put(t.Context(), cid, bytes.NewReader(content), blob.Mark{})
		must(t, err)
		cids, want[cid] = append(cids, cid), backup.Refilled
	}

	var hidden atomic.Bool
	files := errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch {
		case op.Kind == errorfs.OpList && filepath.Base(op.Path) == datadir.Blobs:
			hidden.Store(false)
		case op.Kind == errorfs.OpOpen && strings.HasSuffix(op.Path, ".sst") && hidden.Load():
			return fs.ErrNotExist
		case op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose:
			t.Errorf("the refill writes: %+v", op)
		}
		return nil
	}))
	r, err := OpenRefiller(Options{DataDir: dir, FS: files}, datadir.Identity{})
	must(t, err)
	defer r.Close()
	hidden.Store(true)

	got, err := r.Refill(t.Context(), cids, uploadToNowhere)
	if err != nil || !maps.Equal(got, want) || hidden.Load() {
		t.Errorf("outcomes %v, opened again: %t, %v", got, !hidden.Load(), err)
	}
}
