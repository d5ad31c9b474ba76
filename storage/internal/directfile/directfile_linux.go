package directfile

import (
	"errors"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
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
