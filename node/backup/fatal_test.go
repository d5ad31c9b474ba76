package backup

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

func TestWorkDirThatFillsIsReportedAndFreed(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "work")
	volume := &fullForFlushes{FS: vfs.Default, folder: dir}
	ctx := WithOnFatal(t.Context(), func(err error) {
		if storage.CodeOf(err) != codeWorkDirFull {
			t.Errorf("got %v", err)
		}
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the work directory is left: %v", err)
		}

		// Unlike a command, the test goes on, and the flush must succeed.
		if err := os.MkdirAll(filepath.Join(dir, "inventory"), 0o700); err != nil {
			t.Error(err)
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
