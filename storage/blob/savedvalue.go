package blob

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
)

// Saved values are small named values that a node stores beside its blobs, such as the progress of
// the scrub (the background integrity check).

func savedKey(name string) []byte { return append([]byte{classSaved}, name...) }

// SavedValue returns the value that SaveValue last stored under a name. It is nil if there is none
// or if it can't be read. When a corrupt database is replaced, the new one has no saved values.
func (s *Store) SavedValue(name string) ([]byte, error) {
	var saved []byte
	err := s.readSaved(name, func(b []byte) error {
		saved = bytes.Clone(b)
		return nil
	})
	if errors.Is(err, pebble.ErrNotFound) || err != nil && storage.KindOf(err) == storage.KindCorrupt {
		return nil, nil // callers can do without the value
	}
	return saved, err
}

// readSaved passes a saved value to `use`. Its errors are those of [Store.get].
func (s *Store) readSaved(name string, use func([]byte) error) error {
	key := savedKey(name)
	return s.get(storage.CID{}, key, func(v []byte) error {
		b, err := unframe(key, v)
		if err != nil {
			return err
		}
		return use(b)
	})
}

// SaveValue stores a value under a name. It does not wait for the fsync, so power
// loss may undo the last writes.
func (s *Store) SaveValue(name string, value []byte) error {
	return storage.Wrap("blob.SaveValue", storage.KindInternal, s.writeSaved(name, value, pebble.NoSync))
}

func (s *Store) writeSaved(name string, value []byte, o *pebble.WriteOptions) error {
	key := savedKey(name)
	if err := s.db.Set(key, frame(key, bytes.Clone(value)), o); err != nil {
		return err
	}
	s.damage.forget(storage.CID{})
	return nil
}
