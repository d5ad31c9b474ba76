package drive

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Stamps cannot tell a running node from a snapshot of its data directory, and neither can paths, which are
// equal in all containers. So a process locks each drive that it writes to. The lock is on the directory that
// is named by the drive's id, which an empty mount point or another drive does not have.

// ErrInUse is returned for a drive that another process, or another Drive, has locked.
var ErrInUse = errors.New("another process has locked the drive")

// errSharingViolation is the error of Windows for a file that is locked.
const errSharingViolation = syscall.Errno(32)

// A lock is tried several times, because IsLocked holds it briefly, and Unlock releases it in the background.
const (
	lockTries = 50
	lockPause = 10 * time.Millisecond
)

// Lock keeps other processes from using the drive until it fails, is closed or is unlocked. Until
// then, its volume cannot be unmounted.
func (d *Drive) Lock() error {
	err := d.withNewLock(func(lock io.Closer) {
		d.mu.Lock()
		d.lock = lock
		d.mu.Unlock()
		if d.Err() != nil { // the operation was abandoned
			d.Unlock()
		}
	})
	if errors.Is(err, ErrInUse) {
		return err
	}
	return d.failOnWriteError(err)
}

// IsLocked reports whether the drive is known to be locked, by any process.
func (d *Drive) IsLocked() bool {
	return errors.Is(d.withNewLock(func(lock io.Closer) { _ = lock.Close() }), ErrInUse)
}

// withNewLock locks the drive and passes the lock to `use`, which must release it eventually.
func (d *Drive) withNewLock(use func(io.Closer)) error {
	for try := 1; ; try++ {
		err := d.runOperation(func() error {
			lock, err := lockDirectory(d.fs, d.blobDir())
			if lock != nil {
				use(lock)
			}
			return err
		})
		if !errors.Is(err, ErrInUse) || try == lockTries {
			return err
		}
		time.Sleep(lockPause)
	}
}

// HoldsLock reports whether this Drive has the lock.
func (d *Drive) HoldsLock() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lock != nil
}

// Unlock releases the lock, if the Drive has it. It does not wait, because closing the last file of a
// detached volume can block on its device. Close waits for the release.
func (d *Drive) Unlock() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if lock := d.lock; lock != nil {
		d.lock = nil
		d.unlocking.Store(true)
		go func() {
			defer d.unlocking.Store(false)
			_ = lock.Close() // the process releases it at the latest when it exits
		}()
	}
}

// lockDirectory locks the directory itself where the system can, because that changes nothing on the
// drive, and so also works if it is read-only or full. Elsewhere it locks a file in the directory. It
// returns neither a lock nor an error if there is no room for that file, which no other process can have locked then.
func lockDirectory(fs vfs.FS, dir string) (io.Closer, error) {
	lock, err := flockDirectory(fs, dir)
	if !errors.Is(err, errors.ErrUnsupported) {
		return lock, err
	}
	lock, err = fs.Lock(fs.PathJoin(dir, LockFile))
	switch {
	case err == nil:
		return lock, nil
	case IsFull(err):
		return nil, nil
	case errors.Is(err, syscall.EAGAIN), runtime.GOOS == "windows" && errors.Is(err, errSharingViolation):
		return nil, ErrInUse
	}
	return nil, fmt.Errorf("lock the drive: %w", err)
}
