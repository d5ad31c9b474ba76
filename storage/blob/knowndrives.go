package blob

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// savedDrives is the name of the saved value that lists the known drives.
const savedDrives = "drives"

// knownDrive is a drive on which the index may place blobs. The database stores the list of them.
type knownDrive struct {
	ID   drive.ID       `json:"id"`
	Path string         `json:"path"` // where the store saw it last
	Node storage.NodeID `json:"node"` // as in the marker; the store keeps its drives if the node's id changes
	// Scanned is true only while the store is closed, if the drive's files and the index agreed then.
	// After a crash it is false, so the drive is scanned. So it is if its path or its Volume has changed.
	Scanned bool   `json:"scanned"`
	Volume  string `json:"volume,omitempty"`
	// Displaced is true if another drive has entered service at Path. The store remembers a displaced
	// drive for as long as the index places blobs on it.
	Displaced bool `json:"displaced,omitempty"`
	// Removal repeats the marker's, which a full drive cannot change.
	Removal drive.Removal `json:"removal,omitempty"`
	// Forced is true if the removal may leave damaged files behind.
	Forced bool `json:"forced,omitempty"`
	// Protected is true if another copy of the data directory may need the drive's blobs; see protectKnownDrives.
	Protected bool `json:"protected,omitempty"`
	// Kept names files that are never deleted, even if the drive is not protected; see compareUnstamped.
	Kept []string `json:"kept,omitempty"`
}

// parseKnownDrives returns nil for a missing or damaged list. The drives are then recognized by their markers, and
// scanned again.
func parseKnownDrives(list []byte) []knownDrive {
	var known []knownDrive
	if err := json.Unmarshal(list, &known); err != nil {
		return nil
	}
	return known
}

// lookUpKnown returns what the database records about a drive.
func (ds *driveSet) lookUpKnown(id drive.ID) (knownDrive, bool) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	return ds.lookUpKnownLocked(id)
}

func (ds *driveSet) lookUpKnownLocked(id drive.ID) (knownDrive, bool) {
	if i := slices.IndexFunc(ds.known, func(k knownDrive) bool { return k.ID == id }); i >= 0 {
		return ds.known[i], true
	}
	return knownDrive{}, false
}

func (ds *driveSet) copyOfKnown() []knownDrive {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	return slices.Clone(ds.known)
}

func withoutDrive(known []knownDrive, id drive.ID) []knownDrive {
	return slices.DeleteFunc(known, func(k knownDrive) bool { return k.ID == id })
}

// saveScannedDrives records that the given drives, and no others, need no scan at the next start.
func (r *driveRegistry) saveScannedDrives(drives []*drive.Drive) error {
	return r.editKnownDrives(func(known []knownDrive) []knownDrive {
		for i := range known {
			known[i].Scanned = slices.ContainsFunc(drives, func(d *drive.Drive) bool { return d.ID() == known[i].ID })
		}
		return known
	})
}

// saveClosedDrives records which of the drives that closeDrives has closed need no scan at the next start.
func (r *driveRegistry) saveClosedDrives() error {
	mayDiffer := func(d *drive.Drive) bool {
		unreadable, _ := d.Unreadable()
		return !d.ClosedCleanly() || !r.mayDeleteFilesOn(d) || unreadable > 0
	}
	agreeing := slices.DeleteFunc(r.activeDrivesMatching(isScanned), mayDiffer)
	return r.saveScannedDrives(agreeing)
}

// updateKnownDrives records what an attempt has found, and reports whether the drive needs no scan.
// The caller holds r.changing.
func (r *driveRegistry) updateKnownDrives(a *attempt) (scanned bool, err error) {
	d := a.drive
	path := a.slot.path

	r.mu.Lock()
	wasOut := a.slot.state != ""
	wasRemoved := a.slot.state == storage.DriveRemoved
	r.mu.Unlock()

	known := r.copyOfKnown()
	k, _ := r.lookUpKnown(d.ID())
	readable := r.readableDrive(d.ID())
	isClone := readable != nil && readable.Path() != path
	servesReads := a.isOwn() && !wasRemoved && !isClone

	switch {
	case a.verdict.state.InService(), servesReads:
		scanned = k.Scanned && !wasOut && a.findsUnchanged(k)
		known = withDrive(known, a.updatedEntry(k))
	case a.findsRemovalFinished():
		known = withoutDrive(known, d.ID())
	}
	return scanned, r.saveKnownDrives(known)
}

// findsUnchanged reports whether the drive is where its entry says, and has its most recent stamp.
func (a *attempt) findsUnchanged(k knownDrive) bool {
	return k.Path == a.slot.path && k.Volume == a.drive.Volume() && a.age == drive.Age{}
}

// findsRemovalFinished reports whether the drive's marker records its removal, so that the database need not.
func (a *attempt) findsRemovalFinished() bool {
	return a.verdict.state == storage.DriveRemoved && a.drive.Marker().Removal == drive.RemovalFinished && a.atHome
}

// updatedEntry returns the drive's new entry in the list of known drives.
func (a *attempt) updatedEntry(old knownDrive) knownDrive {
	entry := knownDrive{
		ID:        a.drive.ID(),
		Path:      a.slot.path,
		Node:      a.drive.Marker().Node,
		Volume:    a.drive.Volume(),
		Protected: old.Protected || a.otherCopy,
		Kept:      old.Kept,
	}
	if !a.verdict.claim {
		entry.Removal = old.Removal
		entry.Forced = old.Forced
	}
	return entry
}

// withDrive adds or replaces a drive's entry, which displaces the other drives at its path.
func withDrive(known []knownDrive, entry knownDrive) []knownDrive {
	known = withoutDrive(known, entry.ID)
	for i := range known {
		if known[i].Path == entry.Path {
			known[i].Displaced = true
		}
	}
	return append(known, entry)
}

// saveKnownDrives replaces the list of known drives durably. The caller holds r.changing.
func (r *driveRegistry) saveKnownDrives(known []knownDrive) error {
	slices.SortFunc(known, func(a, b knownDrive) int { return cmp.Compare(a.ID, b.ID) })

	changed := !slices.EqualFunc(known, r.copyOfKnown(), func(a, b knownDrive) bool { return reflect.DeepEqual(a, b) })
	if changed && !r.opts.ReadOnly {
		list, err := json.Marshal(known)
		if err != nil {
			return err
		}
		if err := r.saveKnown(list); err != nil {
			return err
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.known = known
	return nil
}

// editKnownDrives changes the list of known drives durably.
func (r *driveRegistry) editKnownDrives(edit func([]knownDrive) []knownDrive) error {
	r.changing.Lock()
	defer r.changing.Unlock()
	return r.saveKnownDrives(edit(r.copyOfKnown()))
}

// editKnownDrive changes the entry of one drive durably, if there is one.
func (r *driveRegistry) editKnownDrive(id drive.ID, edit func(*knownDrive)) error {
	return r.editKnownDrives(func(known []knownDrive) []knownDrive {
		if i := slices.IndexFunc(known, func(k knownDrive) bool { return k.ID == id }); i >= 0 {
			edit(&known[i])
		}
		return known
	})
}

// forgetEmptyDisplacedDrives forgets the displaced drives on which the index places nothing.
func (r *driveRegistry) forgetEmptyDisplacedDrives(isEmpty func(drive.ID) bool) error {
	return r.editKnownDrives(func(known []knownDrive) []knownDrive {
		return slices.DeleteFunc(known, func(k knownDrive) bool {
			return k.Displaced && k.Removal != drive.RemovalFinished && isEmpty(k.ID)
		})
	})
}

// isForgotten reports whether a place is a drive that was removed, so that the index rows which name it may go.
func (ds *driveSet) isForgotten(place drive.ID) bool {
	k, known := ds.lookUpKnown(place)
	return place != inDatabase && (!known || k.Removal == drive.RemovalFinished)
}
