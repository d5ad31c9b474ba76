// Package rowfilter is a Bloom filter over the keys of a database. With it, most
// look-ups of missing keys need not search the database.
package rowfilter

import (
	"encoding/binary"
	"sync/atomic"
)

// Filter is a Bloom filter for keys that are never removed. It is safe for concurrent use.
//
// Writers call Add before they write a key to the database. At startup, a scan adds the existing
// keys and then calls MarkComplete. Until then IsDefinitelyAbsent always returns false.
type Filter struct {
	lines    []line
	complete atomic.Bool
}

// line is one CPU cache line of the filter. All bits of a key are in the same line.
type line [8]atomic.Uint64

const lineBytes = 64

// HashBytes is the length of a key's hash. All bits of the hash must be random.
const HashBytes = 16

// bitsPerKey is how many bits each key sets in the Bloom filter, all within one cache line. With
// 10 bits of memory per key, the false positive rate is about 1 %.
const bitsPerKey = 6

// New returns a filter that takes at most size bytes of memory, and at least 64.
func New(size int64) *Filter {
	return &Filter{lines: make([]line, max(1, size/lineBytes))}
}

// Add records the key with this hash.
func (f *Filter) Add(hash [HashBytes]byte) {
	l, bits := f.locateBits(hash)
	for range bitsPerKey {
		word, bit := &l[bits>>6&7], uint64(1)<<(bits&63)
		if word.Load()&bit == 0 {
			word.Or(bit)
		}
		bits >>= 9
	}
}

// MarkComplete records that all keys of the database were added. Only then can IsDefinitelyAbsent return true.
func (f *Filter) MarkComplete() { f.complete.Store(true) }

// IsDefinitelyAbsent reports whether the database certainly lacks the key with this hash.
func (f *Filter) IsDefinitelyAbsent(hash [HashBytes]byte) bool {
	return f.complete.Load() && !f.mayContain(hash)
}

func (f *Filter) mayContain(hash [HashBytes]byte) bool {
	l, bits := f.locateBits(hash)
	for range bitsPerKey {
		if l[bits>>6&7].Load()&(1<<(bits&63)) == 0 {
			return false
		}
		bits >>= 9
	}
	return true
}

// locateBits returns the cache line for a key, and the positions of the key's six bits in that line. The
// positions are packed into the lowest 54 bits of the number, 9 bits each.
func (f *Filter) locateBits(hash [HashBytes]byte) (*line, uint64) {
	// Hashes may arrive sorted. If their first bytes chose the line, they would saturate one line after another.
	i := binary.BigEndian.Uint64(hash[:]) % uint64(len(f.lines))
	return &f.lines[i], binary.LittleEndian.Uint64(hash[8:])
}
