package blob

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// savedDrives is the name of the saved value that lists the known drives.
const savedDrives = "drives"

// Membership is what a store must know about its node to claim drives.
type Membership struct {
	Cluster    string
	Node       storage.NodeID
	WasRemoved func(storage.NodeID) bool // whether the cluster has removed a node for good
}

// openDrives attaches the drives that already belong to the store. It also looks for known drives at
// their last paths, so that a forgotten option does not lose their blobs.
func (s *Store) openDrives() error {
	saved, err := s.SavedValue(savedDrives)
	if err == nil && saved == nil && s.old != nil {
		saved, _ = s.old.SavedValue(savedDrives) // the replaced database may have lost the list
	}
	if err != nil {
		return err
	}
	ds := &s.drives
	if json.Unmarshal(saved, &ds.known) != nil {
		ds.known = nil // the drives are recognized by their markers, and scanned again
	}
	for i := range ds.known {
		ds.known[i].Scanned = ds.known[i].Scanned && s.old == nil
	}
	addSlot := func(path string, listed bool) {
		ds.mu.Lock()
		defer ds.mu.Unlock()
		if !slices.ContainsFunc(ds.slots, func(slot *driveSlot) bool { return slot.path == path }) {
			ds.slots = append(ds.slots, &driveSlot{path: path, listed: listed})
		}
	}
	for _, path := range s.opts.Drives {
		addSlot(path, true)
	}
	s.attachDrives(context.Background(), nil)
	for _, k := range ds.known {
		addSlot(k.Path, false)
	}
	s.attachDrives(context.Background(), nil)
	if err := s.saveScannedDrives(nil); err != nil || len(ds.activeDrivesMatching(anySlot)) == 0 || s.opts.ReadOnly {
		return err
	}
	return s.EnableIndex() // the database is new, but the node has claimed a drive before
}

// saveScannedDrives records that the given drives, and no others, need no scan at the next start.
func (s *Store) saveScannedDrives(drives []*drive.Drive) error {
	return s.editKnownDrives(func(known []knownDrive) []knownDrive {
		for i := range known {
			known[i].Scanned = slices.ContainsFunc(drives, func(d *drive.Drive) bool { return d.ID() == known[i].ID })
		}
		return known
	})
}

// ProbeDrives tests every drive in service, which wakes it, and takes it out of service if it is gone.
func (s *Store) ProbeDrives() {
	var wg sync.WaitGroup
	for _, d := range s.drives.activeDrivesMatching(anySlot) {
		wg.Go(func() {
			if d.Probe() == nil {
				d.MeasureUsage()
			}
		})
	}
	wg.Wait()
}

// AttachAndRefreshDrives looks at each path whose drive is out of service. It claims new drives, and takes back
// those that have returned. It measures the free space of the others only if a blob was written since the
// last call, so idle drives get no I/O. The index must be enabled.
func (s *Store) AttachAndRefreshDrives(ctx context.Context, m Membership) {
	if !s.index.enabled.Load() {
		return
	}
	s.attachDrives(ctx, &m)
	written := s.drives.written.Swap(false)
	for _, d := range s.drives.activeDrivesMatching(anySlot) {
		if written {
			d.RefreshUsage()
		}
		if marker := d.Marker(); marker.Node == m.Node && marker.Cluster == m.Cluster {
			continue
		}
		err := d.UpdateMarker(func(marker *drive.Marker) { marker.Cluster, marker.Node = m.Cluster, m.Node })
		if err == nil {
			err = s.editKnownDrives(func(known []knownDrive) []knownDrive {
				if i := slices.IndexFunc(known, func(k knownDrive) bool { return k.ID == d.ID() }); i >= 0 {
					known[i].Node = m.Node
				}
				return known
			})
		}
		if err != nil {
			s.logger.Warn("cannot record the node's new id on a drive", "drive", d.Path(), "err", err)
		}
	}
}

// attachDrives tries all paths that are out of service, concurrently. If m is nil, it claims no
// drive, and tries each path only once.
func (s *Store) attachDrives(ctx context.Context, m *Membership) {
	var wg sync.WaitGroup
	defer wg.Wait()
	s.drives.mu.Lock()
	defer s.drives.mu.Unlock()
	for _, slot := range s.drives.slots {
		if slot.state.InService() || slot.checking || slot.handle != nil && (m == nil || slot.handle.HasPendingSyscall()) {
			continue
		}
		d := drive.New(slot.path, drive.Options{FS: s.opts.DriveFS, Timeout: s.opts.DriveTimeout, ReadOnly: s.opts.ReadOnly, OnFail: s.disableFailedDrive})
		slot.handle, slot.checking = d, true
		wg.Go(func() {
			stop := context.AfterFunc(ctx, d.Close)
			state, err := s.prepareDrive(slot, d, m)
			if stop() {
				s.recordAttachResult(slot, d, state, err)
				return
			}
			s.drives.mu.Lock()
			defer s.drives.mu.Unlock()
			slot.checking = false
		})
	}
}

// prepareDrive finds out what is at a slot's path, and prepares the drive if the store may use it. If the
// resulting state is out of service, the error is the reason.
func (s *Store) prepareDrive(slot *driveSlot, d *drive.Drive, m *Membership) (storage.DriveState, error) {
	err := d.LoadMarker()
	if isNotExist(err) {
		return storage.DriveMissing, fmt.Errorf("the path has no %s", drive.MarkerFile)
	}
	if err != nil {
		return storage.DriveFailed, err
	}
	marker := d.Marker()
	if other := s.drives.activeDrive(marker.ID); other != nil {
		_ = other.Probe() // if the drive has moved here, this takes it out of service at its old path
	}
	known, _ := s.drives.lookUpKnown(marker.ID)
	ours := marker.Node != "" && (marker.Node == s.opts.Node || marker.Node == known.Node)
	switch {
	case marker.Removal == drive.RemovalFinished:
		return storage.DriveRemoved, nil
	case s.drives.isInUseAtOtherPath(slot, marker.ID):
		return storage.DriveFailed, fmt.Errorf("drive %s is still in use at another path", marker.ID)
	case ours:
	case m == nil && (marker.Node == "" || !s.opts.ReadOnly):
		d.MeasureUsage()
		return storage.DriveWaiting, nil
	case m == nil, marker.Node != "" && (marker.Cluster != m.Cluster || !m.WasRemoved(marker.Node)):
		return storage.DriveForeign, fmt.Errorf("it belongs to node %s of cluster %s", marker.Node, marker.Cluster)
	default:
		if err := d.UpdateMarker(func(marker *drive.Marker) { marker.Cluster, marker.Node = m.Cluster, m.Node }); err != nil {
			return storage.DriveFailed, err
		}
	}
	return s.prepareOwnDrive(slot, d)
}

func (s *Store) prepareOwnDrive(slot *driveSlot, d *drive.Drive) (storage.DriveState, error) {
	err := d.Prepare()
	s.drives.mu.Lock()
	forgotten := slot.forgotten == d.ID()
	s.drives.mu.Unlock()
	if err == nil && forgotten { // it has recovered, so its blobs can be moved after all
		err = d.UpdateMarker(func(marker *drive.Marker) { marker.Removal = drive.RemovalStarted })
	}
	switch {
	case err != nil:
		if !d.HasPendingSyscall() { // otherwise it hangs, and so would reads
			s.openFailedDriveReadOnly(slot, d.ID())
		}
		return storage.DriveFailed, err
	case d.Marker().Removal == drive.RemovalStarted:
		return storage.DriveRemoving, nil
	}
	return storage.DriveOK, nil
}

// isInUseAtOtherPath reports whether a drive is in service, or has a hanging operation, at another path than this
// slot's.
func (ds *driveSet) isInUseAtOtherPath(slot *driveSlot, id drive.ID) bool {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	return slices.ContainsFunc(ds.slots, func(other *driveSlot) bool {
		return other != slot && !other.checking && other.handle != nil && other.handle.ID() == id && (other.state.InService() || other.handle.HasPendingSyscall())
	})
}

// recordAttachResult stores the result of prepareDrive. A drive enters service only after the database knows it.
func (s *Store) recordAttachResult(slot *driveSlot, d *drive.Drive, state storage.DriveState, cause error) {
	ds := &s.drives
	ds.changing.Lock()
	defer ds.changing.Unlock()
	if state.InService() && ds.activeDrive(d.ID()) != nil {
		state, cause = storage.DriveFailed, fmt.Errorf("drive %s is in use at another path", d.ID())
	}
	scanned, err := s.updateKnownDriveAfterAttach(slot, d, state)
	if err != nil {
		state, cause = storage.DriveFailed, err
	}
	ds.mu.Lock()
	if state.InService() && d.Err() != nil { // disableFailedDrive has ignored the failure
		state, cause = storage.DriveFailed, d.Err()
	}
	slot.checking = false
	if slot.state == storage.DriveRemoved && (state == storage.DriveMissing || state == storage.DriveFailed) {
		ds.mu.Unlock()
		return
	}
	reason := ""
	if cause != nil {
		reason = cause.Error()
	}
	changed := slot.setState(state, reason)
	if slot.scan = scanNeeded; scanned {
		slot.scan = scanDone
	}
	ds.mu.Unlock()
	if changed {
		s.onDriveStateChange(slot.path, state, reason)
	}
}

// updateKnownDriveAfterAttach updates the known drives after an attempt to attach one, and reports whether the drive
// needs no scan. The caller holds s.drives.changing.
func (s *Store) updateKnownDriveAfterAttach(slot *driveSlot, d *drive.Drive, state storage.DriveState) (scanned bool, err error) {
	s.drives.mu.Lock()
	known := slices.Clone(s.drives.known)
	wasOut := slot.state != ""
	s.drives.mu.Unlock()
	switch {
	case state.InService():
		k, _ := s.drives.lookUpKnown(d.ID())
		scanned = k.Scanned && !wasOut
		// The drive that was at this path before is replaced. If it returns, its files are adopted.
		known = slices.DeleteFunc(known, func(k knownDrive) bool { return k.ID == d.ID() || k.Path == slot.path })
		known = append(known, knownDrive{ID: d.ID(), Path: slot.path, Node: d.Marker().Node})
	case state == storage.DriveRemoved:
		known = slices.DeleteFunc(known, func(k knownDrive) bool { return k.ID == d.ID() })
	}
	return scanned, s.saveKnownDrives(known)
}

// saveKnownDrives replaces the list of known drives durably. The caller holds s.drives.changing.
func (s *Store) saveKnownDrives(known []knownDrive) error {
	slices.SortFunc(known, func(a, b knownDrive) int { return cmp.Compare(a.ID, b.ID) })
	s.drives.mu.Lock()
	same := slices.Equal(known, s.drives.known)
	s.drives.mu.Unlock()
	if !same && !s.opts.ReadOnly {
		b, err := json.Marshal(known)
		if err == nil {
			err = s.writeSavedValue(savedDrives, b, s.sync)
		}
		if err != nil {
			return err
		}
	}
	s.drives.mu.Lock()
	defer s.drives.mu.Unlock()
	s.drives.known = known
	return nil
}

// editKnownDrives changes the list of known drives durably.
func (s *Store) editKnownDrives(edit func([]knownDrive) []knownDrive) error {
	s.drives.changing.Lock()
	defer s.drives.changing.Unlock()
	s.drives.mu.Lock()
	known := slices.Clone(s.drives.known)
	s.drives.mu.Unlock()
	return s.saveKnownDrives(edit(known))
}

// disableFailedDrive takes a drive that has failed out of service. Its blobs then count as missing.
func (s *Store) disableFailedDrive(d *drive.Drive) {
	state := storage.DriveFailed
	if isNotExist(d.Err()) {
		state = storage.DriveMissing
	}
	s.drives.mu.Lock()
	i := slices.IndexFunc(s.drives.slots, func(slot *driveSlot) bool { return slot.handle == d && slot.state.InService() })
	if i >= 0 {
		s.drives.slots[i].setState(state, d.Err().Error())
	}
	s.drives.mu.Unlock()
	if i >= 0 {
		s.onDriveStateChange(d.Path(), state, d.Err().Error())
	}
}

// onDriveStateChange logs a drive's new state, and starts the work that may follow from it.
func (s *Store) onDriveStateChange(path string, state storage.DriveState, reason string) {
	if reason == "" {
		s.logger.Info("drive", "drive", path, "state", string(state))
	} else {
		s.logger.Error("a drive is out of service", "drive", path, "state", string(state), "reason", reason)
	}
	s.scheduleMaintenance()
	if s.opts.OnDriveChange != nil {
		s.opts.OnDriveChange()
	}
}

// RemoveDrive starts moving all blobs off the drive at a path, to the other drives or, if there are
// none, to the data directory. [Store.Drives] shows the progress. If the drive is out of service, the
// store stops expecting it, and relies on repair for its blobs. The error is KindNotFound for an unknown path.
func (s *Store) RemoveDrive(path string) error {
	const op = "blob.RemoveDrive"
	ds := &s.drives
	ds.mu.Lock()
	i := slices.IndexFunc(ds.slots, func(slot *driveSlot) bool { return slot.path == path })
	if i < 0 {
		ds.mu.Unlock()
		return &storage.Error{Op: op, Kind: storage.KindNotFound, Text: fmt.Sprintf("the node has no drive at %s: see \"ringbin drive list\"", path)}
	}
	slot := ds.slots[i]
	d, state := slot.handle, slot.state
	ds.mu.Unlock()
	var err error
	if state.InService() {
		err = s.setDriveRemovalStage(d, drive.RemovalStarted, storage.DriveRemoving)
	} else {
		err = s.forgetDrive(slot)
	}
	return storage.Wrap(op, storage.KindInternal, err)
}

// setDriveRemovalStage records a stage of a removal in the drive's marker, and then in its slot.
func (s *Store) setDriveRemovalStage(d *drive.Drive, stage drive.Removal, state storage.DriveState) error {
	if err := d.UpdateMarker(func(m *drive.Marker) { m.Removal = stage }); err != nil {
		return err
	}
	s.drives.mu.Lock()
	slot := s.drives.slotOf(d.ID())
	changed := slot != nil && slot.handle == d && slot.setState(state, "")
	s.drives.mu.Unlock()
	if changed {
		s.onDriveStateChange(d.Path(), state, "")
	}
	return nil
}

// forgetDrive removes a drive that is out of service.
func (s *Store) forgetDrive(slot *driveSlot) error {
	var returned bool
	err := s.editKnownDrives(func(known []knownDrive) []knownDrive {
		s.drives.mu.Lock()
		defer s.drives.mu.Unlock()
		if returned = slot.state.InService(); returned {
			return known
		}
		slot.setState(storage.DriveRemoved, "")
		i := slices.IndexFunc(known, func(k knownDrive) bool { return k.Path == slot.path })
		if i < 0 {
			return known
		}
		slot.forgotten = known[i].ID
		return slices.Delete(known, i, i+1)
	})
	if returned {
		return errors.New("the drive has just returned to service: repeat the command")
	}
	s.onDriveStateChange(slot.path, storage.DriveRemoved, "")
	return err
}

// CloseDrives makes all operations on drives fail, including those in progress. A node calls it
// before it waits for its goroutines, so that a hanging drive cannot delay the shutdown.
func (s *Store) CloseDrives() {
	for _, d := range append(s.drives.activeDrivesMatching(anySlot), s.drives.readableFailedDrives()...) {
		d.Close()
	}
}
