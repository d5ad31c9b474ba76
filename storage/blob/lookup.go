package blob

import (
	"bytes"
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// Stat returns what is known of a blob's copy without reading its bytes or touching a drive. The
// bool is false if there is no copy, or its drive is out of service. Inline content never has a copy.
func (s *Store) Stat(cid storage.CID) (storage.BlobInfo, bool, error) {
	c, ok, err := s.readCopyState(cid)
	return c.BlobInfo, ok, err
}

// CheckCopy is like Stat, but also checks that a blob on a drive still has its file. Other nodes
// erase their copies on this answer, so an index row alone is not enough (invariant I13). Neither are the rows of a
// small blob, which are visible before their sync; their writer holds the lock until then.
func (s *Store) CheckCopy(cid storage.CID) (storage.BlobInfo, bool, error) {
	c, ok, err := s.readCopyState(cid)
	if err == nil && ok && (c.place != inDatabase || s.IsSmall(cid)) {
		defer s.locks.lock(cid)()
		c, ok, err = s.readCopyStateAndCheckFile(cid)
	}
	return c.BlobInfo, ok, err
}

// CheckWitness is CheckCopy for a [storage.Witness]. A copy on an unlisted drive does not count, because the operator
// may be about to unmount that drive, or it may be another node's. One on a drive that is being removed does, because
// the removal finishes only after it has moved.
func (s *Store) CheckWitness(cid storage.CID) (storage.BlobInfo, bool, error) {
	info, ok, err := s.CheckCopy(cid)
	return info, ok && !s.drives.isUnlisted(s.DriveIDOf(cid)), err
}

// CopyStatus returns the state of a copy as CheckCopy finds it. A copy in a database that is being
// replaced, or on a failed drive that can be read, counts as CopyGood, because other nodes can fetch it.
// A quarantined file is hashed again first.
func (s *Store) CopyStatus(cid storage.CID) (storage.CopyStatus, error) {
	info, ok, err := s.CheckCopy(cid)
	if err != nil {
		return storage.CopyMissing, err
	}
	if ok && !info.Corrupt || info.Corrupt && s.Recheck(context.Background(), cid) { // CloseDrives ends the hash
		return storage.CopyGood, nil
	}
	if d, _ := s.findSpareFile(cid); d != nil {
		return storage.CopyGood, nil
	}
	if old, done := s.acquireReplacedStore(); old != nil {
		defer done()
		if status, err := old.CopyStatus(cid); err != nil || status == storage.CopyGood {
			return status, err
		}
	}
	if ok {
		return storage.CopyCorrupt, nil
	}
	return storage.CopyMissing, nil
}

// copyState is the result of readCopyState.
type copyState struct {
	storage.BlobInfo
	fault   error    // corruption that this look-up found; nil if none, or if quarantined earlier
	marked  bool     // a mark row exists, even if it is unreadable or there is no copy
	tiny    []byte   // the content of a tiny blob, which is part of the header
	place   drive.ID // from the index row, even if that drive is out of service
	pending bool     // the index row is pending
}

func (c *copyState) mark() Mark { return Mark{Generation: c.Generation, Time: c.Time} }

func (c *copyState) raiseMarkTo(m Mark) {
	c.Generation, c.Time = max(c.Generation, m.Generation), max(c.Time, m.Time)
}

// recordIfCorrupt records err as the copy's fault if it means corruption, and otherwise returns it.
func (c *copyState) recordIfCorrupt(err error) error {
	if err != nil && storage.KindOf(err) == storage.KindCorrupt {
		c.Corrupt, c.fault = true, err
		return nil
	}
	return err
}

// readCopyState reads a copy's mark row, which holds later changes of generation, time and flags, and its
// index row or header. The bool is false if there is no copy, or its drive is out of service. It follows
// a blob that moves during the call, so it needs no lock.
func (s *Store) readCopyState(cid storage.CID) (c copyState, ok bool, err error) {
	if !cid.Storable() || s.rows.IsDefinitelyAbsent(blobRowHash(cid)) && s.rows.IsDefinitelyAbsent(markRowHash(cid)) {
		return copyState{}, false, nil
	}
	for range readAttempts {
		if c, ok, err = s.readCopyStateOnce(cid); ok || err != nil || !s.hasLeft(cid, c.place) {
			break
		}
	}
	return c, ok, err
}

// hasLeft reports whether the index no longer names a place for a blob. A move updates the index before it gives up
// the old place, so a reader that finds nothing there checks this before it reports the blob as missing.
func (s *Store) hasLeft(cid storage.CID, place drive.ID) bool { return s.DriveIDOf(cid) != place }

func (s *Store) readCopyStateOnce(cid storage.CID) (copyState, bool, error) {
	c, err := s.readMark(cid)
	if err != nil {
		return c, false, err
	}
	quarantined := c.Corrupt && c.fault == nil
	if s.lay.sizeClass(cid.Size()) == classLarge && s.index.enabled.Load() {
		complete := s.index.complete.Load()
		row, err := s.readIndexRow(cid)
		switch {
		case errors.Is(err, pebble.ErrNotFound):
			if complete {
				return c, false, nil
			}
		case err != nil && quarantined:
		case err != nil:
			err = c.recordIfCorrupt(err)
			return c, err == nil, err
		case row.pending && row.place == inDatabase:
			c.pending = true
		default:
			c.place, c.pending = row.place, row.pending
			c.raiseMarkTo(row.Mark)
			return c, s.drives.isPlaceInService(row.place), nil
		}
	}

	var rowFault error
	if s.lay.isMedium(cid) && s.index.enabled.Load() {
		row, err := s.readIndexRow(cid)
		switch {
		case err == nil && row.place != inDatabase:
			c.place = row.place
			c.raiseMarkTo(row.Mark)
			return c, s.drives.isPlaceInService(row.place), nil
		case err != nil && !errors.Is(err, pebble.ErrNotFound):
			rowFault = err
		}
	}

	if quarantined { // the header need not be read again
		return c, true, nil
	}
	err = s.readHeader(&c)
	if errors.Is(err, pebble.ErrNotFound) {
		if rowFault == nil {
			return c, false, nil
		}
		err = rowFault // the unreadable row may have named a drive
	}
	err = c.recordIfCorrupt(err)
	return c, err == nil, err
}

// readHeader merges the header of a blob in the database into c.
func (s *Store) readHeader(c *copyState) error {
	s.opts.betweenReads()
	key := s.lay.chunkKey(c.CID, headerChunk)
	return s.readRow(c.CID, key, func(v []byte) error {
		b, err := verifyAndStripChecksum(key, v)
		if err != nil {
			return err
		}
		m, tiny, err := parseHeader(c.CID, b)
		c.raiseMarkTo(m)
		c.tiny = bytes.Clone(tiny)
		return err
	})
}

// readMark reads a copy's mark row, which holds later changes of generation, time and flags. If the
// row is corrupt, the copy's generation is lost, so the copy counts as corrupt.
func (s *Store) readMark(cid storage.CID) (copyState, error) {
	c := copyState{BlobInfo: storage.BlobInfo{CID: cid}}
	if s.rows.IsDefinitelyAbsent(markRowHash(cid)) {
		return c, nil
	}
	key := markKey(cid)
	err := s.readRow(cid, key, func(v []byte) error {
		m, flags, err := parseMark(key, v)
		c.Generation, c.Time, c.Corrupt = m.Generation, m.Time, flags&flagCorrupt != 0
		return err
	})
	if errors.Is(err, pebble.ErrNotFound) {
		return c, nil
	}
	if err := c.recordIfCorrupt(err); err != nil {
		return c, err
	}
	c.marked = true
	return c, nil
}

// readCopyStateAndCheckFile is like readCopyState, but quarantines a blob whose file is missing or too short. The
// caller holds the CID's lock.
func (s *Store) readCopyStateAndCheckFile(cid storage.CID) (copyState, bool, error) {
	c, ok, err := s.readCopyState(cid)
	if err != nil || !ok || c.Corrupt || c.place == inDatabase {
		return c, ok, err
	}
	d := s.drives.activeDrive(c.place)
	if d == nil {
		return c, false, nil
	}
	err = d.CheckBlobFileSize(cid, s.lay.chunksEnd(cid.Size()))
	switch {
	case err == nil:
		return c, true, nil
	case d.Err() != nil:
		return c, false, nil //nolint:nilerr // a drive that is out of service has no copies
	case errors.Is(err, drive.ErrBadFile):
		c.Corrupt, c.marked = true, true
		return c, true, s.quarantineLocked(cid, err)
	}
	return c, false, storage.E("blob.CheckCopy", storage.KindInternal, err)
}

// DriveIDOf returns the id of the drive that has a blob, or 0 if it is on no drive.
func (s *Store) DriveIDOf(cid storage.CID) drive.ID {
	if !s.lay.mayBeOnDrive(cid) || !s.drives.hasDrives() {
		return inDatabase
	}
	row, _ := s.readIndexRow(cid) // without a readable row, the caller's read fails and finds the cause
	return row.place
}
