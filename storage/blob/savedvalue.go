package blob

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
)

// classSaved is the first key byte of small named values that a node stores beside its blobs, such
// as the progress of the scrub (the background integrity check).
const classSaved byte = 0x50

func savedKey(name string) []byte { return append([]byte{classSaved}, name...) }

// SavedValue returns the value that SaveValue last stored under a name. It is nil if there is none
// or if it can't be read. When a corrupt database is replaced, the new one has no saved values.
func (s *Store) SavedValue(name string) ([]byte, error) {
	var saved []byte
	key := savedKey(name)
	err := s.get(storage.CID{}, key, func(v []byte) error {
		b, err := unframe(key, v)
		saved = bytes.Clone(b)
		return err
	})
	if errors.Is(err, pebble.ErrNotFound) || err != nil && storage.KindOf(err) == storage.KindCorrupt {
		return nil, nil // callers can do without the value
	}
	return saved, err
}

// SaveValue stores a value under a name. It does not wait for the fsync, so power
// loss may undo the last writes.
func (s *Store) SaveValue(name string, value []byte) error {
	key := savedKey(name)
	if err := s.db.Set(key, frame(key, bytes.Clone(value)), pebble.NoSync); err != nil {
		return storage.E("blob.SaveValue", storage.KindInternal, err)
	}
	s.damage.forget(storage.CID{})
	return nil
}
