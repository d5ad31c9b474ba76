package rowfilter

import (
	"sync"
	"sync/atomic"
)

const (
	memoryBitsPerKey = 10
	growthFactor     = 4
)

// Growing is like a [Filter], but adds a larger one whenever the last is full. So a small database pays no memory for
// the size that it might reach.
type Growing struct {
	filter *Filter
	spare  int64        // bytes for further filters
	room   atomic.Int64 // keys until `filter` is full
	grow   sync.Once
	next   atomic.Pointer[Growing]
}

// NewGrowing returns a filter that starts with `size` bytes, and takes at most `spare` more.
func NewGrowing(size, spare int64) *Growing {
	g := &Growing{filter: New(size), spare: spare}
	g.room.Store(g.size() * 8 / memoryBitsPerKey)
	return g
}

func (g *Growing) size() int64 { return int64(len(g.filter.lines)) * lineBytes }

// Add records the key with this hash.
func (g *Growing) Add(hash [HashBytes]byte) {
	for !g.filter.mayContain(hash) {
		if next := g.next.Load(); next != nil {
			g = next
			continue
		}
		g.filter.Add(hash)
		if size := min(growthFactor*g.size(), g.spare); g.room.Add(-1) <= 0 && size >= g.size() { // a smaller one would soon match everything
			g.grow.Do(func() { g.next.Store(NewGrowing(size, g.spare-size)) })
		}
	}
}

// MarkComplete is [Filter.MarkComplete].
func (g *Growing) MarkComplete() { g.filter.MarkComplete() }

// IsDefinitelyAbsent is [Filter.IsDefinitelyAbsent].
func (g *Growing) IsDefinitelyAbsent(hash [HashBytes]byte) bool {
	absent := g.filter.IsDefinitelyAbsent(hash)
	for g = g.next.Load(); absent && g != nil; g = g.next.Load() {
		absent = !g.filter.mayContain(hash)
	}
	return absent
}
