package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/storage/drive"
)

func pathsBelow(t *testing.T, dir string) (paths []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		paths = append(paths, path)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

func TestReaderCreatesNothingInTheTarget(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 10, 0)})
	for _, lock := range []string{readersFile, datadir.LockFile} {
		if err := os.Remove(filepath.Join(dir, lock)); err != nil {
			t.Fatal(err)
		}
	}
	before := pathsBelow(t, dir)
	err := withTargetForReading(t.Context(), dir, Access{}, nil, func(context.Context, *target) error {
		if now := pathsBelow(t, dir); !slices.Equal(now, before) {
			t.Errorf("the target has %q", now)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestBackupWithoutTempDir(t *testing.T) {
	o := CreateOptions{Dir: filepath.Join(t.TempDir(), "new"), Source: sourceAt(t, 10, 0)}
	encrypted := CreateOptions{Dir: t.TempDir(), Source: o.Source, Access: Access{KeyFile: fileWith(t, newKey(t))}}
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))

	created(t, o)
	if _, err := Create(t.Context(), encrypted); err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Errorf("an encrypted target must not get plain metadata: %v", err)
	}
}

func TestRootWritesAsTheTargetsOwner(t *testing.T) {
	t.Parallel()
	dir, service := t.TempDir(), datadir.Owner{UID: 12345, GID: 12346}
	if err := os.Chown(dir, service.UID, service.GID); err != nil {
		t.Skip("needs root")
	}
	check := func() {
		for _, path := range pathsBelow(t, dir) {
			if owner := datadir.OwnerOf(path); owner != service {
				t.Errorf("%s belongs to %v", path, owner)
			}
		}
	}
	source := sourceAt(t, 10, 0)
	source.asked = check // as a killed run would leave it
	created(t, CreateOptions{Dir: dir, Source: source})
	check()
}

// failingDirSync is a file system on which the sync of a directory fails.
type failingDirSync struct {
	vfs.FS

	err error
}

func (f failingDirSync) OpenDir(name string) (vfs.File, error) {
	dir, err := f.FS.OpenDir(name)
	return unsyncedDir{dir, f.err}, err
}

type unsyncedDir struct {
	vfs.File

	err error
}

func (d unsyncedDir) Sync() error { return d.err }

func TestShareWithoutDirectorySync(t *testing.T) {
	t.Parallel()
	for errno, works := range map[syscall.Errno]bool{syscall.EINVAL: true, syscall.ENOTSUP: true, syscall.EIO: false} {
		d := newDirectory(t.TempDir())
		d.fs = failingDirSync{d.fs, errno}
		tg := target{files: d}
		err := d.withLock(t.Context(), adding, func(ctx context.Context) error { return tg.writeJSON(ctx, manifestFile, Manifest{}) })
		if (err == nil) != works {
			t.Errorf("%v: got %v", errno, err)
		}
	}
}

func TestBackupSparesADriveInItsFolders(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{tmpDir, blobsDir, snapshotsDir, logsDir} {
		dir := t.TempDir()
		created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 10, 0)})
		disk := filepath.Join(dir, folder, "disk")
		blobs := filepath.Join(disk, drive.ID(7).String())
		err := errors.Join(os.MkdirAll(blobs, 0o700),
			os.WriteFile(filepath.Join(blobs, "blob"), nil, 0o600), os.WriteFile(filepath.Join(disk, drive.MarkerFile), nil, 0o600))
		if err != nil {
			t.Fatal(err)
		}
		before := pathsBelow(t, disk)

		d := newDirectory(dir)
		err = d.withLock(t.Context(), freeing, func(ctx context.Context) error {
			_, err := d.removeAll(ctx, folder, func(string) (bool, error) { return true, nil })
			return err
		})
		if now := pathsBelow(t, disk); err != nil || !slices.Equal(now, before) {
			t.Errorf("%s: the drive has %q: %v", folder, now, err)
		}
	}
}
