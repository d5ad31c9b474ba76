package pebbledb

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// meteredFS counts what happens to WALs. Its files have a descriptor, so Pebble preallocates them as on a real disk.
type meteredFS struct {
	vfs.FS

	preallocateErr, zerosErr error

	growingSyncs, zeros, largestZeroWrite, end atomic.Int64
}

func (fs *meteredFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return f, err
	}
	return &meteredWAL{File: f, fs: fs}, nil
}

type meteredWAL struct {
	vfs.File

	fs         *meteredFS
	syncedSize int64
}

func (*meteredWAL) Fd() uintptr { return 1 << 20 }

func (f *meteredWAL) Preallocate(_, _ int64) error { return f.fs.preallocateErr }

func (f *meteredWAL) WriteAt(p []byte, at int64) (int, error) {
	if f.fs.zerosErr != nil {
		return 0, f.fs.zerosErr
	}
	n := int64(len(p))
	f.fs.zeros.Add(n)
	f.fs.largestZeroWrite.Store(max(n, f.fs.largestZeroWrite.Load()))
	f.fs.end.Store(max(at+n, f.fs.end.Load()))
	return f.File.WriteAt(p, at)
}

func (f *meteredWAL) SyncData() error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.Size() > f.syncedSize {
		f.fs.growingSyncs.Add(1)
	}
	f.syncedSize = info.Size()
	return f.File.SyncData()
}

func walOptions(fs vfs.FS, memTableBytes uint64) *pebble.Options {
	return &pebble.Options{
		FS: OrderedFS(fs), FormatMajorVersion: pebble.FormatTableFormatV6, MemTableSize: memTableBytes,
		Logger: Log{Logger: slog.New(slog.DiscardHandler)},
	}
}

func rowKey(i int) []byte { return fmt.Appendf(nil, "%06d", i) }

// writeRows writes rows of one size to a new database, and syncs each.
func writeRows(t *testing.T, fs vfs.FS, memTableBytes uint64, rows, size int) {
	t.Helper()
	db, err := pebble.Open("db", walOptions(ZeroAheadFS(fs), memTableBytes))
	if err != nil {
		t.Fatal(err)
	}
	for i := range rows {
		if err := db.Set(rowKey(i), make([]byte, size), pebble.Sync); err != nil {
			t.Fatal(err)
		}
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestFewSyncsExtendTheWAL(t *testing.T) {
	t.Parallel()
	fs := &meteredFS{FS: vfs.NewMem()}
	writeRows(t, fs, 4<<20, 200, 500)
	if n := fs.growingSyncs.Load(); n > 5 {
		t.Errorf("%d of 200 syncs extended the WAL", n)
	}
	if n := fs.largestZeroWrite.Load(); n > 4096 {
		t.Errorf("%d zeros were written at a time", n)
	}
}

func TestIdleWALStaysSmall(t *testing.T) {
	t.Parallel()
	fs := &meteredFS{FS: vfs.NewMem()}
	writeRows(t, fs, 4<<20, 3, 20)
	if n := fs.zeros.Load(); n > 8<<10 {
		t.Errorf("three short rows got %d zeros", n)
	}
}

func TestBulkWritesGetNoZeros(t *testing.T) {
	t.Parallel()
	fs := &meteredFS{FS: vfs.NewMem()}
	writeRows(t, fs, 16<<20, 3, bulkSyncBytes)
	if n := fs.zeros.Load(); n > 8<<10 { // a trailer gets some
		t.Errorf("large rows got %d zeros", n)
	}
}

func TestZerosTakeNoFreeSpace(t *testing.T) {
	t.Parallel()
	full := &meteredFS{FS: vfs.NewMem(), preallocateErr: syscall.ENOSPC}
	writeRows(t, full, 4<<20, 10, 500)
	if n := full.zeros.Load(); n > 0 {
		t.Errorf("%d zeros were written outside the preallocated space of a full disk", n)
	}

	const memTableBytes = 256 << 10
	small := &meteredFS{FS: vfs.NewMem()}
	writeRows(t, small, memTableBytes, 3, 30<<10)
	if end := small.end.Load(); end == 0 || end > memTableBytes*11/10 {
		t.Errorf("the zeros end at %d, outside the preallocated space", end)
	}
}

func TestFailedZerosFailNoWrite(t *testing.T) {
	t.Parallel()
	writeRows(t, &meteredFS{FS: vfs.NewMem(), zerosErr: syscall.ENOSPC}, 4<<20, 10, 500)
}

// rowValue has no zeros, so that zeros in its place cannot go unnoticed.
func rowValue(i int) []byte { return bytes.Repeat([]byte{byte(1 + i%255)}, 1+i*i*37%9000) }

// TestPowerLossWithZerosAhead cuts the power before each file operation, while WALs are created, extended and reused.
// Pebble must find every acknowledged row without ZeroAheadFS, as in a version that does not have it.
func TestPowerLossWithZerosAhead(t *testing.T) {
	t.Parallel()
	const memTableBytes, rows = 64 << 10, 70
	mem := vfs.NewCrashableMem()
	if err := Create(mem, "db", walOptions(mem, memTableBytes)); err != nil {
		t.Fatal(err)
	}

	type cut struct {
		disk  *vfs.MemFS
		acked int
	}
	var (
		mu          sync.Mutex // protects the variables below
		cuts        []cut
		acked       int
		zeros, uses int
		rng         = rand.New(rand.NewPCG(1, 2))
	)
	cutting := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() != errorfs.OpIsWrite {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		if op.Kind == errorfs.OpFileWriteAt {
			zeros++
		}
		if op.Kind == errorfs.OpReuseForWrite {
			uses++
		}
		survives := []int{0, 50, 100}[len(cuts)%3]
		cuts = append(cuts, cut{mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: survives, RNG: rng}), acked})
		return nil
	}))
	db, err := Open(cutting, "db", walOptions(ZeroAheadFS(cutting), memTableBytes))
	if err != nil {
		t.Fatal(err)
	}
	for i := range rows {
		if err := db.Set(rowKey(i), rowValue(i), pebble.Sync); err != nil {
			t.Fatal(err)
		}
		mu.Lock()
		acked++
		mu.Unlock()
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if zeros == 0 || uses == 0 {
		t.Fatalf("%d writes of zeros and %d reused WALs: the test needs both", zeros, uses)
	}

	for i, c := range cuts {
		// The first opening adds a WAL, so the second finds the one with the zeros no longer the newest.
		disk := c.disk
		for range 2 {
			if disk, err = checkRowsAndCut(disk, c.acked); err != nil {
				t.Fatalf("an acknowledged row is lost after cut %d: %v", i, err)
			}
		}
	}
}

// checkRowsAndCut opens the database and reads its first rows. It returns what a power loss would then leave.
func checkRowsAndCut(disk *vfs.MemFS, rows int) (*vfs.MemFS, error) {
	db, err := Open(disk, "db", walOptions(disk, 64<<10))
	if err != nil {
		return nil, err
	}
	defer func() { _ = db.Close() }()
	for i := range rows {
		value, closer, err := db.Get(rowKey(i))
		if err != nil {
			return nil, fmt.Errorf("row %d: %w", i, err)
		}
		intact := bytes.Equal(value, rowValue(i))
		_ = closer.Close()
		if !intact {
			return nil, fmt.Errorf("row %d has changed", i)
		}
	}
	return disk.CrashClone(vfs.CrashCloneCfg{}), nil
}
