package blob

import (
	"context"
	"errors"
	"fmt"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/errcode"
)

// openDrives opens the registry with the drives that the database knows.
func (s *Store) openDrives() error {
	known, err := s.loadKnownDrives()
	if err != nil {
		return err
	}
	if err := s.drives.open(known, s.indexLacksFile); err != nil {
		return err
	}

	if len(s.drives.activeDrivesMatching(anySlot)) == 0 || s.opts.ReadOnly {
		return nil
	}
	return s.EnableIndex() // the database is new, but the node has claimed a drive before
}

func (s *Store) loadKnownDrives() ([]knownDrive, error) {
	saved, err := s.SavedValue(savedDrives)
	if err != nil {
		return nil, err
	}
	if saved == nil && s.old != nil {
		saved, _ = s.old.SavedValue(savedDrives) // the replaced database may have lost the list
	}

	known := parseKnownDrives(saved)
	if s.old != nil {
		for i := range known {
			known[i].Scanned = false
		}
	}
	return known, nil
}

// indexLacksFile is the store's [indexLacks]. A row that cannot be read counts as missing.
func (s *Store) indexLacksFile(cid storage.CID, on drive.ID) bool {
	if !s.lay.mayBeOnDrive(cid) {
		return false
	}
	row, err := s.readIndexRow(cid)
	return err != nil || row.place != on
}

// AttachAndRefreshDrives looks at each path whose drive is out of service. It claims new drives, and takes back
// those that have returned. It measures and stamps the others only if a blob was written since the
// last call, or if they are full, so idle drives get no I/O. The index must be enabled.
func (s *Store) AttachAndRefreshDrives(ctx context.Context, m Membership) {
	if !s.index.enabled.Load() {
		return
	}
	s.drives.attachDrives(ctx, &m, s.indexLacksFile)
	s.drives.refreshDrives(m)
}

// ProbeDrives calls CheckDrives, and lets the next AttachAndRefreshDrives try all drives that are out of service, even
// those that keep failing.
func (s *Store) ProbeDrives() {
	s.drives.endRetryPauses()
	s.CheckDrives()
}

// CheckDrives tests every drive in service, which wakes it, and takes it out of service if it is gone.
func (s *Store) CheckDrives() {
	s.drives.checkDrives()
	if s.SharedShards() > 0 { // a drive may have been found to have room again
		s.scheduleMaintenance()
	}
}

// CloseDrives makes all operations on drives fail, including those in progress. A node calls it
// before it waits for its goroutines, so that a hanging drive cannot delay the shutdown.
func (s *Store) CloseDrives() { s.drives.closeDrives() }

// Drives returns the state of the store's drives: one entry for each path, followed by the displaced
// drives that still have blobs. It causes no I/O.
func (s *Store) Drives() []storage.DriveStatus { return s.drives.statuses(s.counts.largeBlobTally) }

// DrivePaths returns the paths at which the store has or expects drives. They never change.
func (s *Store) DrivePaths() []string { return s.drives.paths() }

// DriveAt returns the id of the drive at a path. The bool is false if none is in service there.
func (s *Store) DriveAt(path string) (drive.ID, bool) {
	found := s.drives.activeDrivesMatching(func(slot *driveSlot) bool { return slot.path == path })
	if len(found) == 0 {
		return 0, false
	}
	return found[0].ID(), true
}

// usesDrives reports whether new large blobs belong on drives.
func (s *Store) usesDrives() bool { return s.drives.takesLargeBlobs(s.index.enabled.Load) }

// noDriveError returns the error for a blob that no drive accepts. It is KindFull only if all listed drives work.
func (s *Store) noDriveError(cid storage.CID) error {
	const op = "blob.Put"
	unavailable := func(err error) error { return storage.E(op, storage.KindUnavailable, err) }
	for _, d := range s.Drives() {
		if d.Out() && d.CountedOn() {
			return unavailable(fmt.Errorf("drive %s is %s", d.Path, d.StateText()))
		}
	}
	for _, d := range s.drives.activeDrivesMatching(acceptsNewBlobs) {
		if d.HasBadDirectory(cid) {
			return unavailable(fmt.Errorf("the directory of %s cannot be used", d.BlobPath(cid)))
		}
	}

	err := errors.New("no drive has enough free space")
	return &storage.Error{Op: op, Kind: storage.KindFull, Code: errcode.InsufficientStorage, Err: err}
}

// ForEachFileOnDrive calls `each` with the CIDs of the files on a drive, in batches, whether or not the index has them.
// It fails unless it has seen all of them.
func (s *Store) ForEachFileOnDrive(ctx context.Context, path string, each func([]storage.CID) error) error {
	const op = "blob.ForEachFileOnDrive"
	d, err := s.drives.writableDriveAt(op, path)
	if err != nil {
		return err
	}

	for shard := range drive.Shards {
		cids, err := d.ListShard(shard)
		if err != nil {
			text := fmt.Sprintf("the blobs on %s cannot be counted: %v", path, err)
			return &storage.Error{Op: op, Kind: storage.KindConflict, Text: text, Err: err}
		}
		if err := errors.Join(each(cids), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// EndProtection lets the store delete files on a protected drive. Garbage collection then erases all
// blobs there that the metadata does not refer to, so the operator must have confirmed it.
func (s *Store) EndProtection(path string) error { return s.drives.endProtection(path) }

// KeepsFilesFor names the owner for which the drive at a path keeps single files until [Store.EndProtection], or returns "".
func (s *Store) KeepsFilesFor(path string) string { return s.drives.keepsFilesFor(path) }
