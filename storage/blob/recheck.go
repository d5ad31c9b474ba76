package blob

import (
	"context"
	"errors"
	"time"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// The quarantine of a file is never final, because files come back: a copy is completed, a permission is
// corrected, a cable is replaced. Only the hash decides whether a file is good.

// rehashPauseFactor limits the work for a file that stays bad: after a failed hash, it is left alone for
// so many times as long as that took. A file that cannot be opened is therefore tried almost every time.
const rehashPauseFactor = 20

var errRehashPaused = errors.New("the file has just failed a check")

// hashFile reads a blob's file on a drive, and returns nil if it matches the CID. It ignores the index.
func (s *Store) hashFile(ctx context.Context, d *drive.Drive, cid storage.CID) error {
	if _, paused := d.BadFile(cid); paused {
		return errRehashPaused
	}
	_, err, _ := s.hashing.Do(d.BlobPath(cid), func() (any, error) {
		began := time.Now()
		r, err := s.openFile(ctx, d, cid, 0, -1)
		if err != nil {
			return nil, err
		}
		defer func() { _ = r.Close() }()
		hash := storage.NewHashCheck(cid)
		if _, err = r.WriteTo(hash); err != nil && storage.KindOf(err) != storage.KindCorrupt {
			return nil, err
		}
		if err == nil {
			err = hash.Err()
		}
		switch {
		case err == nil:
			d.ForgetBadFile(cid)
		case isNotExist(err):
			d.RecordBadFile(cid, err, 0)
		default:
			d.RecordBadFile(cid, err, rehashPauseFactor*time.Since(began))
		}
		return nil, err
	})
	return err
}

// Recheck hashes the file of a quarantined blob again, and ends the quarantine if it matches. It reports
// whether it has done so; a read-only store only reports the match. It does nothing for any other blob.
func (s *Store) Recheck(ctx context.Context, cid storage.CID) bool {
	c, _, err := s.readCopyState(cid)
	if err != nil || !c.Corrupt || c.fault != nil {
		return false // after a fault of its rows, the copy's generation is lost, and only a scan has a new one
	}
	d := s.drives.readableDrive(c.place)
	if d == nil {
		return false
	}
	if s.opts.ReadOnly {
		return s.hashFile(ctx, d, cid) == nil
	}
	found, err := s.indexFoundFile(ctx, d, cid, c.mark())
	return err == nil && found == fileAdopted
}

// Rediscover looks for an intact file of a blob on all readable drives, whatever the index and earlier
// checks say, and reports whether the store now has a copy to serve or to salvage. Callers use it before they
// call content lost. The mark is as for [Store.IndexDriveFiles].
func (s *Store) Rediscover(ctx context.Context, cid storage.CID, m Mark) bool {
	if !s.lay.mayBeOnDrive(cid) {
		return false
	}
	exists := func(d *drive.Drive) bool { return d.CheckBlobFileSize(cid, s.lay.chunksEnd(cid.Size())) == nil }
	for _, d := range s.drives.activeDrivesMatching(anySlot) {
		if exists(d) {
			_, _ = s.indexFoundFile(ctx, d, cid, m) // CopyStatus has the result
		}
	}
	for _, d := range s.drives.spareDrives() {
		if bad, _ := d.BadFile(cid); bad && exists(d) {
			_ = s.hashFile(ctx, d, cid) // likewise
		}
	}
	status, err := s.CopyStatus(cid)
	return err == nil && status == storage.CopyGood
}
