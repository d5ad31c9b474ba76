package blob

import (
	"cmp"
	"context"
	"errors"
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
func (s *Store) mayDeleteFilesOn(d *drive.Drive) bool {
	s.drives.mu.Lock()
	defer s.drives.mu.Unlock()
	return !d.ReadOnly() && s.drives.protectedFor(d) == "" && d.Marker().Node == s.opts.Node
}

// mayDeleteFile is like mayDeleteFilesOn for one blob's file.
func (s *Store) mayDeleteFile(d *drive.Drive, cid storage.CID) bool {
	kept := s.drives.keptFiles(d)
	return s.mayDeleteFilesOn(d) && (len(kept) == 0 || !slices.Contains(kept, cid.String()))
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
func (s *Store) protectKnownDrives() error {
	return s.editKnownDrives(func(known []knownDrive) []knownDrive {
		for i := range known {
			known[i].Protected = true
		}
		return known
	})
}

// writableDriveAt returns the drive at a path, or an error that says why the store cannot change it.
func (s *Store) writableDriveAt(op, path string) (*drive.Drive, error) {
	for _, d := range s.drives.activeDrivesMatching(isWritable) {
		if d.Path() == path {
			return d, nil
		}
	}
	text := fmt.Sprintf(`the node has no listed drive in service at %s: see "ringbin drive list"`, path)
	return nil, &storage.Error{Op: op, Kind: storage.KindConflict, Text: text}
}

// ForEachFileOnDrive calls `each` with the CIDs of the files on a drive, in batches, whether or not the index has them.
// It fails unless it has seen all of them.
func (s *Store) ForEachFileOnDrive(ctx context.Context, path string, each func([]storage.CID) error) error {
	const op = "blob.ForEachFileOnDrive"
	d, err := s.writableDriveAt(op, path)
	for shard := 0; err == nil && shard < drive.Shards; shard++ {
		var cids []storage.CID
		if cids, err = d.ListShard(shard); err != nil {
			return &storage.Error{Op: op, Kind: storage.KindConflict, Text: fmt.Sprintf("the blobs on %s cannot be counted: %v", path, err), Err: err}
		}
		err = errors.Join(each(cids), ctx.Err())
	}
	return err
}

// EndProtection lets the store delete files on a protected drive. Garbage collection then erases all
// blobs there that the metadata does not refer to, so the operator must have confirmed it.
func (s *Store) EndProtection(path string) error {
	const op = "blob.EndProtection"
	d, err := s.writableDriveAt(op, path)
	if err != nil {
		return err
	}
	if err := s.stamps.Apply(d, func(m *drive.Marker) { m.ProtectedFor = "" }); err != nil {
		return DiskError(op, err)
	}
	if err := s.editKnownDrive(d.ID(), func(k *knownDrive) { k.Protected, k.Kept = false, nil }); err != nil {
		return DiskError(op, err)
	}
	s.setScanStage(d, scanNeeded)
	return nil
}

// ExpectRename makes the drives' markers name the path that the data directory will get. At any other
// path it could be a copy, and its drives would be protected. Call it before a drive is claimed.
func (s *Store) ExpectRename(dataDir string) { s.stamps.FuturePath = dataDir }
