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
	for _, limit := range []int64{0, ampleMemory, 1 << 40} {
		if got := planMemory(Config{MemoryBytes: limit}); got != want {
			t.Errorf("limit %d: %+v, want %+v", limit, got, want)
		}
	}
	if got := planMemory(Config{MemoryBytes: 256 << 20, CacheBytes: 100 << 20}).blobCache; got != 100<<20 {
		t.Errorf("the blob cache has %d bytes, although CacheBytes is 100 MiB", got)
	}
}
