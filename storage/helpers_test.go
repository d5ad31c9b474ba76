package storage

import (
	"errors"
	"io"
	"math/rand/v2"
)

// content returns n bytes that depend only on seed.
func content(seed uint64, n int) []byte {
	rng := rand.New(rand.NewPCG(seed, uint64(n)))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return b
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
