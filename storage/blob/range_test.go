package blob

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
)

// TestRangesAtChunkBorders (invariant I2): each range returns exactly its bytes of the content.
func TestRangesAtChunkBorders(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(vfs.NewMem()))
	for _, size := range append([]int{0, 1, 64}, borderSizes...) {
		b := content(1, size)
		cid := put(t, s, b, Mark{Generation: 1})
		offsets := []int{0, 1, 99, 100, 101, 150, 199, 200, 300, 399, size - 1, size}
		lengths := []int{-1, 0, 1, 99, 100, 101, 200, 201, size}
		for _, offset := range offsets {
			for _, length := range lengths {
				if offset < 0 || offset > size || length > size-offset {
					continue
				}
				end := offset + length
				if length < 0 {
					end = size
				}
				for _, writeTo := range []bool{false, true} {
					got, err := readRange(s, cid, int64(offset), int64(length), writeTo)
					if err != nil || !bytes.Equal(got, b[offset:end]) {
						t.Fatalf("%d bytes, %d from %d: %d bytes, %v", size, length, offset, len(got), err)
					}
				}
				r, err := s.Open(t.Context(), cid, int64(offset), int64(length))
				if err != nil {
					t.Fatal(err)
				}
				got, err := readByTurns(r)
				if err = errors.Join(err, r.Close()); err != nil || !bytes.Equal(got, b[offset:end]) {
					t.Fatalf("%d bytes, %d from %d, in parts: %d bytes, %v", size, length, offset, len(got), err)
				}
			}
		}
	}
}

// readByTurns alternates between Next and Read.
func readByTurns(r interface {
	io.Reader
	Next() ([]byte, error)
},
) ([]byte, error) {
	var all []byte
	for own := make([]byte, 70); ; {
		part, err := r.Next()
		all = append(all, part...)
		if err == nil {
			var n int
			n, err = r.Read(own)
			all = append(all, own[:n]...)
		}
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return all, err
		}
	}
}

func TestRangesOutsideTheContent(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(vfs.NewMem()))
	for _, size := range []int{0, 10, 100, 300, 700} {
		cid := put(t, s, content(2, size), Mark{})
		n := int64(size)
		for _, r := range [][2]int64{{-1, 1}, {n + 1, -1}, {n + 1, 0}, {n, 1}, {0, n + 1}, {1, n}, {0, 1<<63 - 1}, {1<<63 - 1, 1<<63 - 1}} {
			if _, err := s.Open(t.Context(), cid, r[0], r[1]); storage.KindOf(err) != storage.KindRange {
				t.Errorf("%d bytes, %d from %d: %v", size, r[1], r[0], err)
			}
		}
	}
	if _, err := s.Open(t.Context(), storage.SumCID(content(3, 200)), 0, -1); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("a blob that was never put: %v", err)
	}
}

// TestReadInSmallSteps: reads of any size, even of one byte, return the same
// content.
func TestReadInSmallSteps(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(vfs.NewMem()))
	b := content(4, 777)
	cid := put(t, s, b, Mark{})
	for _, step := range []int{1, 7, 99, 100, 101, 1000} {
		r, err := s.Open(t.Context(), cid, 5, 700)
		if err != nil {
			t.Fatal(err)
		}
		var got []byte
		for buf := make([]byte, step); ; {
			n, err := r.Read(buf)
			got = append(got, buf[:n]...)
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := r.Close(); err != nil || !bytes.Equal(got, b[5:705]) {
			t.Errorf("steps of %d give %d other bytes, %v", step, len(got), err)
		}
	}
}

type failingWriter struct{ left int }

var errWriter = errors.New("the client is gone")

func (w *failingWriter) Write(p []byte) (int, error) {
	if len(p) > w.left {
		return w.left, errWriter
	}
	w.left -= len(p)
	return len(p), nil
}

// TestManyReaders: only some readers that are open at the same time have large buffers. All return
// the right bytes.
func TestManyReaders(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(vfs.NewMem()))
	b := content(5, 900)
	cid := put(t, s, b, Mark{})
	ctx, cancel := context.WithCancel(t.Context())
	var readers []*Reader
	for i := range s.readBuffersMax() + 3 {
		r, err := s.Open(ctx, cid, 0, -1)
		if err != nil {
			t.Fatal(err)
		}
		readers = append(readers, r)
		part, err := r.Next()
		want := s.lay.chunk
		if i < s.readBuffersMax() {
			want *= readChunks
		}
		if err != nil || !bytes.Equal(part, b[:want]) {
			t.Fatalf("reader %d returns %d bytes, want %d: %v", i, len(part), want, err)
		}
	}
	if rest, err := io.ReadAll(readers[len(readers)-1]); err != nil || !bytes.Equal(rest, b[s.lay.chunk:]) {
		t.Errorf("%d bytes follow, %v", len(rest), err)
	}
	cancel()
	for _, r := range readers {
		_, _ = r.Next()
		_ = r.Close()
	}
	if n := s.large.Load(); n != 0 {
		t.Errorf("%d large buffers are in use after all readers were closed", n)
	}
}

func TestReaderEnds(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(vfs.NewMem()))
	b := content(5, 900)
	cid := put(t, s, b, Mark{})

	r, err := s.Open(t.Context(), cid, 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	if n, err := r.WriteTo(&failingWriter{left: 250}); n != 250 || !errors.Is(err, errWriter) {
		t.Errorf("WriteTo = %d, %v", n, err)
	}
	if rest, err := io.ReadAll(r); err != nil || !bytes.Equal(rest, b[250:]) {
		t.Errorf("after a failed WriteTo %d bytes follow, %v", len(rest), err)
	}
	if err := errors.Join(r.Close(), r.Close()); err != nil {
		t.Errorf("Close twice: %v", err)
	}

	cause := errors.New("the server stops")
	ctx, cancel := context.WithCancelCause(t.Context())
	if r, err = s.Open(ctx, cid, 0, -1); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(r, make([]byte, readChunks*s.lay.chunk)); err != nil {
		t.Fatal(err)
	}
	cancel(cause)
	if _, err := r.Read(make([]byte, 1)); !errors.Is(err, cause) {
		t.Errorf("Read after the context's end: %v", err)
	}
	_ = r.Close()

	// Erased during a read: an error, and never a clean end.
	if r, err = s.Open(t.Context(), cid, 0, -1); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(r, make([]byte, readChunks*s.lay.chunk)); err != nil {
		t.Fatal(err)
	}
	if ok, err := s.Erase(cid, 1); !ok || err != nil {
		t.Fatal(ok, err)
	}
	if _, err := io.ReadAll(r); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("Read of an erased blob: %v", err)
	}
	_ = r.Close()
	mustBeEmpty(t, s)
}

// TestListOrderAndPages: List returns every blob once, in the order of Compare,
// whatever the page size.
func TestListOrderAndPages(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(vfs.NewMem()))
	var all []storage.CID
	for seed := range uint64(3) {
		for _, size := range borderSizes {
			all = append(all, put(t, s, content(seed, size), Mark{Generation: seed}))
		}
	}
	put(t, s, []byte("inline"), Mark{})
	slices.SortFunc(all, storage.CID.Compare)
	if _, _, err := s.Confirm(all[5], Mark{Generation: 77}); err != nil {
		t.Fatal(err)
	}
	for _, cid := range []storage.CID{all[9], all[len(all)-2]} { // quarantined
		if err := s.quarantineCorrupt(cid, errors.New("planted")); storage.KindOf(err) != storage.KindCorrupt {
			t.Fatal(err)
		}
	}
	for _, limit := range []int{1, 2, 7, 59, 60, 61, 1000} {
		var got []storage.CID
		for after := (*storage.CID)(nil); ; after = &got[len(got)-1] {
			page, err := s.List(after, limit)
			if err != nil || len(page) > limit {
				t.Fatalf("%d blobs, %v", len(page), err)
			}
			if len(page) == 0 {
				break
			}
			for _, info := range page {
				if want := info.CID == all[5]; want != (info.Generation == 77) {
					t.Errorf("generation %d is listed", info.Generation)
				}
				if alone, held, err := s.Stat(info.CID); info != alone || !held || err != nil {
					t.Errorf("listed %+v, alone %+v, %v", info, alone, err)
				}
				got = append(got, info.CID)
			}
		}
		if !slices.Equal(got, all) {
			t.Errorf("pages of %d list %d blobs in another order than Compare's", limit, len(got))
		}
	}
	// After CIDs that are not held, inline ones included.
	for _, name := range []storage.CID{{}, storage.SumCID([]byte("x")), storage.SumCID(content(9, 300)), storage.SumCID(content(9, 400)), storage.SumCID(content(9, 5000))} {
		page, err := s.List(&name, 1000)
		want, _ := slices.BinarySearchFunc(all, name, storage.CID.Compare)
		if err != nil || len(page) != len(all)-want {
			t.Errorf("after %d bytes: %d blobs, want %d, %v", name.Size(), len(page), len(all)-want, err)
		}
	}
	if page, err := s.List(nil, 0); err != nil || len(page) != 0 {
		t.Errorf("a page of 0: %d blobs, %v", len(page), err)
	}
}
