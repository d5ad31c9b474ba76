package blob

import (
	"slices"

	"ringbin/storage/drive"
)

// Copying one drive onto another leaves two directories of blobs there, but only one marker. The directory that
// the marker does not name is a guest. Like a clone, it serves reads and is a source for repair, and is never changed.

// findGuests looks on a drive in service for the directories of the store's other drives.
func (r *driveRegistry) findGuests(host *drive.Drive) {
	for _, k := range r.copyOfKnown() {
		if k.ID == host.ID() || !host.HasDirectoryOf(k.ID) {
			continue
		}

		added := r.addGuest(host, k.ID, r.driveOptions(true))
		if added {
			r.notifyDriveChange() // it may have the only copies
		}
	}
}

// addGuest opens a guest directory, and reports false if it is open already or its host has left service.
func (ds *driveSet) addGuest(host *drive.Drive, id drive.ID, o drive.Options) bool {
	ds.mu.Lock()
	defer ds.mu.Unlock()

	slot := ds.slotOf(host.ID())
	if slot == nil {
		return false
	}

	isStale := func(g *drive.Drive) bool { return g.Err() != nil || g.ID() != host.ID() }
	slot.guests = slices.DeleteFunc(slot.guests, isStale)

	if slices.ContainsFunc(slot.guests, func(g *drive.Drive) bool { return g.Guest() == id }) {
		return false
	}
	slot.guests = append(slot.guests, host.ReopenGuest(id, o))
	return true
}
