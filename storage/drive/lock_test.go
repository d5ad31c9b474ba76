package drive

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

func addAndLoad(t *testing.T, fsys vfs.FS, path string) *Drive {
	t.Helper()
	err := fsys.MkdirAll(path, dirMode)
	if err == nil {
		_, err = Add(fsys, path, AddOptions{})
	}
	d := New(path, Options{FS: fsys})
	t.Cleanup(d.Close)
	if err := errors.Join(err, d.LoadMarker()); err != nil {
		t.Fatal(err)
	}
	return d
}

func TestLockExcludesOthersUntilTheDriveIsClosed(t *testing.T) {
	t.Parallel()
	for name, fsys := range map[string]vfs.FS{"disk": vfs.Default, "memory": vfs.NewMem()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first := addAndLoad(t, fsys, t.TempDir())
			second := first.Reopen(Options{FS: fsys})
			defer second.Close()
			if err := first.Lock(); err != nil {
				t.Fatal(err)
			}
			if !second.IsLocked() {
				t.Error("the lock is not seen")
			}
			if err := second.Lock(); !errors.Is(err, ErrInUse) {
				t.Errorf("the second lock: %v", err)
			}
			first.Close()
			if err := second.Lock(); err != nil || first.HoldsLock() {
				t.Errorf("after the first is closed: %v", err)
			}
		})
	}
}

// TestLockWritesNothing: so it works on a drive that is read-only or full. It is also seen under another path.
func TestLockWritesNothing(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot lock a directory")
	}
	d, link := addAndLoad(t, vfs.Default, t.TempDir()), filepath.Join(t.TempDir(), "link")
	readOnly := errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose {
			return fs.ErrPermission
		}
		return nil
	}))
	other := New(link, Options{FS: readOnly})
	defer other.Close()
	if err := errors.Join(os.Symlink(d.Path(), link), other.LoadMarker(), other.Lock()); err != nil || !d.IsLocked() {
		t.Errorf("not locked: %v", err)
	}
}
