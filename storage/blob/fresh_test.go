package blob

import (
	"bytes"
	"io"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
)

// freshSize is the size of a large blob, of which two fit into the memory of a store from openFresh.
const freshSize = 1001

func openFresh(t *testing.T) *Store {
	t.Helper()
	s := openTest(t, testOptions(vfs.NewMem()))
	s.fresh.bytesMax = 2 * freshSize
	return s
}

func upload(t *testing.T, s *Store, seed uint64) []byte {
	t.Helper()
	b := content(seed, freshSize)
	if _, err := s.PutVerified(t.Context(), storage.SumCID(b), bytes.NewReader(b), Mark{}); err != nil {
		t.Fatal(err)
	}
	return b
}

func wantFresh(t *testing.T, s *Store, when string, size int64, blobs ...[]byte) {
	t.Helper()
	s.fresh.mu.Lock()
	defer s.fresh.mu.Unlock()
	for i, b := range blobs {
		if s.fresh.blobs[storage.SumCID(b)] == nil {
			t.Errorf("%s: blob %d is not in memory", when, i)
		}
	}
	if len(s.fresh.blobs) != len(blobs) || s.fresh.bytes != size {
		t.Errorf("%s: %d blobs and %d bytes, want %d and %d", when, len(s.fresh.blobs), s.fresh.bytes, len(blobs), size)
	}
}

func TestWhatStaysInMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openFresh(t)
		repaired := content(9, freshSize)
		if _, err := s.Put(t.Context(), storage.SumCID(repaired), bytes.NewReader(repaired), Mark{}); err != nil {
			t.Fatal(err)
		}
		cut := content(8, freshSize)
		if _, err := s.PutVerified(t.Context(), storage.SumCID(cut), io.MultiReader(bytes.NewReader(cut), iotest.ErrReader(io.ErrUnexpectedEOF)), Mark{}); err == nil {
			t.Fatal("an upload without its end was stored")
		}
		wantFresh(t, s, "after a repair and a failed upload", 0)

		a, b := upload(t, s, 1), upload(t, s, 2)
		upload(t, s, 3)
		wantFresh(t, s, "unread blobs stay", 2*freshSize, a, b)
		mustHold(t, s, a)
		c := upload(t, s, 4)
		wantFresh(t, s, "a blob that was read makes room", 2*freshSize, b, c)
		mustHold(t, s, a)
		mustHold(t, s, c)

		slow, err := s.Open(t.Context(), storage.SumCID(b), 0, -1)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(freshFor)
		synctest.Wait()
		wantFresh(t, s, "a reader keeps its blob's memory", freshSize)
		last := upload(t, s, 5)
		if got, err := io.ReadAll(slow); err != nil || !bytes.Equal(got, b) {
			t.Errorf("the slow reader got other bytes: %v", err)
		}
		_ = slow.Close()
		if _, err := s.EraseIf(t.Context(), storage.SumCID(last), func(storage.BlobInfo) (bool, error) { return true, nil }); err != nil {
			t.Fatal(err)
		}
		wantFresh(t, s, "after an erasure", 0)
	})
}

// TestFreshRanges reads ranges from memory, also after a bit has flipped there (invariant I2).
func TestFreshRanges(t *testing.T) {
	t.Parallel()
	s := openFresh(t)
	b := upload(t, s, 1)
	cid := storage.SumCID(b)
	kept := s.fresh.open(cid)
	defer s.fresh.release(kept)
	for _, flip := range []byte{0, 1} {
		kept.content[250] ^= flip
		for _, at := range [][2]int64{{0, freshSize}, {1, 99}, {99, 2}, {250, 1}, {150, 851}, {1000, 1}} {
			r, err := s.Open(t.Context(), cid, at[0], at[1])
			if err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(r); err != nil || r.fresh != kept || !bytes.Equal(got, b[at[0]:at[0]+at[1]]) {
				t.Errorf("range %v with flip %d: %d bytes, %v", at, flip, len(got), err)
			}
			_ = r.Close()
		}
	}
}
