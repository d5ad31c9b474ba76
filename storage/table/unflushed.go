package table

import (
	"encoding/binary"
	"hash/maphash"
	"math/bits"

	"ringbin/storage/internal/rowfilter"
	"ringbin/storage/pebbledb"
)

// Most keys that a batch looks up are new. The bloom filters of sstables show cheaply
// that a key does not exist. Memtables have no such filters and must be searched, which
// was most of the cost of a commit. So memtableFilter records the keys that might be in
// memtables. Any other key is looked up in sstables only.

// memtableFilter is a set of the keys of all batches that might not be in sstables yet.
// It has false positives, but no false negatives. With the zero value, mayContain
// returns true for every key.
type memtableFilter struct {
	seed  maphash.Seed
	ready bool
	young keyFilter // keys changed at log indexes above mid
	old   keyFilter // keys changed at log indexes in (floor, mid]
	mid   uint64
	floor uint64

	flushed  uint64 // sstables contain all batches up to this log index
	youngMax int    // number of keys in `young` at which the two filters may rotate
}

// Size of a Bloom filter, in bytes and in keys. With many more keys, it has more false positives.
const (
	filterBytes = 256 << 10
	filterKeys  = 1 << 16
)

// keyFilter is a Bloom filter and a count of the keys that were added to it.
type keyFilter struct {
	*rowfilter.Filter

	keys int
}

func newKeyFilter() keyFilter {
	f := keyFilter{Filter: rowfilter.New(filterBytes)}
	f.MarkComplete() // it begins empty
	return f
}

// hash returns the hash under which the Bloom filters record a key.
func (m *memtableFilter) hash(key []byte) (h [rowfilter.HashBytes]byte) {
	sum := maphash.Bytes(m.seed, key)
	binary.LittleEndian.PutUint64(h[:], sum)
	binary.LittleEndian.PutUint64(h[8:], bits.RotateLeft64(sum, 32)*0x9e3779b97f4a7c15) // 2^64 divided by the golden ratio
	return h
}

// reset empties the filter. index is the last log index in the database, whether in
// memtables or sstables.
func (m *memtableFilter) reset(index uint64) {
	*m = memtableFilter{seed: maphash.MakeSeed(), ready: true, young: newKeyFilter(), old: newKeyFilter(), mid: index, floor: index, youngMax: filterKeys}
}

// add adds a key that is written or deleted.
func (m *memtableFilter) add(key []byte) {
	if m.ready {
		m.young.Add(m.hash(key))
		m.young.keys++
	}
}

// mayContain reports whether a memtable might have an entry for a key.
func (m *memtableFilter) mayContain(key []byte) bool {
	if !m.ready {
		return true
	}
	h := m.hash(key)
	return !m.young.IsDefinitelyAbsent(h) || !m.old.IsDefinitelyAbsent(h)
}

// needsFlushedIndexRefresh reports whether the caller should refresh m.flushed with m.setFlushedIndex, which costs a
// database read.
func (m *memtableFilter) needsFlushedIndexRefresh() bool {
	return m.ready && (m.flushed < m.floor || m.young.keys >= m.youngMax)
}

// setFlushedIndex sets m.flushed to the Raft index of the last batch that was flushed to sstables. Every batch writes
// its index under appliedKey, and memtables are flushed whole and in order. So setFlushedIndex only has to read that
// key from the sstables. The iterator must not see the memtables.
func (m *memtableFilter) setFlushedIndex(it pebbledb.Iterator) {
	if it.SeekPrefixGE(appliedKey) {
		v, err := it.ValueAndErr()
		abortIfUnreadable(err)
		m.flushed = parsePosition(v).Index
	}
	abortIfUnreadable(it.Error())
}

// coversUnflushedBatches reports whether the filter contains the keys of every batch that may be
// missing in sstables.
func (m *memtableFilter) coversUnflushedBatches() bool { return m.ready && m.flushed >= m.floor }

// onCommit must be called after the commit of each batch. It rotates the filters once m.young is full and
// all keys in m.old are flushed to sstables. Then m.young replaces m.old, and a new m.young starts empty.
func (m *memtableFilter) onCommit(index uint64) {
	if !m.ready || m.young.keys < m.youngMax || m.flushed < m.mid {
		return
	}
	m.young, m.old = newKeyFilter(), m.young
	m.floor, m.mid = m.mid, index
}
