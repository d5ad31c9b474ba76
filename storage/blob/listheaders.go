package blob

import (
	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

// listHeaders lists the blobs in the database by their headers, which are stored among the content. It
// serves until the index is complete.
func (s *Store) listHeaders(snapshot pebbledb.Reader, after *storage.CID, limit int) ([]storage.BlobInfo, error) {
	var infos []storage.BlobInfo
	for _, class := range []byte{classSmall, classLarge} {
		if len(infos) == limit {
			break
		}
		more, err := s.listSizeClass(snapshot, class, span{after: after}, limit-len(infos))
		if err != nil {
			return nil, s.requestRebuildIfCorrupt(err)
		}
		infos = append(infos, more...)
	}
	return infos, nil
}

// span is a range of CIDs that excludes its bounds; nil means no bound.
type span struct{ after, before *storage.CID }

// listSizeClass lists the blobs of one class (small or large) in a range of CIDs. If a large blob's own
// table is corrupt, listSizeClass takes the CID from the table's bounds, and continues after it.
func (s *Store) listSizeClass(snapshot pebbledb.Reader, class byte, in span, limit int) ([]storage.BlobInfo, error) {
	infos, err := s.listIntactRange(snapshot, class, in, limit)
	if err == nil || storage.KindOf(err) != storage.KindCorrupt {
		return infos, err
	}
	bad, ok := cidOfCorruptTable(pebble.ExtractDataCorruptionInfo(err))
	if !ok || s.lay.sizeClass(bad.Size()) != class || in.after != nil && bad.Compare(*in.after) <= 0 || in.before != nil && bad.Compare(*in.before) >= 0 {
		return nil, err
	}
	infos, err = s.listSizeClass(snapshot, class, span{in.after, &bad}, limit)
	if err != nil || len(infos) == limit {
		return infos, err
	}
	info, held, err := s.Stat(bad)
	if err != nil {
		return nil, err
	}
	if held {
		infos = append(infos, info)
	}
	if len(infos) == limit {
		return infos, nil
	}
	rest, err := s.listSizeClass(snapshot, class, span{&bad, in.before}, limit-len(infos))
	return append(infos, rest...), err
}

// listIntactRange lists the small or the large blobs in a range that has no corrupt tables. It reads their header
// rows and mark rows (later updates to a header) in one pass. That is much faster than two look-ups per blob.
func (s *Store) listIntactRange(snapshot pebbledb.Reader, class byte, in span, limit int) ([]storage.BlobInfo, error) {
	marks, err := newMarks(snapshot, in.after)
	if err != nil {
		return nil, err
	}
	defer func() { _ = marks.it.Close() }()
	var infos []storage.BlobInfo
	err = s.scanHeaders(snapshot, class, in, func(cid storage.CID, it pebbledb.Iterator) (bool, error) {
		info, err := blobInfoFromHeader(cid, it, &marks)
		if err != nil { // Stat finds out which row is corrupt
			var held bool
			if info, held, err = s.Stat(cid); err != nil || !held {
				return err == nil, err
			}
		}
		infos = append(infos, info)
		return len(infos) < limit, nil
	})
	return infos, err
}

// scanHeaders finds the header of every blob of one class (small or large), in the order of the CIDs.
// For each blob it calls the callback with the CID and an iterator at the header. It stops when the
// callback returns false.
func (s *Store) scanHeaders(db pebbledb.Reader, class byte, in span, each func(storage.CID, pebbledb.Iterator) (bool, error)) error {
	const op = "blob.List"
	bounds := &pebble.IterOptions{LowerBound: []byte{class}, UpperBound: []byte{class + 1}}
	if class == classLarge {
		bounds.UpperBound = nil
	}
	if in.after != nil {
		if s.lay.sizeClass(in.after.Size()) > class {
			return nil // all blobs of this class sort before in.after
		}
		if s.lay.sizeClass(in.after.Size()) == class {
			_, bounds.LowerBound = s.lay.keyRange(*in.after)
		}
	}
	if in.before != nil { // in.before has the same class
		bounds.UpperBound, _ = s.lay.keyRange(*in.before)
	}
	it, err := db.NewIter(bounds)
	if err != nil {
		return storage.E(op, storage.KindInternal, err)
	}
	defer func() { _ = it.Close() }()
	for ok := it.First(); ok; {
		cid, err := cidOfKey(it.Key())
		if err != nil {
			return storage.E(op, storage.KindCorrupt, err)
		}
		_, past := s.lay.keyRange(cid)
		header := past[:len(past)-1]
		there := string(it.Key()) == string(header) // true for tiny blobs, which have no other row
		if !there {
			there = it.SeekGE(header) && string(it.Key()) == string(header)
		}
		if !there {
			ok = it.Valid() // at the next blob, or at the end
			continue
		}
		more, err := each(cid, it)
		if err != nil || !more {
			return err
		}
		ok = it.Next()
	}
	return iteratorError(op, it)
}

// blobInfoFromHeader returns the information about a blob. It reads the header at the iterator's position,
// and merges in the blob's mark row, which holds later updates to the header.
func blobInfoFromHeader(cid storage.CID, header pebbledb.Iterator, marks *marks) (storage.BlobInfo, error) {
	value, err := header.ValueAndErr()
	if err != nil {
		return storage.BlobInfo{}, err
	}
	b, err := verifyAndStripChecksum(header.Key(), value)
	if err != nil {
		return storage.BlobInfo{}, err
	}
	m, _, err := parseHeader(cid, b)
	if err != nil {
		return storage.BlobInfo{}, err
	}
	newer, flags, err := marks.readMarkOf(cid)
	return storage.BlobInfo{
		CID: cid, Generation: max(m.Generation, newer.Generation), Time: max(m.Time, newer.Time), Corrupt: flags&flagCorrupt != 0,
	}, err
}

// marks iterates over the mark rows. A blob has a mark row if its header's fields (generation, time) or its
// flags changed after the blob was written. The iterator advances in step with an iterator over the headers.
type marks struct {
	it pebbledb.Iterator
	ok bool // the iterator is at a mark
}

func newMarks(db pebbledb.Reader, after *storage.CID) (marks, error) {
	bounds := &pebble.IterOptions{LowerBound: []byte{classMark}, UpperBound: []byte{classMark + 1}}
	if after != nil {
		bounds.LowerBound = markKey(*after)
	}
	it, err := db.NewIter(bounds)
	if err != nil {
		return marks{}, storage.E("blob.List", storage.KindInternal, err)
	}
	return marks{it: it, ok: it.First()}, nil
}

// readMarkOf returns the generation, time and flags from a blob's mark row, which holds later updates to its header.
// They are zero if the blob has no mark. Callers must ask for the blobs in ascending order.
func (m *marks) readMarkOf(cid storage.CID) (Mark, byte, error) {
	if !m.ok {
		return Mark{}, 0, m.it.Error()
	}
	key := markKey(cid)
	if string(m.it.Key()) < string(key) {
		if m.ok = m.it.SeekGE(key); !m.ok {
			return Mark{}, 0, m.it.Error()
		}
	}
	if string(m.it.Key()) != string(key) {
		return Mark{}, 0, nil
	}
	value, err := m.it.ValueAndErr()
	if err != nil {
		return Mark{}, 0, err
	}
	return parseMark(key, value)
}
