package blob

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
)

// A lookup in Pebble fails at any damaged table whose key range covers the key, because that table could have a newer
// value. One missing table thus hides the rows of many intact ones. The content under a key never changes, so salvage
// may take it from any table. It is safe to find a row that was deleted, because salvage verifies the hash.

// tableRange is a table's file with its first and last key.
type tableRange struct {
	path        string
	first, last []byte
}

// tableRanges lists the tables of a database that no longer changes.
type tableRanges struct {
	mu     sync.Mutex   // protects sorted
	sorted []tableRange // by their first keys; nil until the first search
}

// readHiddenRow searches the tables for a chunk or a header that readRow has found corrupt. It passes each value to `use`
// until that accepts one. If there is none, it returns `fault`, the error of readRow.
func (s *Store) readHiddenRow(cid storage.CID, key []byte, fault error, use func([]byte) error) error {
	const op = "blob.readHiddenRow"

	// Pebble examines a corrupt block for seconds, so a search that would only read it again is skipped.
	owner, _ := cidOfCorruptTable(pebble.ExtractDataCorruptionInfo(fault))
	isInOwnTable := owner == cid && s.IsLarge(cid)
	searchKey := append([]byte("search "), key...)
	if isInOwnTable || s.damage.cachedRowError(cid, searchKey) != nil {
		return fault
	}

	paths, err := s.tablesCovering(key)
	if err != nil {
		return storage.E(op, storage.KindInternal, err)
	}
	var failures []error
	for _, path := range paths {
		value, err := readRowFromTable(s.fs, path, key)
		if value != nil && use(value) == nil {
			return nil
		}
		if err != nil && !pebble.IsCorruptionError(err) {
			failures = append(failures, err)
		}
	}
	if len(failures) > 0 {
		return storage.E(op, storage.KindInternal, errors.Join(failures...))
	}

	s.damage.cacheRowError(cid, searchKey, fault)
	return fault
}

// tablesCovering returns the paths of the tables that may have a key.
func (s *Store) tablesCovering(key []byte) (paths []string, err error) {
	s.ranges.mu.Lock()
	defer s.ranges.mu.Unlock()
	if s.ranges.sorted == nil {
		if s.ranges.sorted, err = listTableRanges(s.fs, s.path); err != nil {
			return nil, err
		}
	}

	for _, t := range s.ranges.sorted {
		if bytes.Compare(t.first, key) > 0 {
			break
		}
		if bytes.Compare(key, t.last) <= 0 {
			paths = append(paths, t.path)
		}
	}
	return paths, nil
}

// listTableRanges reads the tables themselves, because Pebble lists none if one is missing.
func listTableRanges(fs vfs.FS, dir string) ([]tableRange, error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, err
	}

	ranges := []tableRange{}
	for _, name := range names {
		if !strings.HasSuffix(name, ".sst") {
			continue
		}
		t, err := readTableRange(fs, fs.PathJoin(dir, name))
		if err != nil && !pebble.IsCorruptionError(err) {
			return nil, err
		}
		ranges = append(ranges, t)
	}
	slices.SortFunc(ranges, func(a, b tableRange) int { return bytes.Compare(a.first, b.first) })
	return ranges, nil
}

// readTableRange returns a range even after an error. It is unbounded on a side whose key could not be read.
func readTableRange(fs vfs.FS, path string) (tableRange, error) {
	t := tableRange{path: path, last: bytes.Repeat([]byte{0xff}, blobKeyBytes)}
	err := iterateTable(fs, path, func(it sstable.Iterator) error {
		if row := it.First(); row != nil {
			t.first = bytes.Clone(row.K.UserKey)
		}
		if err := it.Error(); err != nil {
			return err
		}
		if row := it.Last(); row != nil {
			t.last = bytes.Clone(row.K.UserKey)
		}
		return it.Error()
	})
	return t, err
}

// readRowFromTable returns the newest value of a key that is not a deletion, or nil.
func readRowFromTable(fs vfs.FS, path string, key []byte) (value []byte, _ error) {
	err := iterateTable(fs, path, func(it sstable.Iterator) error {
		for row := it.SeekGE(key, 0); row != nil && bytes.Equal(row.K.UserKey, key); row = it.Next() {
			if row.Kind() == pebble.InternalKeyKindSet || row.Kind() == pebble.InternalKeyKindSetWithDelete {
				stored, _, err := row.Value(nil)
				value = bytes.Clone(stored)
				return err
			}
		}
		return it.Error()
	})
	return value, err
}

// iterateTable opens a table without its database, and passes an iterator to `use`.
func iterateTable(fs vfs.FS, path string, use func(sstable.Iterator) error) error {
	f, err := fs.Open(path)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}

	o := &pebble.Options{FS: fs}
	o.EnsureDefaults()
	table, err := sstable.NewReader(context.Background(), readable, o.MakeReaderOptions())
	if err != nil {
		_ = readable.Close() // it was only read
		return err
	}
	defer func() { _ = table.Close() }()

	it, err := table.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return err
	}
	defer func() { _ = it.Close() }()
	return use(it)
}
