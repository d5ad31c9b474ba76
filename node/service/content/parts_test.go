package content

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"testing"

	"ringbin/storage"
)

// memory reads a part.
type memory struct {
	inlineReader

	open *int // parts that are open
}

func (m *memory) Close() error {
	*m.open--
	return nil
}

// TestParts compares content of parts, some of them empty, with the same
// bytes in one piece.
func TestParts(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2)) // the same parts in each run
	for range 200 {
		var parts []storage.CID
		var whole []byte
		contents, open := map[storage.CID][]byte{}, 0
		for range random.IntN(6) {
			b := make([]byte, []int{0, 1, 70, 300}[random.IntN(4)])
			for i := range b {
				b[i] = byte(random.Uint32())
			}
			cid := storage.SumCID(b)
			parts, whole, contents[cid] = append(parts, cid), append(whole, b...), b
		}
		got := (&Service{}).OpenParts(t.Context(), parts, "")
		got.open = func(_ context.Context, part storage.CID, offset, length int64) (storage.PieceReader, error) {
			open++
			return &memory{inlineReader{contents[part][offset : offset+length]}, &open}, nil
		}
		want := bytes.NewReader(whole)
		for range 20 {
			offset, whence := int64(random.IntN(len(whole)+10)), []int{io.SeekStart, io.SeekCurrent, io.SeekEnd}[random.IntN(3)]
			at, err := got.Seek(offset, whence)
			if wantAt, wantErr := want.Seek(offset, whence); at != wantAt || (err == nil) != (wantErr == nil) {
				t.Fatalf("seek to %d, %v; want %d, %v", at, err, wantAt, wantErr)
			}
			got.ExpectEnd(int64(random.IntN(len(whole) + 10))) // often wrong
			if err := got.Prepare(); err != nil {
				t.Fatal(err)
			}
			a, b := make([]byte, random.IntN(500)), make([]byte, 500)
			n, err := io.ReadFull(got, a)
			b = b[:len(a)]
			wantN, wantErr := io.ReadFull(want, b)
			if n != wantN || err != wantErr || !bytes.Equal(a[:n], b[:wantN]) { //nolint:errorlint // io's errors as they are
				t.Fatalf("read %d, %v; want %d, %v", n, err, wantN, wantErr)
			}
		}
		if err := got.Close(); err != nil || open != 0 {
			t.Fatalf("%d contents stay open, %v", open, err)
		}
	}
}
