package table

import (
	"encoding/binary"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage/pebbledb"
)

// Counters declares the sums of a [Derived] index. Each counter is a row under [CounterPrefix], which exists only while
// its sum is not 0. So counters to which a single row adds 1 also serve as a sorted index of those rows.
type Counters struct {
	Tables []byte // the tables whose rows are counted, or decide how other rows count
	// Count calls `add` for each counter to which a row adds. It may look up other rows in r.
	Count func(r Reader, key, value []byte, add AddToCounter)
	// Dependents calls `each` for the rows that count differently once the row `key` is removed.
	Dependents func(r Reader, key []byte, each func(key, value []byte))
}

// AddToCounter adds n to the counter with a key.
type AddToCounter func(counter []byte, n int64)

// CounterPrefix begins the keys of all [Counters].
var CounterPrefix = append(slices.Clip(DerivedPrefix), 0xff)

// pendingCountersMax is how many counters a rebuild holds in memory.
const pendingCountersMax = 1 << 16

// Counter returns the sum of a counter.
func Counter(r Reader, key []byte) int64 {
	v, _ := Value(r, key)
	return decodeCounter(v)
}

func decodeCounter(v []byte) int64 {
	n, _ := binary.Varint(v) // 0 for a missing row
	return n
}

// rowChange is the value of a row before a batch and after it. nil means that the row does not exist.
type rowChange struct{ was, now []byte }

// trackCountedRow remembers a change that may affect counters. A batch can flush a row several times.
func (t *Tx) trackCountedRow(r *row) {
	if t.derived == nil || !slices.Contains(t.derived.Counters.Tables, r.key[0]) {
		return
	}
	if t.counted == nil {
		t.counted = map[string]rowChange{}
	}

	change, known := t.counted[r.key]
	if !known {
		change.was = r.was
	}
	change.now = r.now
	t.counted[r.key] = change
}

// updateCounters replaces what the changed rows added before the batch by what they add after it. All rows must be flushed.
func (t *Tx) updateCounters() {
	if len(t.counted) == 0 {
		return
	}
	counters, before := t.derived.Counters, NewReader(t.db)

	changes := maps.Clone(t.counted)
	for key, change := range t.counted {
		if isRemoved := change.was != nil && change.now == nil; !isRemoved {
			continue
		}
		counters.Dependents(before, []byte(key), func(k, v []byte) {
			if _, changed := changes[string(k)]; !changed {
				v = append([]byte{}, v...)
				changes[string(k)] = rowChange{was: v, now: v}
			}
		})
	}

	deltas := counterDeltas{}
	for key, change := range changes {
		if change.was != nil {
			counters.Count(before, []byte(key), change.was, deltas.subtract)
		}
		if change.now != nil {
			counters.Count(t, []byte(key), change.now, deltas.add)
		}
	}
	deltas.write(before, t.b)
	t.counted = nil
}

// counterDeltas are changes of counters that are not written yet.
type counterDeltas map[string]int64

func (d counterDeltas) add(counter []byte, n int64)      { d[string(counter)] += n }
func (d counterDeltas) subtract(counter []byte, n int64) { d[string(counter)] -= n }

// write adds the changes to the counters in r, and puts the sums into a batch.
func (d counterDeltas) write(r Reader, b pebbledb.Batch) {
	for _, name := range slices.Sorted(maps.Keys(d)) {
		if d[name] == 0 {
			continue
		}
		key := []byte(name)
		if sum := Counter(r, key) + d[name]; sum == 0 {
			abortIfUnreadable(b.Delete(key, nil))
		} else {
			abortIfUnreadable(b.Set(key, binary.AppendVarint(nil, sum), nil))
		}
	}
}

// countAll calls `add` with everything that the rows in r add to counters.
func (c Counters) countAll(r Reader, add AddToCounter) {
	for _, table := range c.Tables {
		Scan(r, []byte{table}, func(k, v []byte) bool {
			c.Count(r, k, v, add)
			return true
		})
	}
}

// rebuild computes the counters of a database that has none.
func (c Counters) rebuild(db pebbledb.DB) {
	r, deltas := NewReader(db), counterDeltas{}
	commit := func() {
		b := db.NewBatch()
		defer func() { _ = b.Close() }()
		deltas.write(r, b)
		abortIfUnreadable(b.Commit(pebble.NoSync))
		clear(deltas)
	}

	c.countAll(r, func(counter []byte, n int64) {
		deltas.add(counter, n)
		if len(deltas) >= pendingCountersMax {
			commit()
		}
	})
	commit()
}

// MatchRecords reports whether the counters in r are the sums of its rows. It compares checksums that weigh each
// counter by a hash of its key, so it needs no memory for the sums.
func (c Counters) MatchRecords(r Reader) bool {
	seed := maphash.MakeSeed()
	var difference uint64
	add := func(counter []byte, n int64) { difference += (maphash.Bytes(seed, counter) | 1) * uint64(n) }

	c.countAll(r, add)
	Scan(r, CounterPrefix, func(k, v []byte) bool {
		add(k, -decodeCounter(v))
		return true
	})
	return difference == 0
}
