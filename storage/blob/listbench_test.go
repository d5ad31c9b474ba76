package blob

import (
	"bytes"
	"testing"

	"ringbin/storage"
)

// BenchmarkList measures one page of a store's list, as passes over all copies
// read it.
func BenchmarkList(b *testing.B) {
	s := openBench(b)
	const blobs = 2000
	for i := range blobs {
		c := content(uint64(i), 1000+i)
		if _, err := s.Put(b.Context(), storage.SumCID(c), bytes.NewReader(c), Mark{Generation: 1, Time: 1}); err != nil {
			b.Fatal(err)
		}
	}
	for b.Loop() {
		if infos, err := s.List(nil, blobs); err != nil || len(infos) != blobs {
			b.Fatal(len(infos), err)
		}
	}
}
