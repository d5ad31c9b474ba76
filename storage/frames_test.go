package storage

import (
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"
)

// sealedOf returns the framed stream of a range of b.
func sealedOf(tb testing.TB, cid CID, b []byte, offset, length int64) []byte {
	tb.Helper()
	r := NewFramedReader(cid, offset, length, io.NopCloser(bytes.NewReader(b[offset:])))
	out, err := io.ReadAll(r)
	if err = errors.Join(err, r.Close()); err != nil {
		tb.Fatal(err)
	}
	return out
}

func unsealed(cid CID, offset, length int64, r io.Reader) ([]byte, error) {
	u := NewUnframer(cid, offset, length, r)
	defer u.Close()
	return readByTurns(u)
}

// TestSealedRoundTrip: a range arrives unchanged, however it is read and written.
func TestSealedRoundTrip(t *testing.T) {
	t.Parallel()
	b := content(1, 3*PieceBytes+100)
	cid := SumCID(b)
	n := int64(len(b))
	for _, c := range [][2]int64{{0, n}, {0, 0}, {n, 0}, {5, 1}, {0, PieceBytes}, {7, PieceBytes}, {0, PieceBytes + 1}, {PieceBytes - 1, 2 * PieceBytes}, {n - 1, 1}} {
		offset, length := c[0], c[1]
		sealed := sealedOf(t, cid, b, offset, length)
		if int64(len(sealed)) != FramedSize(length) {
			t.Errorf("%v: a stream of %d bytes, want %d", c, len(sealed), FramedSize(length))
		}
		var written bytes.Buffer
		r := NewFramedReader(cid, offset, length, io.NopCloser(iotest.HalfReader(bytes.NewReader(b[offset:]))))
		if _, err := r.WriteTo(&written); err != nil || !bytes.Equal(written.Bytes(), sealed) {
			t.Errorf("%v: written are %d bytes, %v", c, written.Len(), err)
		}
		for _, buf := range []int{1000, 32 << 10, PieceBytes, 1 << 20} {
			u := NewUnframer(cid, offset, length, iotest.HalfReader(bytes.NewReader(sealed)))
			var got bytes.Buffer
			_, err := io.CopyBuffer(struct{ io.Writer }{&got}, u, make([]byte, buf))
			if err != nil || !bytes.Equal(got.Bytes(), b[offset:offset+length]) {
				t.Errorf("%v by %d bytes: %d bytes, %v", c, buf, got.Len(), err)
			}
			u.Close()
		}
		if got, err := unsealed(cid, offset, length, bytes.NewReader(sealed)); err != nil || !bytes.Equal(got, b[offset:offset+length]) {
			t.Errorf("%v in parts: %d bytes, %v", c, len(got), err)
		}
	}
}

// TestSealedFaults (invariant I2): if a bit of a stream flips, if the stream is cut, or if anything
// follows it, the reader returns no wrong byte and no clean end.
func TestSealedFaults(t *testing.T) {
	t.Parallel()
	b := content(1, PieceBytes+5000)
	cid := SumCID(b)
	sealed := sealedOf(t, cid, b, 0, cid.Size())
	rapid.Check(t, func(rt *rapid.T) {
		bad := slices.Clone(sealed)
		at := rapid.IntRange(0, len(bad)-1).Draw(rt, "at")
		if rapid.Bool().Draw(rt, "near an edge") {
			edges := []int{0, pieceHead, PieceBytes + pieceHead, PieceBytes + pieceOverhead, len(bad) - pieceOverhead, len(bad)}
			at = min(len(bad)-1, rapid.SampledFrom(edges).Draw(rt, "edge")+rapid.IntRange(0, 9).Draw(rt, "after"))
		}
		switch rapid.IntRange(0, 2).Draw(rt, "fault") {
		case 0:
			bad[at] ^= 1 << rapid.IntRange(0, 7).Draw(rt, "bit")
		case 1:
			bad = bad[:at]
		case 2:
			bad = append(bad, bad[at])
		}
		got, err := unsealed(cid, 0, cid.Size(), bytes.NewReader(bad))
		if err == nil || len(got) == len(b) || !bytes.Equal(got, b[:len(got)]) {
			rt.Fatalf("%d bytes, %v", len(got), err)
		}
	})
}

// TestSealedElsewhere: a stream of other content, or of another range, is
// rejected.
func TestSealedElsewhere(t *testing.T) {
	t.Parallel()
	b, other := content(1, 3000), SumCID(content(2, 3000))
	cid := SumCID(b)
	sealed := sealedOf(t, cid, b, 1000, 1000)
	for name, read := range map[string]func() ([]byte, error){
		"another content": func() ([]byte, error) { return unsealed(other, 1000, 1000, bytes.NewReader(sealed)) },
		"another place":   func() ([]byte, error) { return unsealed(cid, 1001, 1000, bytes.NewReader(sealed)) },
		"another length":  func() ([]byte, error) { return unsealed(cid, 1000, 1001, bytes.NewReader(sealed)) },
		"not sealed":      func() ([]byte, error) { return unsealed(cid, 0, 3000, bytes.NewReader(b)) },
	} {
		if got, err := read(); KindOf(err) != KindCorrupt || len(got) > 0 {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
	}
}

// TestSealedReaderFails: if the reader fails or has too few bytes, the stream has
// no end.
func TestSealedReaderFails(t *testing.T) {
	t.Parallel()
	b := content(1, 3000)
	cid := SumCID(b)
	errDisk := errors.New("a chunk is corrupt")
	for name, r := range map[string]io.Reader{
		"short": bytes.NewReader(b[:2999]),
		"fails": io.MultiReader(bytes.NewReader(b[:2999]), iotest.ErrReader(errDisk)),
	} {
		s := NewFramedReader(cid, 0, 3000, io.NopCloser(r))
		if got, err := io.ReadAll(s); err == nil {
			t.Errorf("%s: a clean end after %d bytes", name, len(got))
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

// TestUnsealedSum: LastCRC returns the CRC of exactly the bytes that the last
// read returned, or none.
func TestUnsealedSum(t *testing.T) {
	t.Parallel()
	b := content(1, 2*PieceBytes+100)
	cid := SumCID(b)
	stream := sealedOf(t, cid, b, 0, int64(len(b)))
	for _, room := range []int{PieceBytes, PieceBytes + 1, PieceBytes - 1, 7000} {
		u := NewUnframer(cid, 0, int64(len(b)), bytes.NewReader(stream))
		buf := make([]byte, room)
		sums := 0
		for {
			n, err := u.Read(buf)
			if sum, ok := u.LastCRC(n); ok {
				if sums++; sum != crc32.Checksum(buf[:n], crcTable) {
					t.Errorf("room for %d: another CRC of %d bytes", room, n)
				}
			}
			if _, ok := u.LastCRC(n + 1); ok {
				t.Errorf("room for %d: a CRC of more than was read", room)
			}
			if err != nil {
				break
			}
		}
		if want := map[bool]int{true: 3, false: 0}[room >= PieceBytes]; sums < want || room >= PieceBytes && sums != want {
			t.Errorf("room for %d: %d CRCs, not %d", room, sums, want)
		}
		u.Close()
	}
}
