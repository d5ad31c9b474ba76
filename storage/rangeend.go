package storage

import "io"

// RangeReader is a reader that fetches less if it knows where its caller will stop.
type RangeReader interface {
	// ExpectEnd announces the offset up to which the caller will read. It is only a hint: reading further still works.
	ExpectEnd(offset int64)
}

// ExpectEnd passes the end of a range to a reader, if that is a [RangeReader].
func ExpectEnd(r io.Reader, offset int64) {
	if ranged, ok := r.(RangeReader); ok {
		ranged.ExpectEnd(offset)
	}
}
