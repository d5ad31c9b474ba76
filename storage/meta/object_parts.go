package meta

import (
	"encoding/binary"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"ringbin/storage"
	"ringbin/storage/table"
)

// partsKeptMax is how many parts of completed uploads a node keeps in memory, about 80
// bytes for each.
const partsKeptMax = 32 << 10

// completeParts caches the CIDs of all parts of a completed upload. The CIDs never change, but the field `blocked` must
// be recomputed after each new takedown.
type completeParts struct {
	cids     []storage.CID
	numbers  []uint16
	blocked  bool   // one of them was taken down
	takedown uint64 // log index of the newest takedown at the time `blocked` was computed
}

// partCache caches the parts of completed uploads by upload id. Clients read large objects in many
// range requests, and without the cache each request would read one row for every part.
type partCache struct {
	mu    sync.Mutex
	kept  partsByUpload
	parts int // of all uploads in kept
}

// partsByUpload is a [simplelru.LRU]. As a field, that type would make each package that mentions [FSM] compile it again.
type partsByUpload interface {
	Get(upload string) (completeParts, bool)
	Add(upload string, p completeParts) (evicted bool)
	Remove(upload string) (present bool)
	RemoveOldest() (string, completeParts, bool)
	Purge()
}

func newPartCache() *partCache {
	c := &partCache{}
	kept, err := simplelru.NewLRU(partsKeptMax, func(_ string, p completeParts) { c.parts -= len(p.cids) })
	if err != nil {
		panic(err)
	}
	c.kept = kept
	return c
}

func (c *partCache) get(upload string) (completeParts, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.kept.Get(upload)
}

func (c *partCache) set(upload string, p completeParts) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.kept.Remove(upload)
	c.kept.Add(upload, p)
	for c.parts += len(p.cids); c.parts > partsKeptMax; {
		c.kept.RemoveOldest()
	}
}

func (c *partCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.kept.Purge()
}

// completedParts returns the parts of a completed upload. The caller must not change them.
func (f *FSM) completedParts(r table.Reader, upload string) completeParts {
	newest := lastTakedownIndex(r)
	if known, ok := f.parts.get(upload); ok && known.takedown == newest {
		return known
	}
	parts, _, blocked := readParts(r, upload, 0, PartsMax)
	found := completeParts{cids: make([]storage.CID, len(parts)), numbers: make([]uint16, len(parts)), blocked: blocked, takedown: newest}
	for i, p := range parts {
		found.cids[i], found.numbers[i] = p.CID, uint16(p.Number)
	}
	f.parts.set(upload, found)
	return found
}

// lastTakedownIndex returns the log index of the newest record of a takedown; 0 if there is none.
func lastTakedownIndex(r table.Reader) uint64 {
	it := table.Iterate(r, []byte{tableTakedowns}, []byte{tableTakedowns + 1})
	defer it.Close()
	if it.Last() {
		return binary.BigEndian.Uint64(it.Key()[1:])
	}
	return 0
}
