package blob

import (
	"context"
	"errors"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// A drive that rejects writes can often still be read, for example after the kernel has remounted it
// read-only. It stays out of service and its blobs count as missing. But like a database that is being
// replaced, it serves reads and is a source for [Store.SalvageBlob], because it may have the only copies.

// openFailedDriveReadOnly gives a slot a read-only handle for its own drive, which has failed to enter service.
func (s *Store) openFailedDriveReadOnly(slot *driveSlot, id drive.ID) {
	s.drives.mu.Lock()
	old := slot.salvage
	s.drives.mu.Unlock()
	if old != nil && (old.HasPendingSyscall() || old.Err() == nil && old.ID() == id) {
		return
	}
	d := drive.New(slot.path, drive.Options{FS: s.opts.DriveFS, Timeout: s.opts.DriveTimeout, ReadOnly: true})
	if d.LoadMarker() != nil || d.ID() != id {
		return
	}
	s.drives.mu.Lock()
	defer s.drives.mu.Unlock()
	slot.salvage = d
}

// readableFailedDrives returns the usable read-only handles of the drives that have failed.
func (ds *driveSet) readableFailedDrives() []*drive.Drive {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	var found []*drive.Drive
	for _, slot := range ds.slots {
		if slot.state == storage.DriveFailed && slot.salvage != nil && slot.salvage.Err() == nil {
			found = append(found, slot.salvage)
		}
	}
	return found
}

// findFailedDriveWithBlob returns the failed drive that still has a blob's file, or nil.
func (s *Store) findFailedDriveWithBlob(cid storage.CID) (*drive.Drive, Mark) {
	for _, d := range s.drives.readableFailedDrives() {
		c, _, err := s.readCopyState(cid)
		if err == nil && c.place == d.ID() && !c.Corrupt && d.CheckBlobFileSize(cid, s.lay.chunksEnd(cid.Size())) == nil {
			return d, c.mark()
		}
	}
	return nil, Mark{}
}

// openBlobOnFailedDrive opens a range of a blob on a failed drive. The error is KindNotFound if none has it.
func (s *Store) openBlobOnFailedDrive(ctx context.Context, cid storage.CID, offset, length int64) (*Reader, Mark, error) {
	d, m := s.findFailedDriveWithBlob(cid)
	if d == nil {
		return nil, m, storage.E("blob.Open", storage.KindNotFound, nil)
	}
	r, err := s.newReader(ctx, cid, offset, length)
	if err != nil {
		return nil, m, err
	}
	r.salvage = d
	r.takeBuffer()
	return r, m, nil
}

// copyFromFailedDrive copies a blob from a failed drive to where new blobs go. It quarantines a file that fails a
// check.
func (s *Store) copyFromFailedDrive(ctx context.Context, cid storage.CID) error {
	r, m, err := s.openBlobOnFailedDrive(ctx, cid, 0, -1)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	_, err = s.Put(ctx, cid, r, m)
	if !errors.Is(err, drive.ErrBadFile) && storage.CodeOf(err) != "hash_mismatch" {
		return err
	}
	defer s.locks.lock(cid)()
	c, _, lookErr := s.readCopyState(cid)
	if lookErr == nil && c.place == r.salvage.ID() {
		c.Corrupt = true
		lookErr = s.writeMark(c.BlobInfo)
	}
	return storage.E("blob.SalvageBlob", storage.KindCorrupt, errors.Join(err, lookErr))
}
