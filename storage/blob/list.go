package blob

import (
	"context"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
)

// List returns up to limit blobs in the order of CID.Compare. It begins after the given CID, or
// with the first blob for nil. A KindCorrupt error means that some blobs can't be listed any more,
// and that the database is going to be replaced.
func (s *Store) List(after *storage.CID, limit int) ([]storage.BlobInfo, error) {
	snapshot := s.db.NewSnapshot()
	defer func() { _ = snapshot.Close() }()
	return s.listIn(snapshot, after, limit)
}

func (s *Store) listIn(snapshot *pebble.Snapshot, after *storage.CID, limit int) ([]storage.BlobInfo, error) {
	var infos []storage.BlobInfo
	for _, class := range []byte{classSmall, classLarge} {
		if len(infos) == limit {
			break
		}
		more, err := s.listClass(snapshot, class, span{after: after}, limit-len(infos))
		if err != nil {
			if storage.KindOf(err) == storage.KindCorrupt {
				// Request the replacement of the database, because every later List would fail, too. Storing
				// a good copy of the blob again does not help: iterators still read the corrupt block.
				s.damage.count(damagedJobsMax)
			}
			return nil, err
		}
		infos = append(infos, more...)
	}
	return infos, nil
}

// span is a range of CIDs that excludes its bounds; nil means no bound.
type span struct{ after, before *storage.CID }

// listClass lists the blobs of one class (small or large) in a range of CIDs. If a large blob's own
// table is corrupt, listClass takes the CID from the table's bounds, and continues after it.
func (s *Store) listClass(snapshot *pebble.Snapshot, class byte, in span, limit int) ([]storage.BlobInfo, error) {
	infos, err := s.listSound(snapshot, class, in, limit)
	if err == nil || storage.KindOf(err) != storage.KindCorrupt {
		return infos, err
	}
	bad, ok := soleCID(pebble.ExtractDataCorruptionInfo(err))
	if !ok || s.lay.class(bad.Size()) != class || in.after != nil && bad.Compare(*in.after) <= 0 || in.before != nil && bad.Compare(*in.before) >= 0 {
		return nil, err
	}
	infos, err = s.listClass(snapshot, class, span{in.after, &bad}, limit)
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
	rest, err := s.listClass(snapshot, class, span{&bad, in.before}, limit-len(infos))
	return append(infos, rest...), err
}

// listSound lists the small or the large blobs in a range that has no corrupt tables. It reads their header
// rows and mark rows (later updates to a header) in one pass. That is much faster than two look-ups per blob.
func (s *Store) listSound(snapshot *pebble.Snapshot, class byte, in span, limit int) ([]storage.BlobInfo, error) {
	marks, err := newMarks(snapshot, in.after)
	if err != nil {
		return nil, err
	}
	defer func() { _ = marks.it.Close() }()
	var infos []storage.BlobInfo
	err = s.scanHeaders(snapshot, class, in, func(cid storage.CID, it *pebble.Iterator) (bool, error) {
		info, err := soundInfo(cid, it, &marks)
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
func (s *Store) scanHeaders(db pebble.Reader, class byte, in span, each func(storage.CID, *pebble.Iterator) (bool, error)) error {
	const op = "blob.List"
	bounds := &pebble.IterOptions{LowerBound: []byte{class}, UpperBound: []byte{class + 1}}
	if class == classLarge {
		bounds.UpperBound = nil
	}
	if in.after != nil {
		if s.lay.class(in.after.Size()) > class {
			return nil // all blobs of this class sort before in.after
		}
		if s.lay.class(in.after.Size()) == class {
			_, bounds.LowerBound = s.lay.span(*in.after)
		}
	}
	if in.before != nil { // in.before has the same class
		bounds.UpperBound, _ = s.lay.span(*in.before)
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
		_, past := s.lay.span(cid)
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
	if err := it.Error(); err != nil {
		if pebble.IsCorruptionError(err) {
			return storage.E(op, storage.KindCorrupt, err)
		}
		return storage.E(op, storage.KindInternal, err)
	}
	return nil
}

// soundInfo returns the information about a blob. It reads the header at the iterator's position,
// and merges in the blob's mark row, which holds later updates to the header.
func soundInfo(cid storage.CID, header *pebble.Iterator, marks *marks) (storage.BlobInfo, error) {
	value, err := header.ValueAndErr()
	if err != nil {
		return storage.BlobInfo{}, err
	}
	b, err := unframe(header.Key(), value)
	if err != nil {
		return storage.BlobInfo{}, err
	}
	m, _, err := parseHeader(cid, b)
	if err != nil {
		return storage.BlobInfo{}, err
	}
	newer, flags, err := marks.of(cid)
	return storage.BlobInfo{
		CID: cid, Generation: max(m.Generation, newer.Generation), Time: max(m.Time, newer.Time), Corrupt: flags&flagCorrupt != 0,
	}, err
}

// marks iterates over the mark rows. A blob has a mark row if its header's fields (generation, time) or its
// flags changed after the blob was written. The iterator advances in step with an iterator over the headers.
type marks struct {
	it *pebble.Iterator
	ok bool // the iterator is at a mark
}

func newMarks(db pebble.Reader, after *storage.CID) (marks, error) {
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

// of returns the generation, time and flags from a blob's mark row, which holds later updates to its header.
// They are zero if the blob has no mark. Callers must ask for the blobs in ascending order.
func (m *marks) of(cid storage.CID) (Mark, byte, error) {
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

// counts has the counters that StoreStats reports. countHeld adds the blobs that existed at
// startup. Put and Erase keep the counters up to date afterwards.
type counts struct {
	blobs, bytes atomic.Int64
	small        atomic.Int64 // the part of bytes that belongs to small blobs
	counted      atomic.Bool
}

func (c *counts) add(cid storage.CID, blobs int64) {
	c.blobs.Add(blobs)
	c.bytes.Add(blobs * cid.Size())
	if defaultLayout.class(cid.Size()) == classSmall {
		c.small.Add(blobs * cid.Size())
	}
}

// countHeld counts the blobs that exist at startup. It also adds their metadata rows to s.rows, the filter
// that lets look-ups skip rows that do not exist. A blob that is written just as the count starts may be
// counted twice, or not at all. The next start corrects that.
func (s *Store) countHeld(ctx context.Context, snapshot *pebble.Snapshot) {
	defer func() { _ = snapshot.Close() }()
	const page = 1000
	var after *storage.CID
	for more := true; more; {
		infos, err := s.listIn(snapshot, after, page)
		if err != nil {
			s.logger.Error("blobs can't be counted", "err", err)
			return
		}
		for i := range infos {
			s.rows.Add(blobRow(infos[i].CID))
			s.counts.add(infos[i].CID, 1)
		}
		if more = len(infos) == page; more {
			after = &infos[page-1].CID
		}
		if ctx.Err() != nil {
			return
		}
	}
	marks, err := newMarks(snapshot, nil)
	if err != nil {
		s.logger.Error("marks can't be read", "err", err)
		return
	}
	for ; marks.ok && ctx.Err() == nil; marks.ok = marks.it.Next() {
		if cid, err := cidOfKey(marks.it.Key()); err == nil {
			s.rows.Add(markRow(cid))
		}
	}
	if err := marks.it.Close(); err != nil {
		s.logger.Error("marks can't be read", "err", err)
	} else if ctx.Err() == nil {
		s.rows.Complete()
		s.counts.counted.Store(true)
	}
}

// Stats returns the number and size of the stored blobs. It only reads counters.
func (s *Store) Stats() storage.StoreStats {
	return storage.StoreStats{Blobs: s.counts.blobs.Load(), Bytes: s.counts.bytes.Load(), Counted: s.counts.counted.Load()}
}

// CopyStatus returns the state of a copy without reading its bytes. While a corrupt database is being
// replaced, a good copy in the old database counts as CopyGood, because other nodes can fetch it.
func (s *Store) CopyStatus(cid storage.CID) (storage.CopyStatus, error) {
	info, ok, err := s.Stat(cid)
	if err != nil {
		return storage.CopyMissing, err
	}
	if ok && !info.Corrupt {
		return storage.CopyGood, nil
	}
	if old, done := s.useOld(); old != nil {
		defer done()
		if status, err := old.CopyStatus(cid); err == nil && status == storage.CopyGood {
			return storage.CopyGood, nil
		}
	}
	if ok {
		return storage.CopyCorrupt, nil
	}
	return storage.CopyMissing, nil
}
