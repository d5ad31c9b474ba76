package backup

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"

	"ringbin/storage/blob"
)

// A work directory has decrypted metadata. Its owner locks a file in it, so that the next process can tell that the owner
// was killed, and remove it.
const (
	workDirPrefix = "ringbin-backup-"
	ownerFile     = "OWNER"
)

// withWorkDir calls `work` with a new directory in `parent`, or in the system's temporary directory for "".
func withWorkDir(parent string, work func(dir string) error) error {
	parent = cmp.Or(parent, os.TempDir())
	removeAbandonedWorkDirs(parent)
	dir, err := os.MkdirTemp(parent, workDirPrefix)
	if err != nil {
		return blob.DiskError("backup.withWorkDir", err)
	}
	lock := flock.New(filepath.Join(dir, ownerFile+".new"), flock.SetFlag(os.O_CREATE|os.O_RDWR))
	if lock.Lock() == nil { // the file gets its name only while it is locked
		_ = os.Rename(lock.Path(), filepath.Join(dir, ownerFile)) // otherwise no other process removes the directory
	}
	return errors.Join(work(dir), lock.Close(), os.RemoveAll(dir))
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
