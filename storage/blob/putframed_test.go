package blob

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
)

// TestPutProven (invariant I2): a body that its sender has hashed is stored only with the sender's
// end. If it is cut, or any bit flips, nothing is stored.
func TestPutProven(t *testing.T) {
	t.Parallel()
	for _, size := range []int{65, 20_000, 300_000, 600_000} {
		b := content(1, size)
		cid := storage.SumCID(b)
		sealed := sealedOf(t, cid, b, 0, cid.Size())
		s := openTest(t, testOptions(vfs.NewMem()))
		put := func(stream []byte) error {
			u := storage.NewUnframer(cid, 0, cid.Size(), bytes.NewReader(stream))
			defer u.Close()
			_, err := s.PutVerified(t.Context(), cid, u, Mark{Generation: 1})
			return err
		}
		for at := range len(sealed) {
			near := at < 2 || at > len(sealed)-int(storage.FramedSize(0))-2 || at%100_000 == 0
			if !near {
				continue
			}
			flipped := slices.Clone(sealed)
			flipped[at] ^= 4
			if put(sealed[:at]) == nil || put(flipped) == nil {
				t.Fatalf("%d bytes are kept although the stream is wrong at %d of %d", size, at, len(sealed))
			}
			if _, held, err := s.Stat(cid); held || err != nil {
				t.Fatalf("held: %t, %v", held, err)
			}
		}
		for range 2 { // the second time the blob is there already
			if err := put(sealed); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := readRange(s, cid, 0, cid.Size(), false); err != nil || !bytes.Equal(got, b) {
			t.Errorf("%d bytes are read of %d: %v", len(got), size, err)
		}
		if put(sealed[:len(sealed)-1]) == nil {
			t.Error("a copy that is there is confirmed by a stream without an end")
		}
	}
}

// TestPutProvenByALiar: a member that confirms the wrong bytes is believed. Any
// node that hashes them finds out.
func TestPutProvenByALiar(t *testing.T) {
	t.Parallel()
	for _, size := range []int{20_000, 600_000} {
		cid := storage.SumCID(content(1, size))
		s := openTest(t, testOptions(vfs.NewMem()))
		if _, err := s.PutVerified(t.Context(), cid, bytes.NewReader(content(2, size)), Mark{}); err != nil {
			t.Fatal(err)
		}
		if held, err := s.Verify(t.Context(), cid); held || storage.KindOf(err) != storage.KindCorrupt {
			t.Errorf("held: %t, %v", held, err)
		}
		if _, err := s.Open(t.Context(), cid, 0, -1); storage.KindOf(err) != storage.KindCorrupt {
			t.Error(err)
		}
		if _, err := s.Put(t.Context(), cid, bytes.NewReader(content(1, size)), Mark{}); err != nil {
			t.Error(err)
		}
	}
}

// sealedOf returns the framed stream of a range of b.
func sealedOf(tb testing.TB, cid storage.CID, b []byte, offset, length int64) []byte {
	tb.Helper()
	r := storage.NewFramedReader(cid, offset, length, io.NopCloser(bytes.NewReader(b[offset:])))
	out, err := io.ReadAll(r)
	if err = errors.Join(err, r.Close()); err != nil {
		tb.Fatal(err)
	}
	return out
}
