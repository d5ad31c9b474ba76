package blob

import (
	"cmp"
	"fmt"
	"slices"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// The metadata is evidence that a blob is garbage only if it covers everything that was written to the
// blob's drive. On any other drive, erasing a blob deletes its index row and keeps its file. If the drive
// later becomes erasable, a scan adopts such files, and garbage collection decides again.

// mayDeleteFilesOn reports whether the store may delete blobs' files on a drive in service. After a rejoin the
// marker has the node's former id, until it is known whether the node is still in the same cluster.
func (r *driveRegistry) mayDeleteFilesOn(d *drive.Drive) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !d.ReadOnly() && r.protectedFor(d) == "" && d.Marker().Node == r.opts.Node
}

// mayDeleteFile is like mayDeleteFilesOn for one blob's file.
func (r *driveRegistry) mayDeleteFile(d *drive.Drive, cid storage.CID) bool {
	kept := r.keptFiles(d)
	isKept := len(kept) > 0 && slices.Contains(kept, cid.String())
	return r.mayDeleteFilesOn(d) && !isKept
}

// mayBeDuplicate reports whether a good copy at a place makes the same blob's file on d unnecessary. A copy on an
// unlisted drive does not, because it may be another node's, which can erase it at any time.
func (ds *driveSet) mayBeDuplicate(d *drive.Drive, place drive.ID) bool {
	return place != d.ID() && !ds.isUnlisted(place)
}

// isUnlisted reports whether a place is a drive in service that the store only reads.
func (ds *driveSet) isUnlisted(place drive.ID) bool {
	d := ds.activeDrive(place)
	return d != nil && d.ReadOnly()
}

// otherCopy names the former owner of a drive that another copy of the data directory may need.
const otherCopy = "another copy of this data directory"

// protectedFor names the former owner that may need blobs on a drive, or returns "". The caller holds ds.mu.
func (ds *driveSet) protectedFor(d *drive.Drive) string {
	if k, _ := ds.lookUpKnownLocked(d.ID()); k.Protected {
		return cmp.Or(d.Marker().ProtectedFor, otherCopy)
	}
	return d.Marker().ProtectedFor
}

// protectKnownDrives is called when one drive proves that another copy of the data directory has been in use. That
// copy also needs its blobs on the drives that it has not stamped since, because they were idle, absent or read-only.
// The database records their protection, because their markers may still be out of reach.
func (r *driveRegistry) protectKnownDrives() error {
	return r.editKnownDrives(func(known []knownDrive) []knownDrive {
		for i := range known {
			known[i].Protected = true
		}
		return known
	})
}

// writableDriveAt returns the drive at a path, or an error that says why the store cannot change it.
func (r *driveRegistry) writableDriveAt(op, path string) (*drive.Drive, error) {
	for _, d := range r.activeDrivesMatching(isWritable) {
		if d.Path() == path {
			return d, nil
		}
	}
	text := fmt.Sprintf(`the node has no listed drive in service at %s: see "ringbin drive list"`, path)
	return nil, &storage.Error{Op: op, Kind: storage.KindConflict, Text: text}
}

// endProtection implements [Store.EndProtection].
func (r *driveRegistry) endProtection(path string) error {
	const op = "blob.EndProtection"
	d, err := r.writableDriveAt(op, path)
	if err != nil {
		return err
	}

	if err := r.stamps.Apply(d, func(m *drive.Marker) { m.ProtectedFor = "" }); err != nil {
		return DiskError(op, err)
	}

	err = r.editKnownDrive(d.ID(), func(k *knownDrive) {
		k.Protected = false
		k.Kept = nil
	})
	if err != nil {
		return DiskError(op, err)
	}

	r.setScanStage(d, scanNeeded)
	return nil
}
