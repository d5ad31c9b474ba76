package cluster

import (
	"encoding/base64"
	"fmt"
)

// Numbers returns the number of each cluster secret, in the order of [Trust.Fingerprints].
func (t *Trust) Numbers() []uint64 {
	numbers := make([]uint64, len(t.epochs))
	for i, e := range t.epochs {
		numbers[i] = e.number
	}
	return numbers
}

// RevealFile returns a secret file from which [ParseTrust] gets the same secrets.
func (t *Trust) RevealFile() (file []byte) {
	for _, e := range t.epochs {
		file = fmt.Appendf(file, "%d:%s\n", e.number, base64.RawURLEncoding.EncodeToString(e.secret))
	}
	return file
}
