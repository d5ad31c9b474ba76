package directfile

import (
	"errors"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// setDirectIO turns direct I/O for a file on or off, and reports whether that succeeded. Not every
// file system supports direct I/O, and a file in memory has no descriptor.
func setDirectIO(fd uintptr, on bool) bool {
	if fd == vfs.InvalidFd {
		return !on
	}
	flags, _, errno := syscall.Syscall(syscall.SYS_FCNTL, fd, syscall.F_GETFL, 0)
	if errno != 0 {
		return false
	}
	if flags &^= syscall.O_DIRECT; on {
		flags |= syscall.O_DIRECT
	}
	_, _, errno = syscall.Syscall(syscall.SYS_FCNTL, fd, syscall.F_SETFL, flags)
	return errno == 0
}

// isDirectIOUnsupported reports whether a write failed because the file system does not
// support direct I/O.
func isDirectIOUnsupported(err error) bool { return errors.Is(err, syscall.EINVAL) }

// writeBack does nothing where the system call is not available. The first call finds that out: because it does not
// wait, it leaves any error of the disk to the fsync.
func writeBack(fd uintptr) error {
	isAvailable := fd != vfs.InvalidFd && unix.SyncFileRange(int(fd), 0, 0, unix.SYNC_FILE_RANGE_WRITE) == nil
	if !isAvailable {
		return nil
	}
	return unix.SyncFileRange(int(fd), 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
}
