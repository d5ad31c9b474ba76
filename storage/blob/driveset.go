package blob

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// driveSet has the paths at which a store expects drives, and what it last found there.
type driveSet struct {
	// changing serializes everything that attaches or removes a drive, or saves the known drives. It is
	// never held during I/O on a drive.
	changing sync.Mutex

	written atomic.Bool // a blob was written since the last AttachAndRefreshDrives

	mu    sync.Mutex // protects the fields below, and those of the slots
	slots []*driveSlot
	known []knownDrive
}

// driveSlot is one path.
type driveSlot struct {
	path    string
	listed  bool         // the path is in Options.Drives
	handle  *drive.Drive // the most recent one for the path; nil before the first
	salvage *drive.Drive // reads a drive that has failed; may be nil
	state   storage.DriveState
	reason  string
	since   time.Time

	checking  bool      // an attempt to attach the drive is in progress
	forgotten drive.ID  // the drive that was removed from this path while it was out of service
	scan      scanStage // of the drive in service
}

// knownDrive is a drive on which the index may place blobs. The database stores the list of them.
type knownDrive struct {
	ID   drive.ID       `json:"id"`
	Path string         `json:"path"`
	Node storage.NodeID `json:"node"` // as in the marker; the store keeps its drives if the node's id changes
	// Scanned is true only while the store is closed, if the drive's files and the index agreed then.
	// After a crash it is false, so the drive is scanned.
	Scanned bool `json:"scanned"`
}

// setState changes the slot's state, and reports whether it differs. The caller holds the set's mutex.
func (slot *driveSlot) setState(state storage.DriveState, reason string) bool {
	changed := slot.state != state
	if changed {
		slot.since = time.Now()
	}
	slot.state, slot.reason = state, reason
	return changed
}

// hasDrives reports whether the store has, or expects, any drive.
func (ds *driveSet) hasDrives() bool {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	return len(ds.slots) > 0
}

// slotOf returns the slot in which a drive is in service, or nil. The caller holds ds.mu.
func (ds *driveSet) slotOf(id drive.ID) *driveSlot {
	for _, slot := range ds.slots {
		if slot.state.InService() && slot.handle.ID() == id {
			return slot
		}
	}
	return nil
}

// activeDrive returns the drive with this id, or nil if it is out of service.
func (ds *driveSet) activeDrive(id drive.ID) *drive.Drive {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if slot := ds.slotOf(id); slot != nil {
		return slot.handle
	}
	return nil
}

// isPlaceInService reports whether the blobs at a place count as copies.
func (ds *driveSet) isPlaceInService(place drive.ID) bool {
	return place == inDatabase || ds.activeDrive(place) != nil
}

// activeDrivesMatching returns the drives in service whose slots `match` accepts.
func (ds *driveSet) activeDrivesMatching(match func(*driveSlot) bool) []*drive.Drive {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	var found []*drive.Drive
	for _, slot := range ds.slots {
		if slot.state.InService() && match(slot) {
			found = append(found, slot.handle)
		}
	}
	return found
}

func anySlot(*driveSlot) bool { return true }

func acceptsNewBlobs(slot *driveSlot) bool { return slot.state == storage.DriveOK }

func isRemoving(slot *driveSlot) bool { return slot.state == storage.DriveRemoving }

// lookUpKnown returns what the database records about a drive.
func (ds *driveSet) lookUpKnown(id drive.ID) (knownDrive, bool) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if i := slices.IndexFunc(ds.known, func(k knownDrive) bool { return k.ID == id }); i >= 0 {
		return ds.known[i], true
	}
	return knownDrive{}, false
}

// usesDrives reports whether new large blobs belong on drives. That includes drives that are out of
// service, because their blobs would fill the data directory.
func (s *Store) usesDrives() bool {
	s.drives.mu.Lock()
	defer s.drives.mu.Unlock()
	return s.index.enabled.Load() && slices.ContainsFunc(s.drives.slots, func(slot *driveSlot) bool {
		return slot.state != storage.DriveWaiting && slot.state != storage.DriveRemoving && slot.state != storage.DriveRemoved
	})
}

// chooseDriveAndReserve chooses a drive for a new file and reserves the space. It returns nil if no drive has
// room. It measures only the chosen drive, unless all seem full, so that one hanging drive does not
// delay every write.
func (ds *driveSet) chooseDriveAndReserve(size int64) *drive.Drive {
	ds.written.Store(true)
	var rejected []*drive.Drive
	weigh := func(d *drive.Drive) int64 {
		if room := d.AvailableBytes(); room >= size && !slices.Contains(rejected, d) {
			return room
		}
		return 0
	}
	for measuredAll := false; ; {
		d := ds.reserveByWeight(size, weigh)
		switch {
		case d != nil:
			if d.RefreshUsage(); d.AvailableBytes() >= 0 {
				return d
			}
			d.Release(size)
			rejected = append(rejected, d)
		case measuredAll:
			return nil
		default:
			for _, d := range ds.activeDrivesMatching(acceptsNewBlobs) {
				d.RefreshUsage()
			}
			measuredAll = true
		}
	}
}

// reserveByWeight reserves space on a random drive, with probabilities in proportion to the weights.
// If the weights are the free space, drives of all sizes become full together.
func (ds *driveSet) reserveByWeight(size int64, weigh func(*drive.Drive) int64) *drive.Drive {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	var chosen *drive.Drive
	var sum int64
	for _, slot := range ds.slots {
		if !acceptsNewBlobs(slot) || slot.handle.Err() != nil {
			continue
		}
		if weight := weigh(slot.handle); weight > 0 {
			if sum += weight; rand.Int64N(sum) < weight { //nolint:gosec // placement needs no secrecy
				chosen = slot.handle
			}
		}
	}
	if chosen != nil {
		chosen.Reserve(size)
	}
	return chosen
}

// Drives returns the state of the store's drives. It causes no I/O.
func (s *Store) Drives() []storage.DriveStatus {
	s.drives.mu.Lock()
	defer s.drives.mu.Unlock()
	var statuses []storage.DriveStatus
	for _, slot := range s.drives.slots {
		st := storage.DriveStatus{Path: slot.path, State: slot.state, Reason: slot.reason, Since: slot.since, Unlisted: !slot.listed}
		i := slices.IndexFunc(s.drives.known, func(k knownDrive) bool { return k.Path == slot.path })
		switch {
		case i >= 0:
			id := s.drives.known[i].ID
			t := s.counts.largeBlobTally(id)
			st.ID, st.Blobs, st.Bytes = id.String(), t.blobs, t.bytes
		case !slot.listed && slot.state != storage.DriveRemoved:
			continue // its drive is now at another path
		}
		if slot.state.InService() || slot.state == storage.DriveWaiting && !slot.checking {
			st.ID = slot.handle.ID().String()
			st.FreeBytes, st.TotalBytes, st.FloorBytes = slot.handle.Usage()
		}
		statuses = append(statuses, st)
	}
	return statuses
}

// DrivePaths returns the paths at which the store has or expects drives. They never change.
func (s *Store) DrivePaths() []string {
	s.drives.mu.Lock()
	defer s.drives.mu.Unlock()
	paths := make([]string, len(s.drives.slots))
	for i, slot := range s.drives.slots {
		paths[i] = slot.path
	}
	return paths
}

// DriveAt returns the id of the drive at a path. The bool is false if none is in service there.
func (s *Store) DriveAt(path string) (drive.ID, bool) {
	found := s.drives.activeDrivesMatching(func(slot *driveSlot) bool { return slot.path == path })
	if len(found) == 0 {
		return 0, false
	}
	return found[0].ID(), true
}
