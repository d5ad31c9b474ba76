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

// attachDrives tries all paths that are out of service, concurrently. If m is nil, it claims no
// drive, and tries each path only once.
func (r *driveRegistry) attachDrives(ctx context.Context, m *Membership, lacks indexLacks) {
	attempts := r.beginAttempts(ctx, m)

	var wg sync.WaitGroup
	for _, a := range attempts {
		wg.Go(func() { r.inspectDrive(a, m) })
	}
	wg.Wait()

	if slices.ContainsFunc(attempts, func(a *attempt) bool { return a.otherCopy }) {
		if err := r.protectKnownDrives(); err != nil {
			for _, a := range attempts {
				a.fail(err)
			}
		}
	}

	slices.SortStableFunc(attempts, compareClones)
	byID := map[drive.ID][]*attempt{}
	for _, a := range attempts {
		byID[a.drive.ID()] = append(byID[a.drive.ID()], a)
	}

	for _, clones := range byID {
		wg.Go(func() {
			for _, a := range clones {
				r.finishAttempt(a, m, lacks)
			}
		})
	}
	wg.Wait()

	r.applyFirstStamps(attempts)
}

// finishAttempt acts on the verdict about a drive. Each step can change that verdict.
func (r *driveRegistry) finishAttempt(a *attempt, m *Membership, lacks indexLacks) {
	if a.verdict.state.InService() {
		r.takeDrive(a, m, lacks)
	}
	r.recordAttempt(a)
	if a.verdict.state.InService() {
		r.findGuests(a.drive)
	}
}

// compareClones orders a drive and its clones. The one that the node has written last comes first, and is used.
func compareClones(a, b *attempt) int {
	return cmp.Or(
		cmp.Compare(a.age.Periods, b.age.Periods),
		cmp.Compare(a.age.Counts, b.age.Counts),
		compareBools(b.atHome, a.atHome),
	)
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

// beginAttempts reserves the slots that are due for an attempt.
func (r *driveRegistry) beginAttempts(ctx context.Context, m *Membership) []*attempt {
	r.mu.Lock()
	defer r.mu.Unlock()

	var attempts []*attempt
	for _, slot := range r.slots {
		if !slot.isDueForAttempt(m != nil) {
			continue
		}

		d := drive.New(slot.path, r.driveOptions(r.opts.ReadOnly))
		slot.handle = d
		slot.checking = true
		stop := context.AfterFunc(ctx, d.Abort)
		attempts = append(attempts, &attempt{slot: slot, drive: d, stop: stop})
	}
	return attempts
}

// isDueForAttempt reports whether an attempt may begin at the slot's path. The caller holds the set's mutex.
func (slot *driveSlot) isDueForAttempt(mayRetry bool) bool {
	if slot.state.InService() || slot.checking {
		return false
	}
	if slot.handle == nil {
		return true
	}
	return mayRetry && !slot.handle.HasPendingSyscall() && !time.Now().Before(slot.retryAt)
}

// inspectDrive finds out what is at a path and judges it. It changes nothing there.
func (r *driveRegistry) inspectDrive(a *attempt, m *Membership) {
	d := a.drive
	err := d.LoadMarker()
	if isNotExist(err) {
		a.verdict = verdict{state: storage.DriveMissing, reason: "the path has no " + drive.MarkerFile}
		return
	}
	if err != nil {
		a.fail(err)
		return
	}

	if other := r.activeDrive(d.ID()); other != nil && !r.isClone(a.slot) {
		_ = other.Probe() // if the drive has moved here, this takes it out of service at its old path
	}

	e := encounter{marker: d.Marker(), listed: a.slot.listed, self: r.opts.Node, member: m, offline: r.opts.ReadOnly}
	e.known, _ = r.lookUpKnown(d.ID())
	a.age, e.issued = r.stamps.AgeOf(e.marker)
	if e.isOrWasOwn() && !e.offline {
		a.unproven = isUnstamped(d)
		err = r.findOtherUsers(d, &e)
	}

	// The proof of another copy counts even if the attempt fails.
	a.atHome = e.known.Path == a.slot.path
	a.otherCopy = e.showsOtherCopy()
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
func (r *driveRegistry) findOtherUsers(d *drive.Drive, e *encounter) (err error) {
	// The store itself may have the lock under another path, or get it in a concurrent attempt.
	e.locked = !r.holdsLock(d.ID()) && d.IsLocked() && !r.holdsLock(d.ID())
	if e.locked && e.showsOtherCopy() {
		// If this data directory knows the stamp, it is a snapshot of the running one. It must
		// not inherit the drive when that process stops, which may only be for a restart.
		if err := r.stamps.Disown(e.marker); err != nil {
			return err
		}
	}

	e.other, err = d.FindOtherOwner(r.opts.DataDir)
	if err != nil {
		return fmt.Errorf("look at the data directory %s, which its marker names: %w", e.marker.DataDir, err)
	}
	return nil
}

func (a *attempt) fail(err error) {
	a.verdict.state = storage.DriveFailed
	a.verdict.reason = err.Error()
}

// takeDrive prepares a drive that the store may use. If that fails, it changes the verdict.
func (r *driveRegistry) takeDrive(a *attempt, m *Membership, lacks indexLacks) {
	a.readable = true
	inUseAt := r.releaseOrFindRival(a.slot, a.drive.ID())
	if inUseAt != "" {
		a.verdict = cloneVerdict(inUseAt)
		return
	}

	var err error
	if a.verdict.writable {
		err = r.stampAtAttach(a, m, lacks)
	} else if !a.drive.ReadOnly() {
		a.drive = a.drive.Reopen(r.driveOptions(true))
		r.setHandle(a.slot, a.drive)
		err = r.compareUnstamped(a, lacks) // before a scan gives all files a row
	}
	if err == nil {
		err = a.drive.Prepare()
	}

	if errors.Is(err, drive.ErrInUse) {
		a.readable = false
		a.verdict = inUseVerdict(a.drive.Marker())
	} else if err != nil {
		a.readable = a.drive.MayBeReadable()
		a.fail(err)
	}
}

// stampAtAttach begins a period of use. From then on, other copies of the data directory leave the drive alone.
func (r *driveRegistry) stampAtAttach(a *attempt, m *Membership, lacks indexLacks) error {
	d := a.drive
	if err := d.Lock(); err != nil {
		return err
	}
	d.RestoreStaging()
	if err := d.Probe(); err != nil { // so that the attempts on a read-only drive issue no stamps
		return err
	}
	if err := r.compareUnstamped(a, lacks); err != nil {
		return err
	}

	v := &a.verdict
	if a.otherCopy {
		v.protectFor = cmp.Or(v.protectFor, otherCopy)
	}
	if v.protectFor != "" && d.IsEmpty() {
		v.protectFor = ""
	}
	if r.wasForgotten(a.slot, d.ID()) { // it has recovered, so its blobs can be moved after all
		v.state = storage.DriveRemoving
	}

	awaitsFirstStamp := a.unproven && !v.claim && v.state != storage.DriveRemoving
	if awaitsFirstStamp {
		return nil // see applyFirstStamps
	}

	err := r.stamps.Apply(d, func(marker *drive.Marker) { v.applyTo(marker, m) })
	if drive.IsFull(err) && v.holdsWithOldMarker() {
		return nil // the drive must serve and erase blobs to get room; it is stamped after its next write
	}
	return err
}

// recordAttempt stores the result of an attempt. A drive enters service only after the database knows it.
func (r *driveRegistry) recordAttempt(a *attempt) {
	slot := a.slot
	d := a.drive

	cancelled := !a.stop()
	if cancelled {
		r.mu.Lock()
		defer r.mu.Unlock()
		slot.checking = false
		return
	}

	r.changing.Lock()
	defer r.changing.Unlock()

	if other := r.activeDrive(d.ID()); other != nil && a.verdict.state.InService() { // a concurrent attempt has won
		a.verdict = cloneVerdict(other.Path())
	}
	scanned, err := r.updateKnownDrives(a)
	if err != nil {
		a.fail(err)
	}

	changed, newReader := r.updateSlot(a, scanned)
	if changed {
		r.onDriveStateChange(slot.path, a.verdict.state, a.verdict.reason)
	} else if newReader {
		r.notifyDriveChange() // it may have the only copies
	}
}

// updateSlot gives a slot the result of its attempt. It reports whether the slot's state has changed, and whether it
// has a new read-only handle. The caller holds r.changing.
func (r *driveRegistry) updateSlot(a *attempt, scanned bool) (changed, newReader bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if a.verdict.state.InService() && a.drive.Err() != nil { // disableFailedDrive has ignored the failure
		a.fail(a.drive.Err())
	}

	v := a.verdict
	slot := a.slot
	slot.checking = false
	if !v.state.InService() {
		a.drive.Unlock()
	}

	unusable := v.state == storage.DriveMissing || v.state == storage.DriveFailed || v.conflict == storage.ConflictClone
	if slot.state == storage.DriveRemoved && unusable {
		return false, false
	}

	stateChanged := slot.setState(v.state, v.reason)
	conflictChanged := slot.conflict != v.conflict
	slot.conflict = v.conflict
	slot.scan = scanNeeded
	if scanned {
		slot.scan = scanDone
	}

	newReader = slot.updateReader(a, r.driveOptions(true))
	return stateChanged || conflictChanged, newReader
}

// isOwn reports whether the path has one of the store's drives, even if that only serves reads.
func (a *attempt) isOwn() bool { return a.readable && a.verdict.conflict == "" && !a.verdict.claim }

// updateReader gives a slot a read-only handle for the drive of an attempt, or takes it away. It reports
// whether the handle is new. The caller holds the set's mutex.
func (slot *driveSlot) updateReader(a *attempt, o drive.Options) bool {
	if old := slot.reader; old != nil {
		inService := a.verdict.state.InService()

		hangs := old.Err() != nil && old.HasPendingSyscall()
		if hangs && !inService { // reads would hang again
			return false
		}

		stillValid := old.Err() == nil && a.readable && old.ID() == a.drive.ID()
		if stillValid {
			if inService {
				old.ForgetFaults()
			}
			return false
		}

		old.Abort()
	}

	slot.reader = nil
	if a.readable {
		slot.reader = a.drive.Reopen(o)
	}
	return a.readable
}
