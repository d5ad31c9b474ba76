package blob

import (
	"context"
	"errors"
	"fmt"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// The metadata is evidence that a blob is garbage only if it covers everything that was written to the
// blob's drive. On any other drive, erasing a blob deletes its index row and keeps its file. If the drive
// later becomes erasable, a scan adopts such files, and garbage collection decides again.

// mayDeleteFilesOn reports whether the store may delete blobs' files on a drive in service. After a rejoin the
// marker has the node's former id, until it is known whether the node is still in the same cluster.
func (s *Store) mayDeleteFilesOn(d *drive.Drive) bool {
	m := d.Marker()
	return !d.ReadOnly() && m.ProtectedFor == "" && m.Node == s.opts.Node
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
	s.setScanStage(d, scanNeeded)
	return nil
}
