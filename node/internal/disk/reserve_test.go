package disk

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// quotaDisk lets a file grow only by what the ballast has freed since the file was created, as if
// another program took all other space. As with a user quota, the volume still reports free space.
type quotaDisk struct {
	smallDisk

	t       *testing.T
	ballast string
	errno   syscall.Errno
}

func (d *quotaDisk) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, category)
	return &quotaFile{File: f, disk: d, limit: sizeOf(d.t, d.ballast)}, err
}

type quotaFile struct {
	vfs.File

	disk  *quotaDisk
	limit int64 // of the ballast's size plus further writes
}

func (f *quotaFile) Write(p []byte) (int, error) {
	n, err := f.File.Write(p[:min(int64(len(p)), f.limit-sizeOf(f.disk.t, f.disk.ballast))])
	f.limit -= int64(n)
	if err == nil && n < len(p) {
		err = &os.PathError{Op: "write", Path: "file", Err: f.disk.errno}
	}
	return n, err
}

// sizeOf returns the size of a file, or 0 if it does not exist.
func sizeOf(t *testing.T, path string) int64 {
	t.Helper()
	st, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return 0
	} else if err != nil {
		t.Fatal(err)
	}
	return st.Size()
}

// TestReserve checks which writes may use which part of the ballast, on a full disk and a full quota.
func TestReserve(t *testing.T) {
	t.Parallel()
	const size = 4 << 20
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT} {
		dir := t.TempDir()
		path := filepath.Join(dir, "ballast")
		disk := &quotaDisk{smallDisk{FS: vfs.Default, total: 1 << 30, free: 512 << 20}, t, path, errno}
		b, err := OpenBallast(disk, path, size, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		write := func(category vfs.DiskWriteCategory, n int) error {
			name, data := filepath.Join(dir, "000001"), bytes.Repeat([]byte("abcdefg"), n/7)
			f, err := b.WrapFS().Create(name, category)
			if err != nil {
				t.Fatal(err)
			}
			_, err = f.Write(bytes.Clone(data))
			if got, _ := os.ReadFile(name); err == nil && !bytes.Equal(got, data) {
				t.Errorf("%v: a retried write has changed the data", errno)
			}
			return errors.Join(err, f.Close())
		}
		expect := func(what string, err, want error, left int64) {
			t.Helper()
			if got := sizeOf(t, path); !errors.Is(err, want) || got != left || !b.IsReleased() {
				t.Errorf("%v: %s: error %v with %d bytes of ballast, want %v with %d", errno, what, err, got, want, left)
			}
		}
		expect("a large compaction", write("pebble-compaction", size), errno, size/2)
		expect("a write-ahead log", write("pebble-wal", 2*firstStep), nil, size/2-3*firstStep)
		expect("another error", b.RetryWhileFull(func() error { return syscall.EIO }), syscall.EIO, size/2-3*firstStep)
		expect("endless appends", b.RetryAppendWhileFull(func() error { return errno }), errno, size/appendKeepParts)
		expect("a manifest", write("pebble-manifest", 100), nil, size/appendKeepParts-firstStep)
		expect("a large flush", write("pebble-memtable-flush", size), errno, 0)
	}
}
