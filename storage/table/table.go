package table

import (
	"bytes"
	"slices"
)

// Table declares the keys of one type of record, and the index rows that point to these records.
// Set and Delete keep records and index rows consistent.
type Table[T any] struct {
	Name   string // what error messages call one record, such as "short link"
	Letter byte   // first byte of the keys of the records
	Key    func(id string) []byte
	ID     func(T) string
	// Rows returns the index rows that point to a record. That includes rows in time-ordered indexes.
	Rows func(T) []Row
	// Indexes lists the index tables that belong to this table alone. It maps each one's key prefix to its name.
	Indexes map[byte]string
}

// Row is a key with its value, which is often nil.
type Row struct{ Key, Value []byte }

// Get returns a record by its id.
func (d *Table[T]) Get(r Reader, id string) (T, bool) { return Get[T](r, d.Key(id)) }

// MustGet returns a record that must exist, because other rows refer to it. If it is missing, MustGet calls
// [AbortDamaged].
func (d *Table[T]) MustGet(r Reader, id string) T {
	v, ok := d.Get(r, id)
	if !ok {
		AbortDamaged("no %s %q", d.Name, id)
	}
	return v
}

// ListByIndex returns the records that the index keys with the given prefix point to. In each such key, the bytes
// after the prefix are the record's id.
func (d *Table[T]) ListByIndex(r Reader, prefix []byte) (all []T) {
	Scan(r, prefix, func(k, _ []byte) bool {
		all = append(all, d.MustGet(r, string(bytes.TrimSuffix(k[len(prefix):], []byte{0}))))
		return true
	})
	return all
}

// Set writes a record, replacing any record with the same id. It reports whether the record is new.
func (d *Table[T]) Set(tx interface{ tx() *Tx }, v T) (created bool) {
	t, id := tx.tx(), d.ID(v)
	var was []Row
	old, known := d.Get(t, id)
	if known {
		was = d.Rows(old)
	}
	t.replaceIndexRows(was, d.Rows(v))
	Put(t, d.Key(id), v)
	return !known
}

// Delete removes a record that must exist, and returns it.
func (d *Table[T]) Delete(tx interface{ tx() *Tx }, id string) T {
	t := tx.tx()
	v := d.MustGet(t, id)
	t.replaceIndexRows(d.Rows(v), nil)
	t.Del(d.Key(id))
	return v
}

// replaceIndexRows updates a record's secondary rows from the old set `was` to the new set `now`. It writes
// only the differences.
func (t *Tx) replaceIndexRows(was, now []Row) {
	for _, w := range was {
		if !contains(now, w) {
			t.Del(w.Key)
		}
	}
	for _, n := range now {
		if !contains(was, n) {
			t.Set(n.Key, n.Value)
		}
	}
}

func contains(rows []Row, r Row) bool {
	return slices.ContainsFunc(rows, func(o Row) bool { return bytes.Equal(o.Key, r.Key) && bytes.Equal(o.Value, r.Value) })
}
