package blob

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// RemoveDrive starts moving all blobs off a drive, to the other drives or, if there are none, to the data
// directory. [Store.Drives] shows the progress. If the drive is out of service, the store stops expecting it,
// and relies on repair for its blobs. The name is [storage.DriveStatus.Name]; an unknown one is KindNotFound.
func (s *Store) RemoveDrive(name string) error { return s.removeDrive(name, false) }

// ForceRemoveDrive is like RemoveDrive, but the removal finishes even if files fail their checks. They
// stay on the drive.
func (s *Store) ForceRemoveDrive(name string) error { return s.removeDrive(name, true) }

func (s *Store) removeDrive(name string, force bool) error {
	const op = "blob.RemoveDrive"
	drives := s.Drives()
	i := slices.IndexFunc(drives, func(d storage.DriveStatus) bool { return d.Name() == name })
	if i < 0 {
		return &storage.Error{Op: op, Kind: storage.KindNotFound, Text: fmt.Sprintf("the node has no drive at %s: see \"ringbin drive list\"", name)}
	}
	var id drive.ID
	_ = id.UnmarshalText([]byte(drives[i].ID)) // a path may never have had a drive
	if d := s.drives.activeDrive(id); d != nil && drives[i].State.InService() {
		return storage.Wrap(op, storage.KindInternal, s.drives.startRemoval(d, force, s.indexLacksFile))
	}
	return storage.Wrap(op, storage.KindInternal, s.drives.forgetDrive(id, drives[i]))
}

// drainDrive moves all blobs off a drive that is being removed, and finishes the removal if none is left.
func (s *Store) drainDrive(ctx context.Context, d *drive.Drive) error {
	quiet := s.drives.isQuiet(d) // then no blob can arrive behind the listing

	err := s.moveBlobsFrom(ctx, d.ID())
	known, _ := s.drives.lookUpKnown(d.ID())
	if _, damaged := errors.AsType[corruptBlobsError](err); damaged && known.Forced {
		s.logger.Warn("damaged files stay on a drive that is being removed", "drive", d.Path(), "err", err)
		err = nil
	} else if damaged {
		err = fmt.Errorf("%w. To leave them on the drive, repeat \"ringbin drive remove\" with --force", err)
	}
	s.drives.recordRemovalError(ctx, d, err)
	if err != nil {
		return err
	}

	if !quiet {
		return errBusy
	}
	return s.drives.finishRemoval(d)
}

// CountBlobsOnlyOnClone returns for how many of the store's blobs the clone at a path has a file, while the store
// has no good copy. The index places nothing on a clone, so [Store.Drives] cannot tell.
func (s *Store) CountBlobsOnlyOnClone(ctx context.Context, path string) (n int, err error) {
	spares := s.drives.spareDrives()
	i := slices.IndexFunc(spares, func(d *drive.Drive) bool { return d.Path() == path })
	if i < 0 {
		return 0, errors.New("it cannot be read")
	}
	err = s.forEachFile(ctx, spares[i], func(cid storage.CID) error {
		defer s.locks.lock(cid)()
		c, held, err := s.readCopyStateAndCheckFile(cid)
		if c.Corrupt || !held && c.place != inDatabase {
			n++
		}
		return err
	})
	return n, err
}

// startRemoval begins the removal of a drive in service.
func (r *driveRegistry) startRemoval(d *drive.Drive, force bool, lacks indexLacks) error {
	record := func(stage drive.Removal) error {
		return r.editKnownDrive(d.ID(), func(k *knownDrive) {
			k.Removal = stage
			k.Forced = stage != "" && (k.Forced || force)
		})
	}

	if !d.ReadOnly() {
		if _, err := r.markRemoval(d, drive.RemovalStarted); err != nil {
			return err
		}
		err := record(drive.RemovalStarted)
		r.setRemovalState(d, storage.DriveRemoving)
		return err
	}

	// An unlisted drive is attached again, which checks once more that it is the node's own, now for writing.
	if err := record(drive.RemovalStarted); err != nil {
		return err
	}
	r.detach(d)
	r.attachDrives(context.Background(), nil, lacks)

	if r.activeDrive(d.ID()) == nil {
		undoErr := record("")
		return errors.Join(errors.New("the drive cannot be opened for writing"), undoErr)
	}
	return nil
}

// markRemoval records a stage of a removal in a drive's marker. It reports false if the drive has no room for that.
func (r *driveRegistry) markRemoval(d *drive.Drive, stage drive.Removal) (marked bool, err error) {
	// With a new stamp, another copy of the data directory cannot take the removal for its own.
	err = r.stamps.Apply(d, func(m *drive.Marker) { m.Removal = stage })
	if drive.IsFull(err) {
		return false, nil
	}
	return err == nil, err
}

// setRemovalState sets the state of a drive in service, and makes maintenance look at it again.
func (r *driveRegistry) setRemovalState(d *drive.Drive, state storage.DriveState) {
	changed := false
	r.mu.Lock()
	if slot := r.slotOf(d.ID()); slot != nil && slot.handle == d {
		changed = slot.setState(state, "")
	}
	r.mu.Unlock()

	if changed {
		r.onDriveStateChange(d.Path(), state, "")
	}
	r.maintenanceDue.raise()
}

// forgetDrive removes a drive that is out of service. Its id is 0 if the store never had a drive at its path.
func (r *driveRegistry) forgetDrive(id drive.ID, status storage.DriveStatus) error {
	var returned bool
	err := r.editKnownDrives(func(known []knownDrive) []knownDrive {
		r.mu.Lock()
		defer r.mu.Unlock()

		slot := r.slotAt(status.Path)
		pathInService := !status.Displaced && slot.state.InService()
		returned = r.slotOf(id) != nil || pathInService
		if returned {
			return known
		}

		if !status.Displaced {
			slot.setState(storage.DriveRemoved, "")
			slot.forgotten = id
			slot.conflict = ""
		}
		return withoutDrive(known, id)
	})
	if returned {
		return errors.New("the drive has just returned to service: repeat the command")
	}

	r.onDriveStateChange(status.Name(), storage.DriveRemoved, "")
	return err
}

// recordRemovalError shows in a drive's status why its removal is stuck, unless err is nil or ctx was cancelled.
func (r *driveRegistry) recordRemovalError(ctx context.Context, d *drive.Drive, err error) {
	r.mu.Lock()
	if slot := r.slotOf(d.ID()); slot != nil && err != nil && ctx.Err() == nil {
		slot.reason = err.Error()
	}
	r.mu.Unlock()
}

// isQuiet reports whether a drive is in service, and has neither writers nor files that a scan has yet to adopt.
func (ds *driveSet) isQuiet(d *drive.Drive) bool {
	return !d.HasReservations() && slices.Contains(ds.activeDrivesMatching(isScanned), d)
}

// finishRemoval releases a drive that has no blob left to move.
func (r *driveRegistry) finishRemoval(d *drive.Drive) error {
	// The marker comes first: a drive that is unknown but not marked as removed would be adopted again.
	marked, err := r.markRemoval(d, drive.RemovalFinished)
	if err != nil {
		return err
	}
	if err := r.editKnownDrive(d.ID(), func(k *knownDrive) { k.Removal = drive.RemovalFinished }); err != nil {
		return err
	}

	d.Unlock() // the operator unmounts it next
	r.setRemovalState(d, storage.DriveRemoved)

	if !marked {
		return nil
	}
	return r.editKnownDrives(func(known []knownDrive) []knownDrive { return withoutDrive(known, d.ID()) })
}
