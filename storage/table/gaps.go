package table

import (
	"cmp"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

// A deleted row stays in Pebble as a tombstone until a compaction drops it, and an iterator steps over tombstones one
// by one. Code that repeatedly takes the first row of a range and deletes it would therefore need quadratic time.
// Queues, sweeps, the versions of an object, and clients that list and delete all do that.
//
// So an [Iterator] that has stepped over many tombstones records the range as a gap, and later iterators seek past it.
// Writing a row into a gap splits the gap. Gaps exist only in memory and differ between nodes. They change how long a
// scan takes, and never what it finds.

const (
	gapSteps   = 32       // entries that one move of an iterator must pass before it records a gap
	gapsMax    = 1024     // gaps that are remembered; beyond that, the oldest is forgotten
	gapCutsMax = 4        // times that a gap is split before it is forgotten, which limits the cost of refilling a range
	writesKept = 16 << 10 // keys of recent writes against which a reader's gap is checked
)

// gap is a range of keys [from, to) that contains no row. It is immutable.
type gap struct {
	from, to string
	found    uint64 // grows with each gap that is found
	cuts     int
}

// gaps is a sorted list of gaps that neither overlap nor touch. It is immutable: changes return a copy.
type gaps []*gap

// firstEndingAfter returns the index of the first gap that contains key or lies after it.
func (all gaps) firstEndingAfter(key []byte) int {
	return sort.Search(len(all), func(i int) bool { return all[i].to > string(key) })
}

// countBeginningBefore returns the number of gaps that begin before key.
func (all gaps) countBeginningBefore(key []byte) int {
	return sort.Search(len(all), func(i int) bool { return all[i].from >= string(key) })
}

// withGap returns the list with g, merged with the gaps that it overlaps or touches.
func (all gaps) withGap(g gap) gaps {
	first := sort.Search(len(all), func(i int) bool { return all[i].to >= g.from })
	end := sort.Search(len(all), func(i int) bool { return all[i].from > g.to })
	if first < end {
		g.from, g.to = min(g.from, all[first].from), max(g.to, all[end-1].to)
	}
	return all.replace(first, end, &g)
}

// splitAt returns the list after a row was written under key, and whether that has changed it.
func (all gaps) splitAt(key []byte) (rest gaps, changed bool) {
	i := all.firstEndingAfter(key)
	if i == len(all) || all[i].from > string(key) {
		return all, false
	}
	was := all[i]
	var pieces gaps
	for _, g := range []gap{{from: was.from, to: string(key)}, {from: string(key) + "\x00", to: was.to}} {
		if g.from < g.to && was.cuts < gapCutsMax {
			g.found, g.cuts = was.found, was.cuts+1
			pieces = append(pieces, &g)
		}
	}
	return all.replace(i, i+1, pieces...), true
}

// replace returns a copy in which `by` replaces all[first:end]. The copy grows by at most one gap.
func (all gaps) replace(first, end int, by ...*gap) gaps {
	next := slices.Concat(all[:first], by, all[end:])
	if len(next) <= gapsMax {
		return next
	}
	oldest := slices.MinFunc(next, func(a, b *gap) int { return cmp.Compare(a.found, b.found) })
	return slices.DeleteFunc(next, func(g *gap) bool { return g == oldest })
}

// forEachWrittenKey calls `each` with the key of every row that the records of a Pebble batch set.
func forEachWrittenKey(records batchrepr.Reader, each func(key []byte)) {
	for {
		kind, key, _, more, err := records.Next()
		if abortIfUnreadable(err); !more {
			return
		}
		if kind != pebble.InternalKeyKindDelete {
			each(key)
		}
	}
}

// gapCache holds the gaps of a database. They are empty in the newest committed state, and also in the state
// that is being committed, because a batch splits them before it becomes visible.
type gapCache struct {
	all      atomic.Pointer[gaps] // nil: none; replaced only under mu
	visible  atomic.Uint64        // the value of `written` after the last batch that is completely committed
	found    atomic.Uint64        // number of gaps found so far
	steps    atomic.Uint64        // see [DB.IteratorSteps]
	minSteps int                  // gapSteps, except in tests

	mu      sync.Mutex // protects the fields below
	written uint64     // number of rows that batches have set
	recent  [][]byte   // ring buffer: the key of write number n is at n % writesKept
}

// knownGaps is what a reader knows about the state that it reads.
type knownGaps struct {
	gaps    gaps
	visible uint64 // the state contains at least this many writes
}

func (c *gapCache) load() gaps {
	if all := c.all.Load(); all != nil {
		return *all
	}
	return nil
}

// openAndGetGaps calls `open`, which must open an iterator or a snapshot, and returns the gaps that are valid for it.
func (c *gapCache) openAndGetGaps(open func()) knownGaps {
	known, before := knownGaps{visible: c.visible.Load()}, c.all.Load()
	open()
	if before != nil && before == c.all.Load() { // otherwise the opened state may have rows in them
		known.gaps = *before
	}
	return known
}

// splitAtWrites splits the gaps at the rows of a batch. It must be called before the batch is committed.
func (c *gapCache) splitAtWrites(records batchrepr.Reader) {
	c.mu.Lock()
	defer c.mu.Unlock()
	forEachWrittenKey(records, func(key []byte) {
		at := int(c.written % writesKept)
		if at == len(c.recent) {
			c.recent = append(c.recent, nil)
		}
		c.recent[at] = append(c.recent[at][:0], key...)
		c.written++
		if rest, changed := c.load().splitAt(key); changed {
			c.all.Store(new(rest))
		}
	})
}

// onCommit must be called after the commit of a batch, with the gaps that the batch has found.
func (c *gapCache) onCommit(found gaps) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.visible.Store(c.written)
	c.merge(found)
}

// add records a gap that a reader has found in a state with at least `visible` writes.
func (c *gapCache) add(g gap, visible uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.written-visible > writesKept {
		return // the state is too old to tell whether the gap is still empty
	}
	pieces := gaps{&g}
	for n := visible; n < c.written; n++ {
		pieces, _ = pieces.splitAt(c.recent[n%writesKept])
	}
	c.merge(pieces)
}

// merge adds gaps that are valid for all writes so far. The caller must hold c.mu.
func (c *gapCache) merge(found gaps) {
	for _, g := range found {
		c.all.Store(new(c.load().withGap(*g)))
	}
}

// batchGaps holds the gaps of a [Tx], which sees rows and tombstones that are not committed yet.
type batchGaps struct {
	cache   *gapCache
	all     gaps
	found   gaps // those that the cache lacks
	checked int  // bytes of the batch's records at which the gaps are already split
}

// splitAtNewWrites splits the gaps at the rows that were added to the batch since the last call.
func (b *batchGaps) splitAtNewWrites(records batchrepr.Reader) {
	forEachWrittenKey(records[b.checked:], func(key []byte) {
		b.all, _ = b.all.splitAt(key)
		b.found, _ = b.found.splitAt(key)
	})
	b.checked = len(records)
}

// add records a gap that an iterator has found, unless the batch has grown since the iterator was opened.
func (b *batchGaps) add(g gap, checked int) {
	if checked == b.checked {
		b.all, b.found = b.all.withGap(g), b.found.withGap(g)
	}
}
