package blob

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

// Saved values are small named values that a node stores beside its blobs, such as the progress of
// the scrub (the background integrity check).

func savedValueKey(name string) []byte { return append([]byte{classSaved}, name...) }

// SavedValue returns the value that SaveValue last stored under a name. It is nil if there is none
// or if it can't be read. When a corrupt database is replaced, the new one has no saved values.
func (s *Store) SavedValue(name string) ([]byte, error) {
	var saved []byte
	err := s.readSavedValue(name, func(b []byte) error {
		saved = bytes.Clone(b)
		return nil
	})
	if errors.Is(err, pebble.ErrNotFound) || err != nil && storage.KindOf(err) == storage.KindCorrupt {
		return nil, nil // callers can do without the value
	}
	return saved, err
}

// readSavedValue passes a saved value to `use`. Its errors are those of [Store.readRow].
func (s *Store) readSavedValue(name string, use func([]byte) error) error {
	key := savedValueKey(name)
	return s.readRow(storage.CID{}, key, func(v []byte) error {
		b, err := verifyAndStripChecksum(key, v)
		if err != nil {
			return err
		}
		return use(b)
	})
}

// SaveValue stores a value under a name. It does not wait for the fsync, so power
// loss may undo the last writes.
func (s *Store) SaveValue(name string, value []byte) error {
	return storage.Wrap("blob.SaveValue", storage.KindInternal, s.writeSavedValue(name, value, pebble.NoSync))
}

func (s *Store) writeSavedValue(name string, value []byte, o *pebble.WriteOptions) error {
	return s.newValueWriter(name, o).write(value)
}

// valueWriter writes one saved value, and gives no access to the rest of the store.
type valueWriter struct {
	db     pebbledb.DB
	damage *damage
	key    []byte
	opts   *pebble.WriteOptions
}

func (s *Store) newValueWriter(name string, o *pebble.WriteOptions) valueWriter {
	return valueWriter{db: s.db, damage: &s.damage, key: savedValueKey(name), opts: o}
}

func (w valueWriter) write(value []byte) error {
	if err := w.db.Set(w.key, appendChecksum(w.key, bytes.Clone(value)), w.opts); err != nil {
		return err
	}
	w.damage.dropCachedErrors(storage.CID{})
	return nil
}
