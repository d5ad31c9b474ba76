package blob

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// driveRegistry decides which drives belong to a store, takes them in and out of service, and knows on which of them
// files may be deleted. It adds the I/O to a driveSet: markers, stamps and the saved list of known drives. It knows
// nothing about blobs, so callers pass in what a decision needs from the index.
type driveRegistry struct {
	driveSet

	opts   Options
	logger *slog.Logger
	stamps *drive.Stamps // set by open

	saveKnown      func(list []byte) error // returns once the list survives power loss
	maintenanceDue signal
}

// indexLacks reports whether a file on a drive is a blob that the index does not place there.
type indexLacks func(cid storage.CID, on drive.ID) bool

// newDriveRegistry returns a registry without drives. The options must have their defaults.
func newDriveRegistry(o Options, saveKnown func([]byte) error, maintenanceDue signal) *driveRegistry {
	return &driveRegistry{opts: o, logger: o.Logger, saveKnown: saveKnown, maintenanceDue: maintenanceDue}
}

// open attaches the drives that already belong to the store. It also looks for known drives at
// their last paths, so that a forgotten option does not lose their blobs.
func (r *driveRegistry) open(known []knownDrive, lacks indexLacks) error {
	stamps, err := drive.LoadStamps(r.opts.DriveFS, r.opts.DataDir)
	if err != nil {
		return err
	}
	r.stamps = stamps
	r.known = known

	for _, path := range r.opts.Drives {
		r.addSlot(path, true)
	}
	r.attachDrives(context.Background(), nil, lacks)

	for _, k := range r.copyOfKnown() {
		if k.Removal != drive.RemovalFinished {
			r.addSlot(k.Path, false)
		}
	}
	r.attachDrives(context.Background(), nil, lacks)

	return r.saveScannedDrives(nil)
}

func (r *driveRegistry) driveOptions(readOnly bool) drive.Options {
	return drive.Options{
		FS:          r.opts.DriveFS,
		Timeout:     r.opts.DriveTimeout,
		ReadOnly:    readOnly,
		KeepPartial: r.opts.KeepPartial,
		OnFail:      r.disableFailedDrive,
	}
}

// A drive that fails soon after it has entered service is tried less and less often, because each return costs a scan.
const (
	quickFailure        = 10 * time.Second
	failureRetryFirst   = 10 * time.Second
	failureRetryLongest = 5 * time.Minute
)

// disableFailedDrive takes a drive that has failed out of service. Its blobs then count as missing.
func (r *driveRegistry) disableFailedDrive(d *drive.Drive) {
	state := storage.DriveFailed
	if isNotExist(d.Err()) {
		state = storage.DriveMissing
	}

	r.mu.Lock()
	i := slices.IndexFunc(r.slots, func(slot *driveSlot) bool { return slot.handle == d && slot.state.InService() })
	wasInService := i >= 0
	if wasInService {
		r.slots[i].disable(state)
	}
	r.mu.Unlock()

	if wasInService {
		r.onDriveStateChange(d.Path(), state, d.Err().Error())
	}
}

// disable takes a slot whose handle has failed out of service. The caller holds the set's mutex.
func (slot *driveSlot) disable(state storage.DriveState) {
	failedQuickly := state == storage.DriveFailed && time.Since(slot.since) < quickFailure
	if failedQuickly {
		slot.retryAt = time.Now().Add(slot.retryPause)
		slot.retryPause = min(max(2*slot.retryPause, failureRetryFirst), failureRetryLongest)
	} else {
		slot.retryPause = 0
	}

	slot.setState(state, slot.handle.Err().Error())
	if !slot.handle.MayBeReadable() {
		slot.reader.Abort()
	}
}

// onDriveStateChange logs a drive's new state, and starts the work that may follow from it.
func (r *driveRegistry) onDriveStateChange(path string, state storage.DriveState, reason string) {
	switch {
	case reason == "":
		r.logger.Info("drive", "drive", path, "state", string(state))
	case state.InService():
		r.logger.Warn("a drive is in read-only use", "drive", path, "state", string(state), "reason", reason)
	default:
		r.logger.Error("a drive is out of service", "drive", path, "state", string(state), "reason", reason)
	}

	r.maintenanceDue.raise()
	r.notifyDriveChange()
}

func (r *driveRegistry) notifyDriveChange() {
	if r.opts.OnDriveChange != nil {
		r.opts.OnDriveChange()
	}
}

// setScanStage records the stage of a drive's scan, unless the drive has been out of service since the caller got d.
func (r *driveRegistry) setScanStage(d *drive.Drive, stage scanStage) {
	r.mu.Lock()
	if slot := r.slotOf(d.ID()); slot != nil && slot.handle == d {
		slot.scan = stage
	}
	r.mu.Unlock()

	r.maintenanceDue.raise()
	if stage == scanNeeded {
		r.notifyDriveChange()
	}
}

// endRetryPauses lets the next attachDrives try all drives that are out of service.
func (r *driveRegistry) endRetryPauses() {
	r.mu.Lock()
	for _, slot := range r.slots {
		slot.retryAt = time.Time{}
	}
	r.mu.Unlock()
}

// checkDrives tests every drive in service. One that fails the test leaves service.
func (r *driveRegistry) checkDrives() {
	var wg sync.WaitGroup
	for _, d := range r.activeDrivesMatching(anySlot) {
		wg.Go(func() {
			if err := d.Probe(); err != nil {
				return
			}
			d.MeasureUsage()
			r.findGuests(d)
		})
	}
	wg.Wait()
}

// refreshDrives updates the usage and the markers of the writable drives, where they are outdated.
func (r *driveRegistry) refreshDrives(m Membership) {
	written := r.written.Swap(false)

	var wg sync.WaitGroup
	for _, d := range r.activeDrivesMatching(isWritable) {
		wg.Go(func() {
			if written || d.AvailableBytes() < defaultLayout.smallMax { // nothing is written to a full drive, which may have grown
				d.RefreshUsage()
			}

			identityErr := r.recordNewIdentity(d, m)
			stampErr := r.stampIfWritten(d)
			if err := errors.Join(identityErr, stampErr); err != nil {
				r.logger.Warn("cannot update the marker of a drive", "drive", d.Path(), "err", err)
			}
		})
	}
	wg.Wait()
}

// recordNewIdentity writes the node's id and cluster into a drive's marker, if a rejoin has changed them.
func (r *driveRegistry) recordNewIdentity(d *drive.Drive, m Membership) error {
	old := d.Marker()
	if old.Node == m.Node && old.Cluster == m.Cluster {
		return nil
	}

	protect := old.Cluster != m.Cluster && !d.IsEmpty()
	err := r.stamps.Apply(d, func(marker *drive.Marker) {
		marker.Cluster = m.Cluster
		marker.Node = m.Node
		if protect {
			marker.ProtectedFor = cmp.Or(marker.ProtectedFor, "cluster "+old.Cluster)
		}
	})
	if err != nil {
		return err
	}

	r.setScanStage(d, scanNeeded) // for the files that could not be deleted until now
	return r.editKnownDrive(d.ID(), func(k *knownDrive) { k.Node = m.Node })
}

// stampIfWritten stamps a drive that has new blobs, so that a copy of the data directory from before
// these blobs does not take them for garbage.
func (r *driveRegistry) stampIfWritten(d *drive.Drive) error {
	written := d.TakeWritten()
	if !written || r.mustStayUnstamped(d) {
		return nil
	}
	return r.stamps.Apply(d, nil)
}

// lastStampWait is how long a shutdown waits for the stamps of drives that have new blobs.
const lastStampWait = time.Second

// closeDrives stamps the drives that have new blobs, and closes all handles.
func (r *driveRegistry) closeDrives() {
	var wg sync.WaitGroup
	for _, d := range r.activeDrivesMatching(anySlot) {
		wg.Go(func() {
			giveUp := time.AfterFunc(lastStampWait, d.Abort)
			_ = r.stampIfWritten(d) // like a crash, a failure only leaves the previous stamp
			giveUp.Stop()
			d.Close()
		})
	}
	for _, d := range r.readers() {
		wg.Go(d.Close)
	}
	wg.Wait()
}
