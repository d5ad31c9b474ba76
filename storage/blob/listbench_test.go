//go:build unix

package blob

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/errgroup"

	"ringbin/storage"
)

// BenchmarkListing fills a store on real files, opens it again and lists it once. Syncs are skipped,
// and large blobs are only 500 bytes. RINGBIN_BLOBS_PERCENT scales the numbers of blobs.
//
//	go test -run '^$' -bench Listing -benchtime 1x -timeout 1h ./storage/blob
func BenchmarkListing(b *testing.B) {
	percent, err := strconv.Atoi(os.Getenv("RINGBIN_BLOBS_PERCENT"))
	if err != nil {
		percent = 100
	}
	for _, tt := range []struct {
		name                string
		lay                 layout
		blobs, size, drives int
	}{
		{"drives", layout{chunk: 400, tinyMax: 80, mediumMin: 400, smallMax: 400}, 1_000_000, 500, 4},
		{"tables", layout{chunk: 400, tinyMax: 80, mediumMin: 400, smallMax: 400}, 100_000, 500, 0},
		{"100KiB", defaultLayout, 20_000, 100 << 10, 0},
	} {
		b.Run(tt.name, func(b *testing.B) {
			dir, fs := b.TempDir(), &meteredFS{FS: vfs.Default}
			o := Options{FS: fs, Node: testNode, FreeFloorBytes: -1, layout: tt.lay}
			for i := range tt.drives {
				o.Drives = append(o.Drives, filepath.Join(dir, fmt.Sprint("drive", i)))
			}
			addDrives(b, fs, o.Drives...)
			blobs := tt.blobs / 100 * percent
			fillStore(b, filepath.Join(dir, "blobs"), o, blobs, tt.size)
			measureListing(b, filepath.Join(dir, "blobs"), o, fs, blobs)
		})
	}
}

func fillStore(b *testing.B, dir string, o Options, blobs, size int) {
	b.Helper()
	s, err := Open(dir, o)
	if err != nil {
		b.Fatal(err)
	}
	attach(b, s)
	completeIndex(b, s)
	var g errgroup.Group
	g.SetLimit(groupTablesMax)
	for i := range blobs {
		g.Go(func() error {
			c := make([]byte, size)
			_, _ = io.ReadFull(rand.NewChaCha8([32]byte{byte(i), byte(i >> 8), byte(i >> 16), byte(i >> 24)}), c) // never fails
			_, err := s.Put(b.Context(), storage.SumCID(c), bytes.NewReader(c), Mark{Generation: 1, Time: 1})
			return err
		})
	}
	if err := g.Wait(); err != nil {
		b.Fatal(err)
	}
	if err := s.Close(); err != nil {
		b.Fatal(err)
	}
}

func measureListing(b *testing.B, dir string, o Options, fs *meteredFS, blobs int) {
	b.Helper()
	cpu := processCPU()
	s, err := Open(dir, o)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	b.ReportMetric((processCPU() - cpu).Seconds(), "open-cpu-s")
	for !s.Stats().Counted {
		time.Sleep(10 * time.Millisecond)
	}
	b.ReportMetric((processCPU() - cpu).Seconds(), "open+count-cpu-s")
	b.ReportMetric(float64(liveHeap())/(1<<20), "heap-MiB")

	// A read-only store does not load the statistics of all tables meanwhile. Without drives, its cache is still empty.
	o.ReadOnly = true
	if err := s.Close(); err != nil {
		b.Fatal(err)
	}
	if s, err = Open(dir, o); err != nil {
		b.Fatal(err)
	}
	opened, read, start, listed := fs.blobsOpened.Load(), fs.bytesRead.Load(), time.Now(), 0
	for after := (*storage.CID)(nil); listed < blobs; {
		page, err := s.List(after, defaultPageSize)
		if err != nil || len(page) == 0 {
			b.Fatal(listed, err)
		}
		after, listed = &page[len(page)-1].CID, listed+len(page)
	}
	b.ReportMetric(time.Since(start).Seconds(), "list-s")
	b.ReportMetric(float64(fs.blobsOpened.Load()-opened), "blobs-opened")
	b.ReportMetric(float64(fs.bytesRead.Load()-read)/float64(blobs), "read-B/blob")
	b.ReportMetric(float64(blobs), "blobs")
	b.ReportMetric(0, "ns/op")
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // empties the pools that the filling has used
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func processCPU() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // never fails
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// meteredFS skips syncs, and counts the bytes read and the files of large blobs that are opened.
type meteredFS struct {
	vfs.FS
	blobsOpened, bytesRead atomic.Int64
}

func (fs *meteredFS) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return meteredFile{f, fs}, nil
}

// Create implements vfs.FS.
func (fs *meteredFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return fs.wrap(fs.FS.Create(name, c))
}

// OpenDir implements vfs.FS.
func (fs *meteredFS) OpenDir(name string) (vfs.File, error) { return fs.wrap(fs.FS.OpenDir(name)) }

// Open implements vfs.FS. The table of a large blob is recognized by the class of its first key.
func (fs *meteredFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, o...)
	if err == nil && (strings.HasSuffix(name, ".sst") || strings.Contains(name, "/drive")) {
		head := append(appendRowHead(nil, make([]byte, blobKeyBytes-chunkNumberBytes), 0)[:3], classLarge)
		got := make([]byte, len(head))
		if _, err := f.ReadAt(got, 0); err == nil && bytes.Equal(got, head) {
			fs.blobsOpened.Add(1)
		}
	}
	return fs.wrap(f, err)
}

type meteredFile struct {
	vfs.File
	fs *meteredFS
}

// ReadAt implements vfs.File.
func (f meteredFile) ReadAt(p []byte, off int64) (int, error) {
	f.fs.bytesRead.Add(int64(len(p)))
	return f.File.ReadAt(p, off)
}

// Sync implements vfs.File.
func (meteredFile) Sync() error { return nil }

// SyncData implements vfs.File.
func (meteredFile) SyncData() error { return nil }
