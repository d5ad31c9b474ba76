package s3

import (
	"bytes"
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestBackgroundHashCopiesItsInput(t *testing.T) {
	t.Parallel()
	content := make([]byte, 5*backgroundBlock+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	for _, size := range []int{0, 1, backgroundBlock, 2 * backgroundBlock, len(content)} {
		for _, step := range []int{1000, backgroundBlock, 3 * backgroundBlock} {
			h := &backgroundHash{hash: sha256.New()}
			for piece := range slices.Chunk(bytes.Clone(content[:size]), step) {
				_, _ = h.Write(piece)
				clear(piece)
			}
			if want := sha256.Sum256(content[:size]); !bytes.Equal(h.Sum(nil), want[:]) {
				t.Errorf("%d bytes in steps of %d have another hash", size, step)
			}
		}
	}
}
