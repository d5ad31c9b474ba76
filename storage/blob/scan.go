package blob

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// A scan compares a drive's files with the index. One rule covers crashes, a new database and a drive
// that returns: a file that the index lacks is adopted as a copy that was received just now. Garbage
// collection then keeps or erases it like any other, so a scan adds no reason to erase content.

// scanStage is the progress of a drive's scan.
type scanStage uint8

const (
	scanDone       scanStage = iota
	scanNeeded               // waits for IndexDriveFiles
	scanDuplicates           // waits for removeDuplicates, which is slow and therefore runs in the background
)

func needsScan(slot *driveSlot) bool { return slot.scan == scanNeeded }

func isScanned(slot *driveSlot) bool { return slot.scan == scanDone }

// RequestScan asks for a scan of a drive, which finds files that have no index row.
func (s *Store) RequestScan(id drive.ID) {
	if d := s.drives.activeDrive(id); d != nil {
		s.drives.setScanStage(d, scanNeeded)
	}
}

// RequestScans asks for a scan of all drives in service.
func (s *Store) RequestScans() {
	for _, d := range s.drives.activeDrivesMatching(anySlot) {
		s.drives.setScanStage(d, scanNeeded)
	}
}

// Limits of [Store.SampleShards].
const (
	sampleRowsMax     = 4096 // of the index
	samplePerDriveMax = 8    // files
)

// SampleShards checks that a few of each drive's shards exist, because a drive that was emptied still passes its test. If one
// is missing, it asks for a scan of that drive. It reports false until that scan has found all missing files.
func (s *Store) SampleShards() (present bool) {
	rows, err := s.listPage(&beforeShards, sampleRowsMax, func(listed) bool { return true })
	present = err == nil
	checked, unscanned := map[drive.ID]int{}, s.drives.activeDrivesMatching(needsScan)
	for _, row := range rows {
		d := s.drives.activeDrive(row.place)
		switch {
		case d == nil || row.absent:
		case row.Corrupt:
			present = present && !slices.Contains(unscanned, d)
		case checked[row.place] < samplePerDriveMax:
			checked[row.place]++
			if info, _, err := s.CheckCopy(row.CID); err == nil && info.Corrupt {
				present = false
				s.RequestScan(row.place)
			}
		}
	}
	return present
}

// HasUnscannedDrives reports whether a drive waits for IndexDriveFiles.
func (s *Store) HasUnscannedDrives() bool { return len(s.drives.activeDrivesMatching(needsScan)) > 0 }

// IndexDriveFiles scans the drives that are new to the database or have returned. Adopted files get the
// generation and time of m, which must be at least those of every receipt that the node has given.
// Callers that look for missing copies call IndexDriveFiles first, so that they fetch nothing that a drive has.
func (s *Store) IndexDriveFiles(ctx context.Context, m Mark) error {
	select {
	case s.adopting <- struct{}{}:
		defer func() { <-s.adopting }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for _, d := range s.drives.activeDrivesMatching(needsScan) {
		if err := s.indexFilesOnDrive(ctx, d, m); err != nil && d.Err() == nil { // a drive that fails is scanned when it returns
			return storage.E("blob.IndexDriveFiles", storage.KindInternal, err)
		}
	}
	return nil
}

func (s *Store) indexFilesOnDrive(ctx context.Context, d *drive.Drive, m Mark) error {
	var files []uint64
	next := scanDone
	d.ForgetFaults()
	err := s.forEachFile(ctx, d, func(cid storage.CID) error {
		files = append(files, fingerprint(cid))
		found, err := s.indexFoundFile(ctx, d, cid, m)
		if found == fileDuplicate && s.drives.mayDeleteFilesOn(d) {
			next = scanDuplicates
		}
		return err
	})
	if err != nil {
		return err
	}
	slices.Sort(files)
	err = s.forEachBlobAt(ctx, s.lay.mediumMin, func(place drive.ID) bool { return place == d.ID() }, func(l listed) error {
		if _, found := slices.BinarySearch(files, fingerprint(l.CID)); found {
			return nil
		}
		_, _, err := s.CheckCopy(l.CID) // quarantines the blob unless its file is newer than the scan
		return err
	})
	if err == nil {
		s.drives.setScanStage(d, next)
	}
	return err
}

// fingerprint stands for a CID in the set of a drive's files, at a tenth of its size. The digests of a content's blobs
// all begin alike, and the shards of repetitive content even have equal hashes.
func fingerprint(cid storage.CID) uint64 {
	digest := cid.Digest()
	if cid.IsShard() {
		return binary.BigEndian.Uint64(digest[:]) ^ uint64(cid.Scheme())<<8 ^ uint64(cid.ShardIndex())
	}
	return binary.BigEndian.Uint64(digest[:])
}

// forEachFile calls `each` for every file of a blob on a drive, until it returns an error. It
// skips directories that cannot be read, which the drive reports.
func (s *Store) forEachFile(ctx context.Context, d *drive.Drive, each func(storage.CID) error) error {
	for shard := range drive.Shards {
		cids, err := d.ListShard(shard)
		if errors.Is(err, drive.ErrBadFile) {
			continue
		}
		for i := 0; err == nil && i < len(cids); i++ {
			if err = ctx.Err(); err == nil && s.lay.mayBeOnDrive(cids[i]) {
				err = each(cids[i])
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// foundFile is what became of a file that was found on a drive.
type foundFile uint8

const (
	fileUnchanged foundFile = iota // the index names it already, or it is no better than the copy that the index names
	fileAdopted
	fileDuplicate // the index names a good copy elsewhere
)

// indexFoundFile makes a file its blob's copy, unless the index names a good one. If the index names a quarantined
// or absent copy, which may be this very file, the file replaces it only if its hash matches: that copy could
// still be the good one. The row needs no fsync, because every drive is scanned again after a crash.
func (s *Store) indexFoundFile(ctx context.Context, d *drive.Drive, cid storage.CID, m Mark) (foundFile, error) {
	found, needsHash, err := s.adoptFile(ctx, d, cid, m, false)
	if !needsHash {
		return found, err
	}
	if s.hashFile(ctx, d, cid) != nil {
		return fileUnchanged, ctx.Err()
	}
	if found, _, err = s.adoptFile(ctx, d, cid, m, true); found == fileAdopted {
		s.drives.notifyDriveChange() // the blob may count as lost
	}
	return found, err
}

// adoptFile is the part of indexFoundFile that holds the CID's lock, which must not be held during a hash.
func (s *Store) adoptFile(ctx context.Context, d *drive.Drive, cid storage.CID, m Mark, hashed bool) (found foundFile, needsHash bool, err error) {
	defer s.locks.lock(cid)()
	old, held, err := s.readCopyState(cid)
	switch {
	case err != nil, old.place == d.ID() && !old.Corrupt:
		return fileUnchanged, false, err
	case held && !old.Corrupt:
		return fileDuplicate, false, nil
	case !hashed && (held || old.place != inDatabase):
		return fileUnchanged, true, nil
	}
	fault := d.CheckBlobFileSize(cid, s.lay.chunksEnd(cid.Size()))
	switch {
	case fault != nil && !errors.Is(fault, drive.ErrBadFile):
		return fileUnchanged, false, fault
	case isNotExist(fault), fault != nil && hashed: // erased or changed in the meantime
		return fileUnchanged, false, nil
	}
	old.CID = cid
	old.raiseMarkTo(m)
	if err := s.indexDriveFile(ctx, d.ID(), old.mark(), old, held, pebble.NoSync); err != nil {
		return fileUnchanged, false, err
	}
	if fault != nil {
		return fileUnchanged, false, s.quarantineLocked(cid, fault)
	}
	return fileAdopted, false, nil
}

// removeDuplicates deletes the files on a drive whose blobs have a copy elsewhere. It first hashes that
// copy. If the copy is bad, the drive is scanned again, which adopts the file.
func (s *Store) removeDuplicates(ctx context.Context, d *drive.Drive) error {
	next := scanDone
	err := s.forEachFile(ctx, d, func(cid storage.CID) error {
		resolved, err := s.removeDuplicate(ctx, d, cid)
		if !resolved {
			next = scanNeeded
		}
		return err
	})
	if err == nil {
		s.drives.setScanStage(d, next)
	}
	return err
}

// removeDuplicate deletes a file unless the index names it. It reports false if the file must be adopted instead.
func (s *Store) removeDuplicate(ctx context.Context, d *drive.Drive, cid storage.CID) (resolved bool, err error) {
	place := s.DriveIDOf(cid)
	if !s.drives.mayBeDuplicate(d, place) {
		return true, nil
	}
	if c, held, err := s.readCopyState(cid); err == nil && (held && c.Corrupt || !held && c.place != inDatabase) {
		if bad, _ := d.BadFile(cid); bad {
			return true, nil // neither copy is good, so both stay
		}
	}
	good, err := s.Verify(ctx, cid)
	if !good {
		if err != nil && storage.KindOf(err) != storage.KindCorrupt && storage.KindOf(err) != storage.KindNotFound {
			return false, err
		}
		return false, nil
	}
	defer s.locks.lock(cid)()
	c, held, err := s.readCopyState(cid)
	if err != nil || !c.isGoodAt(place, held) {
		return false, err
	}
	s.removeFile(cid, d.ID())
	return true, nil
}

// isGoodAt reports whether the copy that was hashed at a place is still the blob's good copy, so that a duplicate may go.
func (c *copyState) isGoodAt(place drive.ID, held bool) bool {
	return held && !c.Corrupt && c.place == place
}
