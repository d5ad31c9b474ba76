package node

import "testing"

// TestMemoryPlanFitsLimit checks that Pebble's caches and Go's heap leave a quarter of the limit free, and that
// the buffers fit into the heap.
func TestMemoryPlanFitsLimit(t *testing.T) {
	t.Parallel()
	for limit := int64(128 << 20); limit <= ampleMemory; limit *= 2 {
		p, heap := planMemory(Config{MemoryBytes: limit}), HeapLimit(limit)
		if pebble := p.blobCache + p.metaCache + 2*int64(p.memTable); pebble+heap > limit*3/4 {
			t.Errorf("limit %d MiB: Pebble gets %d MiB and the heap %d MiB", limit>>20, pebble>>20, heap>>20)
		}
		if buffers := p.spool + p.records + p.blobCache; buffers > heap {
			t.Errorf("limit %d MiB: %d MiB of buffers in a heap of %d MiB", limit>>20, buffers>>20, heap>>20)
		}
	}
}

func TestMemoryPlanDefaults(t *testing.T) {
	t.Parallel()
	want := memoryPlan{
		blobCache: 64 << 20, metaCache: 64 << 20, memTable: 16 << 20, spool: 128 << 20,
		records: 512 << 20, uploadSlots: 256,
	}
	for _, limit := range []int64{0, ampleMemory} {
		if got := planMemory(Config{MemoryBytes: limit}); got != want {
			t.Errorf("limit %d: %+v, want %+v", limit, got, want)
		}
	}
	if got := planMemory(Config{MemoryBytes: 256 << 20, CacheBytes: 100 << 20}).blobCache; got != 100<<20 {
		t.Errorf("the blob cache has %d bytes, although CacheBytes is 100 MiB", got)
	}
}

// TestBlockCachesFollowTheMachine checks that 8 GiB hold the Bloom filters of 100 million blobs, and that nothing else grows.
func TestBlockCachesFollowTheMachine(t *testing.T) {
	t.Parallel()
	const limit, filterBytes = 8 << 30, 140e6
	p, small := planMemory(Config{MemoryBytes: limit}), planMemory(Config{MemoryBytes: ampleMemory})
	if p.metaCache < 3*filterBytes || p.blobBlocks < filterBytes {
		t.Errorf("the caches are too small: %+v", p)
	}
	if free := limit - HeapLimit(limit) - p.metaCache - p.blobCache - p.blobBlocks; free < 512<<20 {
		t.Errorf("the heap and the caches leave %d MiB", free>>20)
	}
	if p.metaCache, p.blobBlocks = small.metaCache, 0; p != small {
		t.Errorf("buffers have grown: %+v, want %+v", p, small)
	}
	if p := planMemory(Config{MemoryBytes: limit, CacheBytes: 1 << 20}); p.blobCache+p.blobBlocks != 1<<20 {
		t.Errorf("CacheBytes is not the size of the blob cache: %+v", p)
	}
}
