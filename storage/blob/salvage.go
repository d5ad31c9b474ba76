package blob

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/errcode"
)

// A drive that rejects writes can often still be read, for example after the kernel has remounted it
// read-only. It stays out of service and its blobs count as missing. But like a database that is being
// replaced, it serves reads and is a source for [Store.SalvageBlob], because it may have the only copies.
// So does the clone of a drive. Files on such spare drives are found by their names, not through the index.

// findSpareFile returns a drive that is out of service and has a blob's file, or nil. It skips files that are known to be bad.
func (s *Store) findSpareFile(cid storage.CID) (*drive.Drive, Mark) {
	if !s.lay.mayBeOnDrive(cid) {
		return nil, Mark{}
	}
	for _, d := range s.drives.spareDrives() {
		c, _, err := s.readCopyState(cid)
		if bad, _ := d.BadFile(cid); bad || err != nil || c.Corrupt && d == s.drives.readableDrive(c.place) {
			continue
		}
		if d.CheckBlobFileSize(cid, s.lay.chunksEnd(cid.Size())) == nil {
			return d, c.mark()
		}
	}
	return nil, Mark{}
}

// openSpareFile opens a range of a blob on a drive that is out of service. The error is KindNotFound if none has it.
func (s *Store) openSpareFile(ctx context.Context, cid storage.CID, offset, length int64) (*Reader, Mark, error) {
	d, m := s.findSpareFile(cid)
	if d == nil {
		return nil, m, storage.E("blob.Open", storage.KindNotFound, nil)
	}
	r, err := s.openFile(ctx, d, cid, offset, length)
	return r, m, err
}

// openFile opens a range of a blob's file on a certain drive.
func (s *Store) openFile(ctx context.Context, d *drive.Drive, cid storage.CID, offset, length int64) (*Reader, error) {
	r, err := s.newReader(ctx, cid, offset, length)
	if err != nil {
		return nil, err
	}
	r.from = d
	r.takeBuffer()
	return r, nil
}

// copySpareFile copies a blob from a drive that is out of service to where new blobs go.
func (s *Store) copySpareFile(ctx context.Context, cid storage.CID) error {
	r, m, err := s.openSpareFile(ctx, cid, 0, -1)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	_, err = s.Put(ctx, cid, r, m)
	if storage.CodeOf(err) == errcode.HashMismatch {
		r.from.RecordBadFile(cid, err, 0)
	}
	if bad, _ := r.from.BadFile(cid); bad && err != nil {
		return storage.E("blob.SalvageBlob", storage.KindCorrupt, err)
	}
	return err
}

// HasAbsentCopies reports whether the index places any blob on a drive that is out of service. It only reads counters.
func (s *Store) HasAbsentCopies() bool {
	inService := s.drives.inServiceNowOrLater()
	_, large := s.counts.copyOfCounters()
	s.opts.betweenReads()
	for place := range large {
		if !inService(place) {
			return true
		}
	}
	return false
}

// ListAbsentCopies is like List for the blobs on drives that are out of service.
func (s *Store) ListAbsentCopies(after *storage.CID, limit int) ([]storage.BlobInfo, error) {
	inService := s.drives.inServiceNowOrLater()
	return s.listOnDrivesMatching(after, limit, func(place drive.ID) bool { return !inService(place) })
}

// ForgetAbsentCopy deletes a blob's index row if its drive is out of service. That erases nothing: if the
// drive returns, its scan adopts the file.
func (s *Store) ForgetAbsentCopy(ctx context.Context, cid storage.CID) error {
	defer s.locks.lock(cid)()
	c, held, err := s.readCopyState(cid)
	if err != nil || held || c.place == inDatabase {
		return err
	}
	if err := errors.Join(s.resolvePendingIndexRow(ctx, cid), s.deleteIndexRow(cid, pebble.NoSync)); err != nil {
		return err
	}
	s.counts.add(cid, c.place, -1)
	return nil
}
