//go:build unix

package drive

import (
	"errors"
	"io"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// flockDirectory locks a directory with flock. Unlike the locks of vfs.FS, such a lock belongs to its open file, so
// opening the directory elsewhere in the process cannot release it. The error is errors.ErrUnsupported if the file
// system has no such locks.
func flockDirectory(fs vfs.FS, dir string) (io.Closer, error) {
	f, err := fs.OpenDir(dir)
	if err != nil {
		return nil, err
	}
	err = errors.ErrUnsupported
	if f.Fd() != vfs.InvalidFd {
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	}
	if err == nil {
		return flock{f}, nil
	}
	_ = f.Close() // it was only opened
	switch {
	case errors.Is(err, syscall.EWOULDBLOCK):
		return nil, ErrInUse
	case errors.Is(err, syscall.EBADF), errors.Is(err, syscall.EINVAL): // some network file systems lock only writable files
		return nil, errors.ErrUnsupported
	}
	return nil, err
}

// flock is an open directory that is locked.
type flock struct{ dir vfs.File }

// Close unlocks explicitly, because closing may block, and a child process shares the lock until it calls exec.
func (l flock) Close() error {
	return errors.Join(syscall.Flock(int(l.dir.Fd()), syscall.LOCK_UN), l.dir.Close())
}
