package blob

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
)

// TestBlobFiles: each chunk of a large blob is read from its file, and equals
// what Pebble reads.
func TestBlobFiles(t *testing.T) {
	t.Parallel()
	for _, fs := range []vfs.FS{vfs.Default, vfs.NewMem()} {
		dir := t.TempDir()
		if err := fs.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		o := testOptions(fs)
		o.FreeFloorBytes = -1
		s, err := Open(fs.PathJoin(dir, "blobs"), o)
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range []int{400, 401, 499, 500, 501, 100_000, 100_001} {
			b := content(1, n)
			cid := put(t, s, b, Mark{Generation: 1, Time: 1})
			mustHold(t, s, b)
			chunks := int64(s.lay.chunkCount(cid.Size()))
			for i := range chunks {
				for _, pool := range []*bufferPool{&chunkBuffers, &readBuffers} {
					got, ok := s.files.readChunks(cid, i, cid.Size(), pool.get(s.lay))
					if want := b[i*s.lay.chunk : min(int64(n), (i+pool.chunks)*s.lay.chunk)]; !ok || !bytes.Equal(got, want) {
						t.Fatalf("%d chunks from %d on of %d bytes: read %t, %d bytes", pool.chunks, i, n, ok, len(got))
					}
				}
			}
			if got, ok := s.files.readChunks(cid, 1, 2*s.lay.chunk, readBuffers.get(s.lay)); !ok || int64(len(got)) != s.lay.chunk {
				t.Fatalf("a range of one chunk: read %t, %d bytes", ok, len(got))
			}
			if _, ok := s.files.readChunks(cid, chunks, cid.Size(), readBuffers.get(s.lay)); ok {
				t.Fatal("a chunk past the end is read")
			}
		}
		small := put(t, s, content(1, 300), Mark{Generation: 1, Time: 1})
		if err := s.db.Flush(); err != nil {
			t.Fatal(err)
		}
		if _, ok := s.files.readChunks(small, 0, small.Size(), chunkBuffers.get(s.lay)); ok {
			t.Fatal("a small blob is read from a file")
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if n := len(s.files.open); n != 0 {
			t.Fatalf("%d files are noted that are closed", n)
		}
	}
}

// TestBlobFileOfAnother: bytes in a file are returned only if their CRC matches
// the blob and the chunk.
func TestBlobFileOfAnother(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(vfs.NewMem()))
	one, other := content(1, 700), content(2, 700)
	a, b := put(t, s, one, Mark{Generation: 1, Time: 1}), put(t, s, other, Mark{Generation: 1, Time: 1})
	mustHold(t, s, one)
	mustHold(t, s, other)
	s.files.mu.Lock()
	s.files.open[a], s.files.open[b] = s.files.open[b], s.files.open[a]
	s.files.mu.Unlock()
	if _, ok := s.files.readChunks(a, 0, a.Size(), chunkBuffers.get(s.lay)); ok {
		t.Fatal("a chunk of another blob is taken for one")
	}
	mustHold(t, s, one)
	mustHold(t, s, other)
}

// TestBlobFileCloses: a file that Pebble has closed is no longer read.
func TestBlobFileCloses(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(vfs.NewMem()))
	cid := put(t, s, content(1, 700), Mark{Generation: 1, Time: 1})
	mustHold(t, s, content(1, 700))
	s.files.mu.Lock()
	f := s.files.open[cid]
	s.files.mu.Unlock()
	closed := blobFiles{lay: s.lay, open: map[storage.CID]*blobFile{cid: {File: f.File, cid: cid, closed: true}}}
	if _, ok := closed.readChunks(cid, 0, cid.Size(), chunkBuffers.get(s.lay)); ok {
		t.Fatal("a closed file is read")
	}
	if erased, err := s.Erase(cid, 2); err != nil || !erased {
		t.Fatalf("erased: %t, %v", erased, err)
	}
	if _, err := readAll(s, cid); storage.KindOf(err) != storage.KindNotFound {
		t.Fatalf("what is erased is read: %v", err)
	}
}
