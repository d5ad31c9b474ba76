package s3

import (
	"hash"
	"sync"
)

const (
	backgroundMin   = 1 << 20 // a smaller body is hashed before another core has woken up
	backgroundBlock = 128 << 10
)

type hashBlock = [backgroundBlock]byte

var hashBlocks = sync.Pool{New: func() any { return new(hashBlock) }}

// backgroundHash hashes one block on another goroutine while its writer fills the next. That goroutine ends with its
// block, so an abandoned hash needs no cleanup.
type backgroundHash struct {
	hash    hash.Hash
	hashing sync.WaitGroup
	block   *hashBlock // nil: no bytes are waiting
	filled  int
}

// Write implements io.Writer.
func (h *backgroundHash) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if h.block == nil {
			h.block, _ = hashBlocks.Get().(*hashBlock)
		}
		n := copy(h.block[h.filled:], rest)
		h.filled += n
		rest = rest[n:]
		if h.filled == backgroundBlock {
			h.startBlock()
		}
	}
	return len(p), nil
}

func (h *backgroundHash) startBlock() {
	block, filled := h.block, h.filled
	h.block, h.filled = nil, 0
	h.hashing.Wait()
	h.hashing.Go(func() {
		h.hash.Write(block[:filled])
		hashBlocks.Put(block)
	})
}

// Sum is that of [hash.Hash].
func (h *backgroundHash) Sum(b []byte) []byte {
	if h.block != nil {
		h.startBlock()
	}
	h.hashing.Wait()
	return h.hash.Sum(b)
}
