package blob

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"ringbin/storage"
)

// BenchmarkChunkCRC measures the checksum of a chunk when it is written and read.
func BenchmarkChunkCRC(b *testing.B) {
	size := int(defaultLayout.chunk)
	cid := storage.SumCID(content(1, size))
	key := defaultLayout.chunkKey(cid, 0)
	framed := appendChecksum(key, content(1, size))
	b.SetBytes(int64(size))
	for b.Loop() {
		if _, err := verifyAndStripChecksum(key, framed); err != nil {
			b.Fatal(err)
		}
	}
}

var benchSizes = []int{1 << 10, 64 << 10, 1 << 20}

func benchName(size int) string {
	return strings.ReplaceAll(fmt.Sprintf("%dKiB", size>>10), "1024KiB", "1MiB")
}

// openBench opens a store on real files with the options of production, but
// without the floor of free space.
func openBench(b *testing.B) *Store {
	b.Helper()
	s, err := Open(b.TempDir(), Options{FreeFloorBytes: -1})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := s.Close(); err != nil {
			b.Error(err)
		}
	})
	return s
}

// benchAtOnce is the number of goroutines for each core. Concurrent puts share
// syncs.
const benchAtOnce = 16

// BenchmarkPut includes the fsync and two SHA-512: one verifies the body, and one
// names it.
func BenchmarkPut(b *testing.B) {
	for _, size := range benchSizes {
		b.Run(benchName(size), func(b *testing.B) {
			s := openBench(b)
			var seed atomic.Uint64
			head := make([]byte, size)
			_, _ = rand.Read(head) // never fails
			b.SetBytes(int64(size))
			b.SetParallelism(benchAtOnce)
			b.RunParallel(func(pb *testing.PB) {
				body := bytes.Clone(head)
				for pb.Next() {
					binary.BigEndian.PutUint64(body, seed.Add(1))
					if _, err := s.Put(b.Context(), storage.SumCID(body), bytes.NewReader(body), Mark{Generation: 1, Time: 1}); err != nil {
						b.Error(err)
						return
					}
				}
			})
		})
	}
}

func BenchmarkGet(b *testing.B) {
	const held = 64 // blobs; those of 64 KiB fit into the block cache
	for _, size := range benchSizes {
		b.Run(benchName(size), func(b *testing.B) {
			s := openBench(b)
			var cids []storage.CID
			for i := range held {
				body := content(uint64(i), size)
				cids = append(cids, storage.SumCID(body))
				if _, err := s.Put(b.Context(), cids[i], bytes.NewReader(body), Mark{Generation: 1, Time: 1}); err != nil {
					b.Fatal(err)
				}
			}
			if err := s.db.Flush(); err != nil {
				b.Fatal(err)
			}
			b.SetBytes(int64(size))
			for i := 0; b.Loop(); i++ {
				r, err := s.Open(b.Context(), cids[i%held], 0, -1)
				if err != nil {
					b.Fatal(err)
				}
				if n, err := r.WriteTo(io.Discard); err != nil || n != int64(size) {
					b.Fatalf("%d bytes, %v", n, err)
				}
				if err := r.Close(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
