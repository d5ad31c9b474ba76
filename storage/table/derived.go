package table

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage/pebbledb"
)

// Derived declares an index that each node computes from the records. Its rows are in the table [Local], under the key
// prefix [DerivedPrefix]. It follows from the records alone, so it is neither in snapshots nor in the hash of the state.
//
// The row whose key is exactly DerivedPrefix stores the index's format and the log position up to
// which it is complete. If that position is not the last applied entry, the node rebuilds the
// index. This happens when the state was restored from a snapshot or written by an older program.
type Derived struct {
	What   string // name of the index in log messages
	Format byte   // version of the rows' encoding; change it when the encoding changes
	Tables []byte // the tables whose records are indexed
	// Row returns the index row for a record of a table. The key is nil if the record is not indexed.
	Row func(table byte, record []byte) (key, value []byte)

	// Ranges are further rows that are indexed, by their keys alone.
	Ranges []KeyRange
	// Key returns the index key for a key in one of the Ranges, or nil if it is not indexed. No two keys have the same.
	Key func(key []byte) []byte

	Counters Counters
}

// KeyRange is the keys that are at least From, and less than To.
type KeyRange struct{ From, To string }

func (d *Derived) isInRanges(key string) bool {
	return slices.ContainsFunc(d.Ranges, func(r KeyRange) bool { return r.From <= key && key < r.To })
}

// DerivedPrefix begins the keys of a [Derived] index.
var DerivedPrefix = localKey("lists")

// batchBytes is the size of each write batch when a snapshot is restored or a derived index is rebuilt.
const batchBytes = 4 << 20

// applyRowChange updates the derived index, in the batch b, to match the changed row r.
func (d *Derived) applyRowChange(b pebbledb.Batch, r *row) error {
	if d == nil {
		return nil
	}
	if d.isInRanges(r.key) {
		return d.applyKeyChange(b, r)
	}
	if !slices.Contains(d.Tables, r.key[0]) {
		return nil
	}
	var old, k, v []byte
	if r.was != nil {
		old, _ = d.Row(r.key[0], r.was)
	}
	if r.now != nil {
		k, v = d.Row(r.key[0], r.now)
	}
	if old != nil && !slices.Equal(old, k) {
		if err := b.Delete(old, nil); err != nil {
			return err
		}
	}
	if k == nil {
		return nil
	}
	return b.Set(k, v, nil)
}

func (d *Derived) applyKeyChange(b pebbledb.Batch, r *row) error {
	k := d.Key([]byte(r.key))
	switch {
	case k == nil:
		return nil
	case r.now == nil:
		return b.Delete(k, nil)
	}
	return b.Set(k, nil, nil)
}

// forEachRow calls `each` with every row that the index must have.
func (d *Derived) forEachRow(r Reader, each func(k, v []byte)) {
	for _, table := range d.Tables {
		Scan(r, []byte{table}, func(_, record []byte) bool {
			if k, v := d.Row(table, record); k != nil {
				each(k, v)
			}
			return true
		})
	}
	for _, keys := range d.Ranges {
		ScanRange(r, []byte(keys.From), []byte(keys.To), func(source, _ []byte) bool {
			if k := d.Key(source); k != nil {
				each(k, nil)
			}
			return true
		})
	}
}

func (d *Derived) markerValue(applied []byte) []byte { return append([]byte{d.Format}, applied...) }

// markUpToDate records, in the batch b, that the derived index is up to date as of the given Raft log position.
func (d *Derived) markUpToDate(b pebbledb.Batch, at Position) error {
	if d == nil {
		return nil
	}
	return pebbledb.UnwrapBatch(b).Set(DerivedPrefix, d.markerValue(at.encode()), nil)
}

// IsUpToDate reports whether the derived index in r is up to date and in the current format.
func (d *Derived) IsUpToDate(r Reader) bool {
	applied, _ := Value(r, appliedKey)
	at, found := Value(r, DerivedPrefix)
	return found && string(at) == string(d.markerValue(applied))
}

// rebuildIfStale rebuilds the index if it is missing, out of date, or in another format.
func (d *Derived) rebuildIfStale(db pebbledb.DB, logger *slog.Logger) error {
	if d == nil {
		return nil
	}
	rows := 0
	err := Try(func() {
		r := NewReader(db)
		applied, found := Value(r, appliedKey)
		if !found || d.IsUpToDate(r) {
			return
		}
		abortIfUnreadable(db.DeleteRange(DerivedPrefix, PrefixEnd(DerivedPrefix), pebble.NoSync))
		d.Counters.rebuild(db)

		b := db.NewBatch()
		defer func() { _ = b.Close() }()
		d.forEachRow(r, func(k, v []byte) {
			rows++
			abortIfUnreadable(b.Set(k, v, nil))
			if b.Len() >= batchBytes {
				abortIfUnreadable(b.Commit(pebble.NoSync))
				b.Reset()
			}
		})
		abortIfUnreadable(b.Set(DerivedPrefix, d.markerValue(applied), nil))
		abortIfUnreadable(b.Commit(pebble.NoSync))
	})
	if err != nil {
		return fmt.Errorf("build index: %w", err)
	}
	if rows > 0 {
		logger.Info("metadata index built", "index", d.What, "entries", rows)
	}
	return nil
}
