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

// cachedUploadSize is the size of a large blob, of which two fit into the memory of a store from openWithUploadCache.
const cachedUploadSize = 1001

func openWithUploadCache(t *testing.T) *Store {
	t.Helper()
	s := openTest(t, testOptions(vfs.NewMem()))
	s.uploadCache.bytesMax = 2 * cachedUploadSize
	return s
}

func upload(t *testing.T, s *Store, seed uint64) []byte {
	t.Helper()
	b := content(seed, cachedUploadSize)
	if _, err := s.PutVerified(t.Context(), storage.SumCID(b), bytes.NewReader(b), Mark{}); err != nil {
		t.Fatal(err)
	}
	return b
}

func wantCached(t *testing.T, s *Store, when string, size int64, blobs ...[]byte) {
	t.Helper()
	s.uploadCache.mu.Lock()
	defer s.uploadCache.mu.Unlock()
	for i, b := range blobs {
		if s.uploadCache.blobs[storage.SumCID(b)] == nil {
			t.Errorf("%s: blob %d is not in memory", when, i)
		}
	}
	if len(s.uploadCache.blobs) != len(blobs) || s.uploadCache.bytes != size {
		t.Errorf("%s: %d blobs and %d bytes, want %d and %d", when, len(s.uploadCache.blobs), s.uploadCache.bytes, len(blobs), size)
	}
}

func TestWhatStaysInMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openWithUploadCache(t)
		repaired := content(9, cachedUploadSize)
		if _, err := s.Put(t.Context(), storage.SumCID(repaired), bytes.NewReader(repaired), Mark{}); err != nil {
			t.Fatal(err)
		}
		cut := content(8, cachedUploadSize)
		if _, err := s.PutVerified(t.Context(), storage.SumCID(cut), io.MultiReader(bytes.NewReader(cut), iotest.ErrReader(io.ErrUnexpectedEOF)), Mark{}); err == nil {
			t.Fatal("an upload without its end was stored")
		}
		wantCached(t, s, "after a repair and a failed upload", 0)

		a, b := upload(t, s, 1), upload(t, s, 2)
		upload(t, s, 3)
		wantCached(t, s, "unread blobs stay", 2*cachedUploadSize, a, b)
		mustHold(t, s, a)
		c := upload(t, s, 4)
		wantCached(t, s, "a blob that was read makes room", 2*cachedUploadSize, b, c)
		mustHold(t, s, a)
		mustHold(t, s, c)

		slow, err := s.Open(t.Context(), storage.SumCID(b), 0, -1)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(uploadCacheTTL)
		synctest.Wait()
		wantCached(t, s, "a reader keeps its blob's memory", cachedUploadSize)
		last := upload(t, s, 5)
		if got, err := io.ReadAll(slow); err != nil || !bytes.Equal(got, b) {
			t.Errorf("the slow reader got other bytes: %v", err)
		}
		_ = slow.Close()
		if _, err := s.EraseIf(t.Context(), storage.SumCID(last), func(storage.BlobInfo) (bool, error) { return true, nil }); err != nil {
			t.Fatal(err)
		}
		wantCached(t, s, "after an erasure", 0)
	})
}

// TestUploadCacheRanges reads ranges from memory, also after a bit has flipped there (invariant I2).
func TestUploadCacheRanges(t *testing.T) {
	t.Parallel()
	s := openWithUploadCache(t)
	b := upload(t, s, 1)
	cid := storage.SumCID(b)
	kept := s.uploadCache.acquireEntry(cid)
	defer s.uploadCache.release(kept)
	for _, flip := range []byte{0, 1} {
		kept.content[250] ^= flip
		for _, at := range [][2]int64{{0, cachedUploadSize}, {1, 99}, {99, 2}, {250, 1}, {150, 851}, {1000, 1}} {
			r, err := s.Open(t.Context(), cid, at[0], at[1])
			if err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(r); err != nil || r.cached != kept || !bytes.Equal(got, b[at[0]:at[0]+at[1]]) {
				t.Errorf("range %v with flip %d: %d bytes, %v", at, flip, len(got), err)
			}
			_ = r.Close()
		}
	}
}
