//go:build !unix

package disk

import "io/fs"

// allocatedBytes returns how much disk space a file occupies; known is false on
// this system.
func allocatedBytes(fs.FileInfo) (bytes int64, known bool) { return 0, false }

// FileOwner returns the id of the user that owns a file; known is false on this system.
func FileOwner(fs.FileInfo) (uid int, known bool) { return 0, false }

// SameVolume reports whether two paths exist and are on one file system; it is always false on this system.
func SameVolume(_, _ string) bool { return false }
