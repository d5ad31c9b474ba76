package simdisk_test

import (
	"io/fs"
	"maps"
	"math/rand/v2"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
	"ringbin/testcluster/internal/simdisk"
)

func open(files vfs.FS, name string) error {
	f, err := files.Open(name)
	if err != nil {
		return err
	}
	return f.Close()
}

func TestReadOnlyDrive(t *testing.T) {
	m, files := twoDrives(t)
	early, err := files.Create("/mnt/0/early", vfs.WriteCategoryUnspecified)
	wantError(t, "create", err, nil)
	m.Drives()[0].ChangeFaults(func(f *simdisk.DriveFaults) { f.ReadOnly = true })
	_, err = early.Write([]byte{1})
	wantError(t, "write to an open file", err, syscall.EROFS)
	wantError(t, "new file", durable.WriteFile(files, "/mnt/0/b", nil), syscall.EROFS)
	wantError(t, "rename", files.Rename("/mnt/0/a", "/mnt/0/b"), syscall.EROFS)
	wantError(t, "remove", files.Remove("/mnt/0/a"), syscall.EROFS)
	wantError(t, "existing directory", files.MkdirAll("/mnt/0", 0o700), nil)
	wantError(t, "read", open(files, "/mnt/0/a"), nil)
}

func TestDriveWithoutInodes(t *testing.T) {
	m, files := twoDrives(t)
	m.Drives()[0].ChangeFaults(func(f *simdisk.DriveFaults) { f.NoInodes = true })
	wantError(t, "new file", durable.WriteFile(files, "/mnt/0/b", nil), syscall.ENOSPC)
	wantError(t, "new directory", files.MkdirAll("/mnt/0/dir", 0o700), syscall.ENOSPC)
	wantError(t, "rename", files.Rename("/mnt/0/a", "/mnt/0/b"), nil)
	if u, err := files.GetDiskUsage("/mnt/0"); err != nil || u.AvailBytes != 40 {
		t.Errorf("usage: %+v, %v", u, err)
	}
}

func TestReownedFiles(t *testing.T) {
	m, files := twoDrives(t)
	wantError(t, "directory", files.MkdirAll("/mnt/0/dir/sub", 0o700), nil)
	m.Drives()[0].Reown("/a", "/dir")
	wantError(t, "stat of the file", stat(files, "/mnt/0/a"), nil)
	wantError(t, "read of the file", open(files, "/mnt/0/a"), fs.ErrPermission)
	wantError(t, "read of the directory", open(files, "/mnt/0/dir"), fs.ErrPermission)
	wantError(t, "stat below it", stat(files, "/mnt/0/dir/sub"), fs.ErrPermission)
	wantError(t, "rename into it", files.Rename("/mnt/0/a", "/mnt/0/dir/a"), fs.ErrPermission)
	wantError(t, "replacing the file", durable.WriteFile(files, "/mnt/0/a", nil), nil)
	wantError(t, "read of the new file", open(files, "/mnt/0/a"), nil)
	m.Drives()[0].RestoreOwner()
	wantError(t, "stat after chown", stat(files, "/mnt/0/dir/sub"), nil)
}

func TestPartialCopyIsDurable(t *testing.T) {
	m, files := twoDrives(t)
	wantError(t, "second file", durable.WriteFile(files, "/mnt/0/b", make([]byte, 10)), nil)
	source, target := m.Drives()[0], m.Drives()[1]
	wantError(t, "copy", target.CopyFrom(source, func(name string, _ int64) int64 { return map[string]int64{"/a": 30, "/b": -1}[name] }), nil)
	m.LosePower(0, nil, func() {})
	if got, want := target.Files(), map[string]int64{"/a": 30}; !maps.Equal(got, want) {
		t.Errorf("files: got %v, want %v", got, want)
	}
}

func TestPowerLossAtAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, earlier := twoDrives(t)
		m.EndProcess()
		files, reached, result := m.FS(vfs.NewMem()), m.BlockWritesAfter(1), make(chan error)
		wantError(t, "the permitted write", files.MkdirAll("/mnt/0/dir", 0o700), nil)
		go func() { result <- files.Remove("/mnt/0/a") }()
		<-reached
		m.LosePower(100, rand.New(rand.NewPCG(0, 0)), func() {})
		wantError(t, "the blocked write", <-result, syscall.EIO)
		wantError(t, "a process that started earlier", stat(earlier, "/mnt/0/a"), syscall.EIO)
		wantError(t, "a write after the boot", m.FS(vfs.NewMem()).Remove("/mnt/0/a"), nil)
	})
}
