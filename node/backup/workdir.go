package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/gofrs/flock"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/drive"
)

// A work directory has decrypted metadata. Its owner locks a file in it, so that the next process can tell that the owner
// was killed, and remove it.
const (
	workDirPrefix = "ringbin-backup-"
	ownerFile     = "OWNER"
)

// workBytesMin is the room for empty databases. Pebble panics if it cannot write its first files.
const workBytesMin = 1 << 20

const codeWorkDirFull = "work_directory_full"

// hasTempDir is false in a container whose root file system is read-only, for example.
func hasTempDir() bool {
	removeAbandonedWorkDirs(os.TempDir()) // they may fill it
	probe, err := os.MkdirTemp("", workDirPrefix)
	if err != nil {
		return false
	}
	_ = os.Remove(probe) // it is empty
	return checkWorkSpace(os.TempDir(), 0) == nil
}

// checkWorkSpace returns an error if a directory is known to lack the room for a database of that many bytes.
func checkWorkSpace(dir string, size int64) error {
	if free, known := freeBytesIn(dir); known && free < size+workBytesMin {
		return workDirError(dir, syscall.ENOSPC)
	}
	return nil
}

func freeBytesIn(dir string) (free int64, known bool) {
	usage, err := vfs.Default.GetDiskUsage(dir)
	return int64(usage.AvailBytes), err == nil && usage.TotalBytes > 0
}

// workDirError explains a failure to write temporary files, which must not be mistaken for one of the target.
func workDirError(dir string, err error) error {
	const op = "backup.withWorkDir"
	advice := ""
	if dir == os.TempDir() || strings.HasPrefix(dir, filepath.Join(os.TempDir(), workDirPrefix)) {
		advice = " (set TMPDIR to use another directory)"
	}
	if drive.IsFull(err) {
		return &storage.Error{Op: op, Kind: storage.KindFull, Code: codeWorkDirFull, Text: "a temporary copy of the metadata does not fit into " + dir + advice, Err: err}
	}
	return &storage.Error{Op: op, Kind: storage.KindInternal, Text: fmt.Sprintf("cannot keep a temporary copy of the metadata in %s%s: %v", dir, advice, err)}
}

// withWorkDir calls `work` with a new directory in `parent`, or in the system's temporary directory for "".
func withWorkDir(ctx context.Context, parent string, work func(dir string) error) error {
	parent = cmp.Or(parent, os.TempDir())
	removeAbandonedWorkDirs(parent)
	if err := checkWorkSpace(parent, 0); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(parent, workDirPrefix)
	if err != nil {
		return workDirError(parent, err)
	}
	defer removeAtExit(ctx, dir)()
	lock := flock.New(filepath.Join(dir, ownerFile+".new"), flock.SetFlag(os.O_CREATE|os.O_RDWR))
	if lock.Lock() == nil { // the file gets its name only while it is locked
		_ = os.Rename(lock.Path(), filepath.Join(dir, ownerFile)) // otherwise no other process removes the directory
	}
	return errors.Join(work(dir), lock.Close(), os.RemoveAll(dir))
}

// useWorkDir makes the target keep its temporary databases in a directory of [withWorkDir] on the file system `volume`.
func (tg *target) useWorkDir(ctx context.Context, volume vfs.FS, dir string) {
	tg.work = dir
	tg.workFS = watchFull(ctx, datadir.InheritingFS(volume), func() error { return workDirError(dir, syscall.ENOSPC) })
}

func removeAbandonedWorkDirs(parent string) {
	owners, _ := fs.Glob(os.DirFS(parent), workDirPrefix+"*/"+ownerFile) // the pattern is valid
	for _, owner := range owners {
		lock := flock.New(filepath.Join(parent, owner), flock.SetFlag(os.O_RDWR))
		if abandoned, _ := lock.TryLock(); abandoned { // an error is no evidence
			_ = errors.Join(lock.Close(), os.RemoveAll(filepath.Dir(lock.Path()))) // it only frees space
		}
	}
}
