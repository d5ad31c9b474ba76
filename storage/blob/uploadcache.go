package blob

import (
	"hash/crc32"
	"sync"
	"time"

	"ringbin/storage"
)

// uploadCacheTTL is how long an uploaded blob stays in memory at most.
const uploadCacheTTL = 30 * time.Second

// uploadCache caches large blobs in memory for a short time after their upload, because people often read what
// they have just uploaded. Large blobs bypass the page cache when written, so such a read would hit the disk.
// On a single node, the cache saves about 10 % of the CPU time for an upload and an immediate download of 1 to 16 MiB.
//
// A blob that nobody has read yet is never evicted for a new one. So a bulk upload fills the cache once, and
// its further blobs are not cached until entries expire after uploadCacheTTL.
type uploadCache struct {
	chunk    int64
	bytesMax int64

	mu    sync.Mutex // protects the fields below, and those marked in cachedUpload
	bytes int64      // memory of all blobs, including those that are still being written
	blobs map[storage.CID]*cachedUpload
}

// cachedUpload is the content of one blob in memory.
type cachedUpload struct {
	cid     storage.CID
	content []byte
	sums    []uint32 // the CRC of each chunk
	expiry  *time.Timer

	// uploadCache.mu protects these fields.
	users int  // the writer, the map of blobs, and each Reader count as one
	read  bool // a Reader has opened it
}

// allocateEntry returns empty memory for a blob, or nil if there is no room. The caller must release it.
func (f *uploadCache) allocateEntry(cid storage.CID) *cachedUpload {
	size := cid.Size()
	if size > f.bytesMax {
		return nil
	}
	b := &cachedUpload{cid: cid, users: 1}
	f.mu.Lock()
	for _, old := range f.blobs {
		if f.bytes+size > f.bytesMax && old.read && old.users == 1 {
			if f.evict(old); int64(cap(old.content)) == size {
				b.content = old.content[:0] // reused memory needs no clearing, and causes no page faults
			}
		}
	}
	fits := f.bytes+size <= f.bytesMax
	if fits {
		f.bytes += size
	}
	f.mu.Unlock()
	if !fits {
		return nil
	}
	return b
}

// appendChunk appends a chunk with its CRC. It does nothing if b is nil.
func (b *cachedUpload) appendChunk(chunk []byte, sum uint32) {
	if b == nil {
		return
	}
	if b.content == nil { // allocate only now, when the client has sent something
		b.content = make([]byte, 0, b.cid.Size())
	}
	b.content, b.sums = append(b.content, chunk...), append(b.sums, sum)
}

// publish offers a blob to readers once it is verified and stored. It does nothing if b is nil.
func (f *uploadCache) publish(b *cachedUpload) {
	if b == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.blobs[b.cid] != nil {
		return
	}
	b.users++
	f.blobs[b.cid] = b
	b.expiry = time.AfterFunc(uploadCacheTTL, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.evict(b)
	})
}

// acquireEntry returns the blob if it is in memory, or else nil. The caller must release it.
func (f *uploadCache) acquireEntry(cid storage.CID) *cachedUpload {
	f.mu.Lock()
	defer f.mu.Unlock()
	b := f.blobs[cid]
	if b != nil {
		b.users, b.read = b.users+1, true
	}
	return b
}

// release ends one use of b, which may be nil.
func (f *uploadCache) release(b *cachedUpload) {
	if b == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.releaseLocked(b)
}

// releaseLocked ends one use of b. The memory counts against the limit until the last use ends, so slow
// readers can't pin more than the limit. The caller holds f.mu.
func (f *uploadCache) releaseLocked(b *cachedUpload) {
	if b.users--; b.users == 0 {
		f.bytes -= b.cid.Size()
	}
}

// evict hides b from new readers. The caller holds f.mu.
func (f *uploadCache) evict(b *cachedUpload) {
	if f.blobs[b.cid] == b {
		b.expiry.Stop()
		delete(f.blobs, b.cid)
		f.releaseLocked(b)
	}
}

// evictByCID evicts a blob whose copy on disk is erased or corrupt.
func (f *uploadCache) evictByCID(cid storage.CID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if b := f.blobs[cid]; b != nil {
		f.evict(b)
	}
}

// clear evicts all blobs, and stops their timers.
func (f *uploadCache) clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, b := range f.blobs {
		f.evict(b)
	}
}

// cachedRange returns the cached bytes of b in the range [offset, end), but at most readChunks chunks of them. It
// returns nil if b is nil or the first chunk fails its CRC. The caller then reads from the disk.
func (f *uploadCache) cachedRange(b *cachedUpload, offset, end int64) []byte {
	if b == nil {
		return nil
	}
	first, good := offset/f.chunk, offset
	for i := first; i < first+readChunks && good < end; i++ {
		to := min((i+1)*f.chunk, b.cid.Size())
		if crc32.Checksum(b.content[i*f.chunk:to], crcTable) != b.sums[i] {
			break
		}
		good = min(to, end)
	}
	if good == offset {
		return nil
	}
	return b.content[offset:good:good]
}
