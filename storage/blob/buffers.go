package blob

import "sync"

// readChunks is how many chunks of a large blob are read and sent together. Sending several at once
// saves socket writes. Each write wakes the client, which costs as much as copying 100 KiB.
const readChunks = 8

// readBuffersMax returns how many readers of a Store get a large buffer, for readChunks chunks: as many as
// take the size of the cache. Further readers get a buffer for one chunk. The limit is needed because a reader
// keeps its buffer while it waits for a slow client, and a node may have thousands of those.
func (s *Store) readBuffersMax() int64 {
	return max(s.opts.CacheBytes/(readChunks*defaultLayout.chunk), 1)
}

var (
	chunkBuffers = bufferPool{chunks: 1}
	readBuffers  = bufferPool{chunks: readChunks}
)

// bufferPool keeps buffers that have room for some chunks and one checksum.
type bufferPool struct {
	chunks int64
	free   sync.Pool
}

// get returns an empty buffer. Its capacity limits how many bytes one read fetches.
func (p *bufferPool) get(lay layout) []byte {
	size := p.chunks*lay.chunk + checksumBytes
	if b, ok := p.free.Get().(*[]byte); ok && int64(cap(*b)) >= size {
		return (*b)[:0:size]
	}
	return make([]byte, 0, size)
}

func (p *bufferPool) put(b []byte) { p.free.Put(&b) }
