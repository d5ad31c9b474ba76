package blob

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
)

func mustHaveRemnants(t *testing.T, s *Store, cid storage.CID, want ...storage.Remnant) {
	t.Helper()
	if got, err := s.Remnants(t.Context(), []storage.CID{cid}); err != nil || !slices.Equal(got[0], want) {
		t.Errorf("the remnants are %v, want %v: %v", got, want, err)
	}
}

// unreadableChunks returns the numbers of the chunks of a blob that OpenRemnant does not return.
func unreadableChunks(t *testing.T, s *Store, b []byte) (numbers []int) {
	t.Helper()
	for i, chunk := range slices.Collect(slices.Chunk(b, int(testLayout.chunk))) {
		r, err := s.OpenRemnant(t.Context(), storage.SumCID(b), int64(i)*testLayout.chunk, int64(len(chunk)))
		if err != nil {
			numbers = append(numbers, i)
			continue
		}
		got, err := io.ReadAll(r)
		if err = errors.Join(err, r.Close()); err != nil || !bytes.Equal(got, chunk) {
			t.Errorf("chunk %d has %d other bytes: %v", i, len(got), err)
		}
	}
	return numbers
}

func TestQuarantinedFileServesItsIntactChunks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, s, _, blobs := startWithDrives(t)
		b := blobs[0]
		cid, file := storage.SumCID(b), fileOf(s, b)
		mustHaveRemnants(t, s, cid, storage.Remnant{Name: cid})
		damaged := readFile(t, m.mem, file)
		damaged[bytes.Index(damaged, b[testLayout.chunk:][:20])]++
		writeFile(t, m.mem, file, damaged)
		for range 2 { // before and after the quarantine
			if got := unreadableChunks(t, s, b); !slices.Equal(got, []int{1}) {
				t.Errorf("the unreadable chunks are %v", got)
			}
			mustHaveRemnants(t, s, cid, storage.Remnant{Name: cid, Suspect: true})
		}
		writeFile(t, m.mem, file, damaged[:testLayout.blockOffset(1)])
		if got := unreadableChunks(t, s, b); got[0] != 1 {
			t.Errorf("the unreadable chunks of a truncated file are %v", got)
		}
		must(t, m.mem.Remove(file))
		mustHaveRemnants(t, s, cid)
	})
}

func TestFileWithoutARowIsARemnant(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, s, _, blobs := startWithDrives(t)
		cid := storage.SumCID(blobs[0])
		must(t, s.deleteIndexRow(cid, pebble.NoSync))
		s.RequestScans()
		mustHaveRemnants(t, s, cid, storage.Remnant{Name: cid, Suspect: true})
		if got := unreadableChunks(t, s, blobs[0]); len(got) > 0 {
			t.Errorf("the unreadable chunks are %v", got)
		}
	})
}
