//go:build !linux

package disk

// MayCompress reports whether the file system of a path may store more bytes than it has free.
func MayCompress(string) bool { return true }
