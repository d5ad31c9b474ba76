package blob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// attempt is one look at a path whose drive is out of service.
type attempt struct {
	slot    *driveSlot
	drive   *drive.Drive
	verdict verdict
	age     drive.Age
	atHome  bool // the database has this path for the drive
	// otherCopy is true if the drive proves that another copy of the data directory has been in use.
	otherCopy bool
	// unproven is true if the marker names this node, but has no stamp to tell which copy of its data directory.
	unproven bool
	// readable is true if the drive may serve reads although it stays out of service.
	readable bool
	stop     func() bool // reports false if the context has ended, and has closed the drive
}

// openDrives attaches the drives that already belong to the store. It also looks for known drives at
// their last paths, so that a forgotten option does not lose their blobs.
func (s *Store) openDrives() error {
	var err error
	if s.stamps, err = drive.LoadStamps(s.opts.DriveFS, s.opts.DataDir); err != nil {
		return err
	}
	if err := s.loadKnownDrives(); err != nil {
		return err
	}
	for _, path := range s.opts.Drives {
		s.drives.addSlot(path, true)
	}
	s.attachDrives(context.Background(), nil)
	for _, k := range s.drives.copyOfKnown() {
		if k.Removal != drive.RemovalFinished {
			s.drives.addSlot(k.Path, false)
		}
	}
	s.attachDrives(context.Background(), nil)
	if err := s.saveScannedDrives(nil); err != nil || len(s.drives.activeDrivesMatching(anySlot)) == 0 || s.opts.ReadOnly {
		return err
	}
	return s.EnableIndex() // the database is new, but the node has claimed a drive before
}

// attachDrives tries all paths that are out of service, concurrently. If m is nil, it claims no
// drive, and tries each path only once.
func (s *Store) attachDrives(ctx context.Context, m *Membership) {
	attempts := s.beginAttempts(ctx, m)
	var wg sync.WaitGroup
	for _, a := range attempts {
		wg.Go(func() { s.inspectDrive(a, m) })
	}
	wg.Wait()
	if slices.ContainsFunc(attempts, func(a *attempt) bool { return a.otherCopy }) {
		if err := s.protectKnownDrives(); err != nil {
			for _, a := range attempts {
				a.fail(err)
			}
		}
	}
	// Of a drive and its clones, the one that the node has written last comes first, and is used.
	slices.SortStableFunc(attempts, func(a, b *attempt) int {
		return cmp.Or(cmp.Compare(a.age.Periods, b.age.Periods), cmp.Compare(a.age.Counts, b.age.Counts), compareBools(b.atHome, a.atHome))
	})
	byID := map[drive.ID][]*attempt{}
	for _, a := range attempts {
		byID[a.drive.ID()] = append(byID[a.drive.ID()], a)
	}
	for _, clones := range byID {
		wg.Go(func() {
			for _, a := range clones {
				if a.verdict.state.InService() {
					s.takeDrive(a, m)
				}
				if s.recordAttempt(a); a.verdict.state.InService() {
					s.findGuests(a.drive)
				}
			}
		})
	}
	wg.Wait()
	s.applyFirstStamps(attempts)
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

func (s *Store) driveOptions(readOnly bool) drive.Options {
	return drive.Options{FS: s.opts.DriveFS, Timeout: s.opts.DriveTimeout, ReadOnly: readOnly, KeepPartial: s.opts.KeepPartial, OnFail: s.disableFailedDrive}
}

// beginAttempts reserves the slots that are due for an attempt.
func (s *Store) beginAttempts(ctx context.Context, m *Membership) []*attempt {
	s.drives.mu.Lock()
	defer s.drives.mu.Unlock()
	var attempts []*attempt
	for _, slot := range s.drives.slots {
		if slot.state.InService() || slot.checking || slot.handle != nil && (m == nil || slot.handle.HasPendingSyscall() || time.Now().Before(slot.retryAt)) {
			continue
		}
		d := drive.New(slot.path, s.driveOptions(s.opts.ReadOnly))
		slot.handle, slot.checking = d, true
		attempts = append(attempts, &attempt{slot: slot, drive: d, stop: context.AfterFunc(ctx, d.Close)})
	}
	return attempts
}

// inspectDrive finds out what is at a path and judges it. It changes nothing there.
func (s *Store) inspectDrive(a *attempt, m *Membership) {
	d := a.drive
	if err := d.LoadMarker(); isNotExist(err) {
		a.verdict = verdict{state: storage.DriveMissing, reason: "the path has no " + drive.MarkerFile}
		return
	} else if err != nil {
		a.fail(err)
		return
	}
	if other := s.drives.activeDrive(d.ID()); other != nil && !s.drives.isClone(a.slot) {
		_ = other.Probe() // if the drive has moved here, this takes it out of service at its old path
	}
	e := encounter{marker: d.Marker(), listed: a.slot.listed, self: s.opts.Node, member: m, offline: s.opts.ReadOnly}
	e.known, _ = s.drives.lookUpKnown(d.ID())
	a.age, e.issued = s.stamps.AgeOf(e.marker)
	var err error
	if (e.namesSelf() || e.wasTakenFromSelf()) && !e.offline {
		a.unproven = isUnstamped(d)
		err = s.findOtherUsers(d, &e)
	}
	a.atHome, a.otherCopy = e.known.Path == a.slot.path, e.showsOtherCopy()
	if err != nil {
		a.fail(err)
		return
	}
	a.verdict = e.judge()
	if a.verdict.state == storage.DriveWaiting {
		_ = d.LoadDevice() // Prepare reports a failure
		d.MeasureUsage()
	}
}

// findOtherUsers adds to an encounter what is known about other copies of the data directory.
func (s *Store) findOtherUsers(d *drive.Drive, e *encounter) (err error) {
	// The store itself may have the lock under another path, or get it in a concurrent attempt.
	e.locked = !s.drives.holdsLock(d.ID()) && d.IsLocked() && !s.drives.holdsLock(d.ID())
	if e.locked && e.showsOtherCopy() {
		// If this data directory knows the stamp, it is a snapshot of the running one. It must
		// not inherit the drive when that process stops, which may only be for a restart.
		if err := s.stamps.Disown(e.marker); err != nil {
			return err
		}
	}
	if e.other, err = d.FindOtherOwner(s.opts.DataDir); err != nil {
		return fmt.Errorf("look at the data directory %s, which its marker names: %w", e.marker.DataDir, err)
	}
	return nil
}

func (a *attempt) fail(err error) {
	a.verdict.state, a.verdict.reason = storage.DriveFailed, err.Error()
}

// takeDrive prepares a drive that the store may use. If that fails, it changes the verdict.
func (s *Store) takeDrive(a *attempt, m *Membership) {
	a.readable = true
	if inUseAt := s.drives.releaseOrFindRival(a.slot, a.drive.ID()); inUseAt != "" {
		a.verdict = cloneVerdict(inUseAt)
		return
	}
	var err error
	if a.verdict.writable {
		err = s.stampAtAttach(a, m)
	} else if !a.drive.ReadOnly() {
		a.drive = a.drive.Reopen(s.driveOptions(true))
		s.drives.setHandle(a.slot, a.drive)
		err = s.compareUnstamped(a) // before a scan gives all files a row
	}
	if err == nil {
		err = a.drive.Prepare()
	}
	if errors.Is(err, drive.ErrInUse) {
		a.verdict, a.readable = inUseVerdict(a.drive.Marker()), false
	} else if err != nil {
		a.readable = a.drive.MayBeReadable()
		a.fail(err)
	}
}

// stampAtAttach begins a period of use. From then on, other copies of the data directory leave the drive alone.
func (s *Store) stampAtAttach(a *attempt, m *Membership) error {
	d, v := a.drive, &a.verdict
	if err := d.Lock(); err != nil {
		return err
	}
	d.RestoreStaging()
	if err := d.Probe(); err != nil { // so that the attempts on a read-only drive issue no stamps
		return err
	}
	if err := s.compareUnstamped(a); err != nil {
		return err
	}
	if a.otherCopy {
		v.protectFor = cmp.Or(v.protectFor, otherCopy)
	}
	if v.protectFor != "" && d.IsEmpty() {
		v.protectFor = ""
	}
	if s.drives.wasForgotten(a.slot, d.ID()) { // it has recovered, so its blobs can be moved after all
		v.state = storage.DriveRemoving
	}
	if a.unproven && !v.claim && v.state != storage.DriveRemoving {
		return nil // see applyFirstStamps
	}
	err := s.stamps.Apply(d, func(marker *drive.Marker) {
		if v.claim {
			marker.Cluster, marker.Node, marker.FormerNode, marker.Removal = m.Cluster, m.Node, "", ""
		}
		if v.state == storage.DriveRemoving {
			marker.Removal = drive.RemovalStarted
		}
		marker.ProtectedFor = cmp.Or(marker.ProtectedFor, v.protectFor)
	})
	if drive.IsFull(err) && !v.claim && v.protectFor == "" {
		return nil // the drive must serve and erase blobs to get room; it is stamped after its next write
	}
	return err
}

// recordAttempt stores the result of an attempt. A drive enters service only after the database knows it.
func (s *Store) recordAttempt(a *attempt) {
	ds, slot, d := &s.drives, a.slot, a.drive
	if !a.stop() {
		ds.mu.Lock()
		defer ds.mu.Unlock()
		slot.checking = false
		return
	}
	ds.changing.Lock()
	defer ds.changing.Unlock()
	if other := ds.activeDrive(d.ID()); other != nil && a.verdict.state.InService() { // a concurrent attempt has won
		a.verdict = cloneVerdict(other.Path())
	}
	scanned, err := s.updateKnownDrives(a)
	if err != nil {
		a.fail(err)
	}
	ds.mu.Lock()
	if a.verdict.state.InService() && d.Err() != nil { // disableFailedDrive has ignored the failure
		a.fail(d.Err())
	}
	v := a.verdict
	slot.checking = false
	if !v.state.InService() {
		d.Unlock()
	}
	if slot.state == storage.DriveRemoved && (v.state == storage.DriveMissing || v.state == storage.DriveFailed || v.conflict == storage.ConflictClone) {
		ds.mu.Unlock()
		return
	}
	changed := slot.setState(v.state, v.reason) || slot.conflict != v.conflict
	if slot.conflict, slot.scan = v.conflict, scanNeeded; scanned {
		slot.scan = scanDone
	}
	newReader := slot.updateReader(a, s.driveOptions(true))
	ds.mu.Unlock()
	if changed {
		s.onDriveStateChange(slot.path, v.state, v.reason)
	} else if newReader {
		s.notifyDriveChange() // it may have the only copies
	}
}

// isOwn reports whether the path has one of the store's drives, even if that only serves reads.
func (a *attempt) isOwn() bool { return a.readable && a.verdict.conflict == "" && !a.verdict.claim }

// updateReader gives a slot a read-only handle for the drive of an attempt, or takes it away. It reports
// whether the handle is new. The caller holds the set's mutex.
func (slot *driveSlot) updateReader(a *attempt, o drive.Options) bool {
	old := slot.reader
	switch {
	case old != nil && old.Err() != nil && old.HasPendingSyscall() && !a.verdict.state.InService(): // reads would hang again
		return false
	case old != nil && old.Err() == nil && a.readable && old.ID() == a.drive.ID():
		if a.verdict.state.InService() {
			old.ForgetFaults()
		}
		return false
	case old != nil:
		old.Abort()
	}
	if slot.reader = nil; a.readable {
		slot.reader = a.drive.Reopen(o)
	}
	return a.readable
}

// A drive that fails soon after it has entered service is tried less and less often, because each return costs a scan.
const (
	quickFailure        = 10 * time.Second
	failureRetryFirst   = 10 * time.Second
	failureRetryLongest = 5 * time.Minute
)

// disableFailedDrive takes a drive that has failed out of service. Its blobs then count as missing.
func (s *Store) disableFailedDrive(d *drive.Drive) {
	state := storage.DriveFailed
	if isNotExist(d.Err()) {
		state = storage.DriveMissing
	}
	s.drives.mu.Lock()
	i := slices.IndexFunc(s.drives.slots, func(slot *driveSlot) bool { return slot.handle == d && slot.state.InService() })
	if i >= 0 {
		slot := s.drives.slots[i]
		if state == storage.DriveFailed && time.Since(slot.since) < quickFailure {
			slot.retryAt = time.Now().Add(slot.retryPause)
			slot.retryPause = min(max(2*slot.retryPause, failureRetryFirst), failureRetryLongest)
		} else {
			slot.retryPause = 0
		}
		slot.setState(state, d.Err().Error())
		if !d.MayBeReadable() {
			slot.reader.Abort()
		}
	}
	s.drives.mu.Unlock()
	if i >= 0 {
		s.onDriveStateChange(d.Path(), state, d.Err().Error())
	}
}

// onDriveStateChange logs a drive's new state, and starts the work that may follow from it.
func (s *Store) onDriveStateChange(path string, state storage.DriveState, reason string) {
	switch {
	case reason == "":
		s.logger.Info("drive", "drive", path, "state", string(state))
	case state.InService():
		s.logger.Warn("a drive is in read-only use", "drive", path, "state", string(state), "reason", reason)
	default:
		s.logger.Error("a drive is out of service", "drive", path, "state", string(state), "reason", reason)
	}
	s.scheduleMaintenance()
	s.notifyDriveChange()
}

func (s *Store) notifyDriveChange() {
	if s.opts.OnDriveChange != nil {
		s.opts.OnDriveChange()
	}
}

// ProbeDrives calls CheckDrives, and lets the next AttachAndRefreshDrives try all drives that are out of service, even
// those that keep failing.
func (s *Store) ProbeDrives() {
	s.drives.mu.Lock()
	for _, slot := range s.drives.slots {
		slot.retryAt = time.Time{}
	}
	s.drives.mu.Unlock()
	s.CheckDrives()
}

// CheckDrives tests every drive in service, which wakes it, and takes it out of service if it is gone.
func (s *Store) CheckDrives() {
	var wg sync.WaitGroup
	for _, d := range s.drives.activeDrivesMatching(anySlot) {
		wg.Go(func() {
			if d.Probe() == nil {
				d.MeasureUsage()
				s.findGuests(d)
			}
		})
	}
	wg.Wait()
	if s.SharedShards() > 0 { // a drive may have been found to have room again
		s.scheduleMaintenance()
	}
}

// AttachAndRefreshDrives looks at each path whose drive is out of service. It claims new drives, and takes back
// those that have returned. It measures and stamps the others only if a blob was written since the
// last call, so idle drives get no I/O. The index must be enabled.
func (s *Store) AttachAndRefreshDrives(ctx context.Context, m Membership) {
	if !s.index.enabled.Load() {
		return
	}
	s.attachDrives(ctx, &m)
	written := s.drives.written.Swap(false)
	var wg sync.WaitGroup
	for _, d := range s.drives.activeDrivesMatching(isWritable) {
		wg.Go(func() {
			if written {
				d.RefreshUsage()
			}
			if err := errors.Join(s.recordNewIdentity(d, m), s.stampIfWritten(d)); err != nil {
				s.logger.Warn("cannot update the marker of a drive", "drive", d.Path(), "err", err)
			}
		})
	}
	wg.Wait()
}

// recordNewIdentity writes the node's id and cluster into a drive's marker, if a rejoin has changed them.
func (s *Store) recordNewIdentity(d *drive.Drive, m Membership) error {
	old := d.Marker()
	if old.Node == m.Node && old.Cluster == m.Cluster {
		return nil
	}
	protect := old.Cluster != m.Cluster && !d.IsEmpty()
	err := s.stamps.Apply(d, func(marker *drive.Marker) {
		if marker.Cluster, marker.Node = m.Cluster, m.Node; protect {
			marker.ProtectedFor = cmp.Or(marker.ProtectedFor, "cluster "+old.Cluster)
		}
	})
	if err != nil {
		return err
	}
	s.setScanStage(d, scanNeeded) // for the files that could not be deleted until now
	return s.editKnownDrive(d.ID(), func(k *knownDrive) { k.Node = m.Node })
}

// stampIfWritten stamps a drive that has new blobs, so that a copy of the data directory from before
// these blobs does not take them for garbage.
func (s *Store) stampIfWritten(d *drive.Drive) error {
	if !d.TakeWritten() || s.mustStayUnstamped(d) {
		return nil
	}
	return s.stamps.Apply(d, nil)
}

// lastStampWait is how long a shutdown waits for the stamps of drives that have new blobs.
const lastStampWait = time.Second

// CloseDrives makes all operations on drives fail, including those in progress. A node calls it
// before it waits for its goroutines, so that a hanging drive cannot delay the shutdown.
func (s *Store) CloseDrives() {
	var wg sync.WaitGroup
	for _, d := range s.drives.activeDrivesMatching(anySlot) {
		wg.Go(func() {
			giveUp := time.AfterFunc(lastStampWait, d.Abort)
			_ = s.stampIfWritten(d) // like a crash, a failure only leaves the previous stamp
			giveUp.Stop()
			d.Close()
		})
	}
	for _, d := range s.drives.readers() {
		wg.Go(d.Close)
	}
	wg.Wait()
}
