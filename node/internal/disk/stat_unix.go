//go:build unix

package disk

import (
	"io/fs"
	"syscall"
)

// allocatedBytes returns how much disk space a file occupies.
func allocatedBytes(st fs.FileInfo) (bytes int64, known bool) {
	const blockBytes = 512 // Stat_t counts such blocks, whatever the file system uses
	sys, ok := st.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return int64(sys.Blocks) * blockBytes, true //nolint:unconvert // of another type on some systems
}

// FileOwner returns the id of the user that owns a file.
func FileOwner(st fs.FileInfo) (uid int, known bool) {
	if sys, ok := st.Sys().(*syscall.Stat_t); ok {
		return int(sys.Uid), true
	}
	return 0, false
}

// SameVolume reports whether two paths exist and are on one file system.
func SameVolume(a, b string) bool {
	var x, y syscall.Stat_t
	return syscall.Stat(a, &x) == nil && syscall.Stat(b, &y) == nil && x.Dev == y.Dev
}
