package backup

import (
	"errors"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

func TestWorkDirThatFillsIsReported(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "work")
	volume := &fullForFlushes{FS: vfs.Default, folder: dir}
	ctx := WithOnFatal(t.Context(), func(err error) {
		if storage.CodeOf(err) != codeWorkDirFull {
			t.Errorf("got %v", err)
		}
		volume.enlarged.Store(true)
	})

	tg := &target{logger: slog.New(slog.DiscardHandler)}
	tg.useWorkDir(ctx, volume, dir)
	files, err := tg.newInventory()
	if err != nil {
		t.Fatal(err)
	}

	err = errors.Join(files.set("a", fileInfo{}), pebbledb.Unwrap(files.db).Flush(), files.close())
	if err != nil || !volume.enlarged.Load() {
		t.Errorf("reported: %t, error: %v", volume.enlarged.Load(), err)
	}
}
