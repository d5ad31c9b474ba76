//go:build !linux

package testenv

import "testing"

// SmallDisk skips the test, because only Linux can mount a small file system.
func SmallDisk(t *testing.T, _ int64) (dir string) {
	t.Helper()
	t.Skip("no small file system on this system")
	return ""
}
