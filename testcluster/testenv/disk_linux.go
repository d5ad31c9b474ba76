package testenv

import (
	"fmt"
	"syscall"
	"testing"
)

// SmallDisk mounts a file system of the given size. It skips the test if that is not
// allowed.
func SmallDisk(t *testing.T, bytes int64) (dir string) {
	t.Helper()
	dir = t.TempDir()
	if err := syscall.Mount("ringbin-test", dir, "tmpfs", 0, fmt.Sprintf("size=%d,mode=700", bytes)); err != nil {
		t.Skipf("no small file system on this machine (mount needs root): %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
		}
	})
	return dir
}
