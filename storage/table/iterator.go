package table

import (
	"bytes"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage/pebbledb"
)

// Iterator moves over the rows in a range of keys. It seeks past known runs of tombstones, and records new ones; see
// gaps.go. Each move reports whether the iterator is at a row.
type Iterator struct {
	it       pebbledb.Iterator
	from, to []byte // to is nil if the range has no upper bound
	origin   []byte // buffer for the key at which a move began

	gaps   gaps
	cache  *gapCache // nil: the iterator neither uses nor records gaps
	record func(gap)
}

// Iterate returns an iterator over the keys in the range [from, to). The caller must call [Iterator.Close].
func Iterate(r Reader, from, to []byte) *Iterator {
	if to != nil && bytes.Compare(from, to) > 0 {
		to = from
	}
	i := &Iterator{from: bytes.Clone(from), to: bytes.Clone(to)}
	r.openIterator(i)
	if to != nil {
		i.gaps = i.gaps[:i.gaps.countBeginningBefore(to)]
	}
	i.gaps = i.gaps[i.gaps.firstEndingAfter(from):]
	return i
}

func (i *Iterator) openOn(r pebbledb.Reader) {
	var err error
	i.it, err = r.NewIter(&pebble.IterOptions{LowerBound: i.from, UpperBound: i.to})
	abortIfUnreadable(err)
}

// Close closes an iterator. If one of its reads has failed, Close aborts with [ErrDamaged]; see [Try].
func (i *Iterator) Close() {
	if i.cache != nil {
		i.cache.steps.Add(uint64(i.stepCount()))
	}
	abortIfUnreadable(i.it.Close())
}

// Valid reports whether the iterator is at a row.
func (i *Iterator) Valid() bool { return i.it.Valid() }

// Key returns the key of the row. It is valid until the next move.
func (i *Iterator) Key() []byte { return i.it.Key() }

// Value returns the value of the row. It is valid until the next move.
func (i *Iterator) Value() []byte { return i.it.Value() }

// First moves to the first row.
func (i *Iterator) First() bool { return i.seekForward(i.from, false) }

// Last moves to the last row.
func (i *Iterator) Last() bool {
	if i.to == nil {
		return i.it.Last()
	}
	return i.seekBackward(i.to, false)
}

// SeekGE moves to the first row at or after key.
func (i *Iterator) SeekGE(key []byte) bool {
	if bytes.Compare(key, i.from) < 0 {
		key = i.from
	}
	i.origin = append(i.origin[:0], key...)
	return i.seekForward(i.origin, false)
}

// SeekLT moves to the last row before key.
func (i *Iterator) SeekLT(key []byte) bool {
	if i.to != nil && bytes.Compare(key, i.to) > 0 {
		key = i.to
	}
	i.origin = append(i.origin[:0], key...)
	return i.seekBackward(i.origin, false)
}

// Next moves to the next row. The iterator must be at a row.
func (i *Iterator) Next() bool {
	i.origin = append(append(i.origin[:0], i.Key()...), 0)
	return i.seekForward(i.origin, true)
}

// Prev moves to the previous row. The iterator must be at a row.
func (i *Iterator) Prev() bool {
	i.origin = append(i.origin[:0], i.Key()...)
	return i.seekBackward(i.origin, true)
}

// seekForward moves to the first row at or after `origin`. If `adjacent` is true, the iterator is at the key just
// before it and need not seek.
func (i *Iterator) seekForward(origin []byte, adjacent bool) bool {
	steps, jumps := i.stepCount(), 0
	for at, ahead := origin, i.gaps[i.gaps.firstEndingAfter(origin):]; ; ahead = ahead[1:] {
		var limit []byte // where the next gap begins
		if len(ahead) > 0 {
			limit = []byte(ahead[0].from)
		}
		state := pebble.IterAtLimit
		switch {
		case limit != nil && bytes.Compare(limit, at) <= 0:
		case adjacent:
			state = i.it.NextWithLimit(limit)
		default:
			state = i.it.SeekGEWithLimit(at, limit)
		}
		if state != pebble.IterAtLimit {
			break
		}
		at, adjacent = []byte(ahead[0].to), false
		jumps++
	}
	if i.isWorthRecordingGap(steps, jumps) {
		end := i.to
		if i.Valid() {
			end = i.Key()
		}
		i.recordGap(string(origin), string(end))
	}
	return i.Valid()
}

// seekBackward moves to the last row before `origin`. If `adjacent` is true, the iterator is at that key and need not seek.
func (i *Iterator) seekBackward(origin []byte, adjacent bool) bool {
	steps, jumps := i.stepCount(), 0
	for at, n := origin, i.gaps.countBeginningBefore(origin); ; n-- {
		var limit []byte // where the previous gap ends
		if n > 0 {
			limit = []byte(i.gaps[n-1].to)
		}
		state := pebble.IterAtLimit
		switch {
		case limit != nil && bytes.Compare(limit, at) >= 0:
		case adjacent:
			state = i.it.PrevWithLimit(limit)
		default:
			state = i.it.SeekLTWithLimit(at, limit)
		}
		if state != pebble.IterAtLimit {
			break
		}
		at, adjacent = []byte(i.gaps[n-1].from), false
		jumps++
	}
	if i.isWorthRecordingGap(steps, jumps) {
		start := string(i.from)
		if i.Valid() {
			start = string(i.Key()) + "\x00"
		}
		i.recordGap(start, string(origin))
	}
	return i.Valid()
}

// stepCount returns the number of the iterator's seeks and of the entries that it has passed, including tombstones and
// overwritten values.
func (i *Iterator) stepCount() int {
	const internal = pebble.InternalIterCall
	s := i.it.Stats()
	return s.ForwardSeekCount[internal] + s.ReverseSeekCount[internal] + s.ForwardStepCount[internal] + s.ReverseStepCount[internal]
}

// isWorthRecordingGap reports whether the range that a move has crossed is worth recording as one gap. `steps` is the
// value of i.stepCount before the move, and `jumps` is the number of gaps that the move has skipped.
func (i *Iterator) isWorthRecordingGap(steps, jumps int) bool {
	return i.cache != nil && (jumps > 1 || i.stepCount()-steps >= i.cache.minSteps) && i.it.Error() == nil
}

func (i *Iterator) recordGap(from, to string) {
	if from < to {
		i.record(gap{from: from, to: to, found: i.cache.found.Add(1)})
	}
}
