package table

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage/pebbledb"
)

// Reader gives read access to a database, a snapshot, or a [Tx] with its uncommitted changes.
type Reader interface {
	value(key []byte) (v []byte, found bool)
	pebbleReader() pebbledb.Reader
	openIterator(*Iterator)
	tx() *Tx // nil unless the Reader is a Tx
}

// view is the Reader of a database or a snapshot.
type view struct {
	pebbledb.Reader

	cache *gapCache   // nil: iterators read every entry
	fixed *knownGaps  // the gaps of a snapshot; nil for a database, whose state changes
	used  *usedTables // nil: unknown
}

// NewReader returns a Reader for a Pebble database or snapshot.
func NewReader(r pebbledb.Reader) Reader { return view{Reader: r} }

func (v view) openIterator(i *Iterator) {
	var known knownGaps
	switch {
	case v.cache == nil:
		i.openOn(v.Reader)
		return
	case v.fixed != nil:
		i.openOn(v.Reader)
		known = *v.fixed
	default:
		known = v.cache.openAndGetGaps(func() { i.openOn(v.Reader) })
	}
	i.cache, i.gaps, i.record = v.cache, known.gaps, func(g gap) { v.cache.add(g, known.visible) }
}

func (v view) pebbleReader() pebbledb.Reader { return v.Reader }

func (v view) tx() *Tx { return nil }

func (v view) value(key []byte) ([]byte, bool) {
	b, closer, err := v.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false
	}
	abortIfUnreadable(err)
	b = append([]byte{}, b...) // a copy, made before Pebble reuses the memory
	abortIfUnreadable(closer.Close())
	return b, true
}

// Value returns the value of a key. The caller must not change it.
func Value(r Reader, key []byte) (v []byte, found bool) { return r.value(key) }

// Has reports whether a key exists.
func Has(r Reader, key []byte) bool {
	_, found := r.value(key)
	return found
}

// IsUnused reports whether a table is known to be empty, without a read. False proves nothing, and is always the result
// for a [Tx].
func IsUnused(r Reader, table byte) bool {
	v, ok := r.(view)
	return ok && v.used != nil && table != Local && !v.used[table].Load()
}

// Get returns the record under a key.
func Get[T any](r Reader, key []byte) (v T, found bool) {
	t := r.tx()
	if t == nil {
		b, ok := r.value(key)
		if !ok {
			return v, false
		}
		return Decode[T](key, b), true
	}
	row := t.cachedRow(key)
	if v, ok := row.record.(T); ok {
		return v, true
	}
	if t.loadCurrent(row); row.now == nil {
		return v, false
	}
	v = Decode[T](key, row.now)
	if _, ok := any(v).(Plain); ok {
		row.record = v
	}
	return v, true
}

// Scan calls the function `each` with the keys and values under a prefix, in key order, until it
// returns false. The function must copy any bytes that it keeps, and must not write to the state.
func Scan(r Reader, prefix []byte, each func(key, value []byte) bool) {
	ScanRange(r, prefix, PrefixEnd(prefix), each)
}

// ScanRange is like [Scan], for the keys in the range [from, to). If `to` is nil, the range has no upper bound.
func ScanRange(r Reader, from, to []byte, each func(key, value []byte) bool) {
	it := Iterate(r, from, to)
	defer it.Close()
	for ok := it.First(); ok && each(it.Key(), it.Value()); {
		ok = it.Next()
	}
}

// Keys returns up to limit keys of a range.
func Keys(r Reader, from, to []byte, limit int) (keys [][]byte) {
	if limit <= 0 {
		return nil
	}
	ScanRange(r, from, to, func(k, _ []byte) bool {
		keys = append(keys, append([]byte(nil), k...))
		return len(keys) < limit
	})
	return keys
}

// PrefixEnd returns the smallest key after all keys that begin with prefix.
func PrefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i]++; end[i] != 0 {
			return end[:i+1]
		}
	}
	return nil
}
