package disk

import (
	"bytes"
	"compress/gzip"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/testcluster/testenv"
)

// smallDisk is a file system that reports a settable amount of free space.
type smallDisk struct {
	vfs.FS

	total, free uint64
}

func (d *smallDisk) Unwrap() vfs.FS { return d.FS }

func (d *smallDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: d.free, TotalBytes: d.total, UsedBytes: d.total - d.free}, nil
}

// TestBallast checks that half of the ballast is released when the disk is full, before any
// database is opened. It is created again when there is space. Until then no
// content is taken.
func TestBallast(t *testing.T) {
	t.Parallel()
	const size, floor = 4 << 20, 10 << 20
	disk := &smallDisk{FS: vfs.Default, total: 1 << 30, free: 512 << 20}
	path := filepath.Join(t.TempDir(), "ballast")
	open := func() *Ballast {
		b, err := OpenBallast(disk, path, size, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	b := open()
	var full []bool
	b.AttachStore(func(f bool) { full = append(full, f) })
	st, err := os.Stat(path)
	if err != nil || st.Size() != size || b.IsReleased() {
		t.Fatalf("created: %v %v", st, err)
	}
	if sys := blocksOf(t, path); sys < size {
		t.Errorf("it takes up %d bytes, want %d", sys, size)
	}
	b.adjustToFreeSpace(size-1, floor)
	if left := blocksOf(t, path); left < size/2 || left >= size || !b.IsReleased() {
		t.Errorf("the disk is full, and the ballast has %d bytes", left)
	}
	b.adjustToFreeSpace(floor+2*size-1, floor) // too little: the ballast would soon be deleted again
	if !b.IsReleased() {
		t.Error("created without room")
	}
	b.adjustToFreeSpace(floor+2*size, floor)
	if b.IsReleased() {
		t.Error("not created again")
	}
	if want := []bool{false, true, true, false}; !slices.Equal(full, want) {
		t.Errorf("the store was told %v, want %v", full, want)
	}
	// A node that starts on a full disk frees the space before it opens anything.
	disk.free = size - 1
	for range 2 { // the second start keeps the other half
		if b = open(); !b.IsReleased() || sizeOf(t, path) != size/2 {
			t.Errorf("started on a full disk: %d bytes of ballast", sizeOf(t, path))
		}
	}
	disk.free = 512 << 20
	b = open()
	b.Release()
	b.Release()
	if !b.IsReleased() {
		t.Error("not out")
	}
}

// lazyFS reports success when it should reserve space, and reserves nothing.
type lazyFS struct {
	smallDisk

	onWrite func() // is called before each write; may be nil
}

type lazyFile struct {
	vfs.File

	onWrite func()
}

func (lazyFile) Preallocate(int64, int64) error { return nil }

func (f lazyFile) WriteAt(p []byte, at int64) (int, error) {
	if f.onWrite != nil {
		f.onWrite()
	}
	return f.File.WriteAt(p, at)
}

func (f *lazyFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.smallDisk.OpenReadWrite(name, c, o...)
	return lazyFile{file, f.onWrite}, err
}

// TestBallastWhereNothingIsReserved checks that the ballast is filled with
// incompressible bytes where reserving has no effect. A ballast without data, from
// an older version, is replaced.
func TestBallastWhereNothingIsReserved(t *testing.T) {
	t.Parallel()
	const size = 4 << 20
	path := filepath.Join(t.TempDir(), "ballast")
	hole := make([]byte, size)
	hole[size-1] = ballastReserved
	f, err := os.Create(path)
	if err == nil {
		_, err = f.WriteAt(hole[size-1:], size-1)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	disk := &lazyFS{smallDisk: smallDisk{FS: vfs.Default, total: 1 << 30, free: 512 << 20}}
	b, err := OpenBallast(disk, path, size, slog.New(slog.DiscardHandler))
	if err != nil || b.IsReleased() {
		t.Fatal("not created", err)
	}
	if got := blocksOf(t, path); got < size {
		t.Errorf("it takes up %d bytes, want %d", got, size)
	}
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err = w.Write(content)
	if err = errors.Join(err, w.Close()); err != nil || compressed.Len() < size {
		t.Errorf("%d bytes compress to %d: %v", size, compressed.Len(), err)
	}
	if b, err = OpenBallast(disk, path, size, slog.New(slog.DiscardHandler)); err != nil || b.IsReleased() {
		t.Fatal("out after a restart", err)
	}
	if again, err := os.ReadFile(path); err != nil || !bytes.Equal(again, content) {
		t.Error("it is written again at each start", err)
	}
}

// TestIsOutWhileFilling checks that a node can report its status while it fills the ballast.
func TestIsOutWhileFilling(t *testing.T) {
	t.Parallel()
	const size = 4 << 20
	disk := &lazyFS{smallDisk: smallDisk{FS: vfs.Default, total: 1 << 30, free: size - 1}}
	b, err := OpenBallast(disk, filepath.Join(t.TempDir(), "ballast"), size, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	writes := 0
	disk.onWrite = func() {
		writes++
		out := make(chan bool, 1)
		go func() { out <- b.IsReleased() }()
		select {
		case is := <-out:
			if !is {
				t.Error("in, before it is whole")
			}
		case <-time.After(testenv.Scale(10 * time.Second)):
			t.Fatal("IsReleased waits for the disk")
		}
	}
	b.adjustToFreeSpace(2*size, 0)
	if b.IsReleased() || writes == 0 {
		t.Errorf("not created after %d writes", writes)
	}
}

// blocksOf returns how much disk space a file occupies.
func blocksOf(t *testing.T, path string) int64 {
	t.Helper()
	st, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	sys, ok := st.Sys().(*syscall.Stat_t)
	if !ok {
		t.Fatal("no blocks")
	}
	return sys.Blocks * 512
}
