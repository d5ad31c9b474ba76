package node

import "cmp"

// ampleMemory is the memory, in bytes, from which a node's buffers have their full sizes. Only the block caches keep
// growing, because the Bloom filters and indexes of both databases grow with the number of blobs.
const ampleMemory = 2 << 30

// memoryPlan divides Config.MemoryBytes among the parts of a node. All sizes are in bytes.
//
// Pebble allocates its caches and memtables outside Go's heap. They take less than a quarter of the memory, Go's heap gets
// half (see [HeapLimit]), and the rest is for the program's code, the kernel's socket buffers and the page cache.
type memoryPlan struct {
	blobCache   int64 // the blob store derives its memtables and buffers from this
	blobBlocks  int64 // added to its block cache alone
	metaCache   int64
	memTable    uint64 // of the metadata, and of a Raft log in Pebble
	spool       int64
	records     int64
	uploadSlots int64 // a count
}

func planMemory(c Config) memoryPlan {
	total := cmp.Or(c.MemoryBytes, ampleMemory)
	share := func(divisor, least, most int64) int64 { return min(max(total/divisor, least), most) }
	cache := share(16, 8<<20, 64<<20)
	metaBlocks, blobBlocks := extraBlockCaches(total)
	if c.CacheBytes != 0 {
		blobBlocks = 0
	}
	return memoryPlan{
		blobCache:   cmp.Or(c.CacheBytes, cache),
		blobBlocks:  blobBlocks,
		metaCache:   cache + metaBlocks,
		memTable:    uint64(cache / 4), // Pebble charges its memtables against the cache
		spool:       share(8, 8<<20, 128<<20),
		records:     share(4, 32<<20, 512<<20),
		uploadSlots: share(8<<20, 16, 256), // a large upload has buffers of about 2 MiB on each of its nodes
	}
}

// HeapLimit returns the soft limit for Go's runtime (see [debug.SetMemoryLimit]) that suits a process with one node
// and the given Config.MemoryBytes. [Open] does not set it, because it applies to the whole process.
func HeapLimit(memoryBytes int64) int64 {
	metaBlocks, blobBlocks := extraBlockCaches(memoryBytes)
	return max(memoryBytes/2, memoryBytes-ampleMemory/2-metaBlocks-blobBlocks)
}

// extraBlockCaches returns the shares of the memory above ampleMemory. Pebble allocates them only as it reads blocks.
func extraBlockCaches(memoryBytes int64) (metaBlocks, blobBlocks int64) {
	above := max(memoryBytes-ampleMemory, 0)
	return above / 16, above / 32
}
