package simdisk_test

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
	"ringbin/testcluster/internal/simdisk"
)

// twoDrives returns a machine with drives of 100 bytes at /mnt/0 and /mnt/1. The first has the file "a" of 60 bytes.
func twoDrives(t *testing.T) (*simdisk.Mounts, vfs.FS) {
	t.Helper()
	m := simdisk.NewMounts("/mnt")
	for range 2 {
		_, err := m.Add(simdisk.NewDrive(100))
		wantError(t, "mount", err, nil)
	}
	files := m.FS(vfs.NewMem())
	wantError(t, "first write", durable.WriteFile(files, "/mnt/0/a", make([]byte, 60)), nil)
	return m, files
}

func wantError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func stat(files vfs.FS, name string) error {
	_, err := files.Stat(name)
	return err
}

func TestDrivesAreSeparateVolumes(t *testing.T) {
	_, files := twoDrives(t)
	if u, err := files.GetDiskUsage("/mnt/0"); err != nil || u != (vfs.DiskUsage{AvailBytes: 40, TotalBytes: 100, UsedBytes: 60}) {
		t.Errorf("usage: %+v, %v", u, err)
	}
	wantError(t, "link to another drive", files.Link("/mnt/0/a", "/mnt/1/a"), syscall.EXDEV)
	wantError(t, "rename to the disk", files.Rename("/mnt/0/a", "/a"), syscall.EXDEV)
	wantError(t, "write beyond the size", durable.WriteFile(files, "/mnt/0/b", make([]byte, 60)), syscall.ENOSPC)
	wantError(t, "write to the other drive", durable.WriteFile(files, "/mnt/1/b", make([]byte, 60)), nil)
	wantError(t, "remove", files.Remove("/mnt/0/a"), nil)
	wantError(t, "write after the removal", durable.WriteFile(files, "/mnt/0/b", make([]byte, 60)), nil)
}

func TestPulledDriveLeavesMountPoint(t *testing.T) {
	m, files := twoDrives(t)
	open, err := files.Open("/mnt/0/a")
	if err != nil {
		t.Fatal(err)
	}
	m.Drives()[0].ChangeFaults(func(f *simdisk.DriveFaults) { f.Pulled = true })
	wantError(t, "file of a pulled drive", stat(files, "/mnt/0/a"), fs.ErrNotExist)
	wantError(t, "write to the mount point", durable.WriteFile(files, "/mnt/0/b", nil), nil)
	m.Drives()[0].ChangeFaults(func(f *simdisk.DriveFaults) { f.Pulled = false })
	wantError(t, "file after the return", stat(files, "/mnt/0/a"), nil)
	_, err = open.Read(make([]byte, 1))
	wantError(t, "file that was open", err, syscall.EIO)
	if got := m.Strays(); !slices.Equal(got, []string{"/mnt/0/b"}) {
		t.Errorf("strays: %q", got)
	}
}

func TestDrivesLosePower(t *testing.T) {
	m, before := twoDrives(t)
	_, err := before.Create("/mnt/0/unsynced", vfs.WriteCategoryUnspecified)
	wantError(t, "create", err, nil)
	m.LosePower(0, rand.New(rand.NewPCG(1, 1)), func() {})
	wantError(t, "the old process", stat(before, "/mnt/0/a"), syscall.EIO)
	if got := m.Drives()[0].Files(); len(got) != 1 || got["/a"] != 60 {
		t.Errorf("files: %v", got)
	}
}

func TestHungDriveBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, files := twoDrives(t)
		hang := func(on bool) { m.Drives()[0].ChangeFaults(func(f *simdisk.DriveFaults) { f.Hung = on }) }
		for _, c := range []struct {
			end  func()
			want error
		}{{func() { hang(false) }, nil}, {m.EndProcess, syscall.EIO}} {
			hang(true)
			done := make(chan error, 1)
			go func() { done <- stat(files, "/mnt/0/a") }()
			if synctest.Wait(); len(done) > 0 {
				t.Fatal("the operation has returned")
			}
			wantError(t, "the other drive", stat(files, "/mnt/1"), nil)
			c.end()
			wantError(t, "the blocked operation", <-done, c.want)
		}
	})
}
