package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/drive"
	"ringbin/storage/meta"
)

// readUsableMarkers returns the markers of the drives of a restore, or an error unless each drive is free or belongs to
// `self`, the node of an unfinished restore.
func readUsableMarkers(o RestoreOptions, self storage.NodeID) (markers []drive.Marker, err error) {
	refuse := func(kind storage.Kind, format string, args ...any) error {
		return &storage.Error{Op: "backup.readUsableMarkers", Kind: kind, Text: fmt.Sprintf(format, args...)}
	}
	if fault := datadir.InvalidDrivePathsReason(o.DataDir, o.Drives); fault != "" {
		return nil, refuse(storage.KindInvalid, "drive: %s", fault)
	}
	for _, path := range o.Drives {
		marker, err := drive.ReadMarker(vfs.Default, path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil, refuse(storage.KindInvalid, `%s is not a drive: mount it, and run "ringbin drive add %[1]s"`, path)
		case err != nil:
			return nil, err
		case marker.Removal == drive.RemovalFinished:
			return nil, refuse(storage.KindConflict, `drive %s was removed from its node: run "ringbin drive add %[1]s" to use it again`, path)
		case marker.Node != "" && marker.Node != self:
			return nil, refuse(storage.KindConflict, `drive %s belongs to node %s of cluster %s. If that node is gone and will not be restarted, run "ringbin drive add --take-over %[1]s"; `+
				"the restore then reuses the intact files on it", path, marker.Node, marker.Cluster)
		}
		markers = append(markers, marker)
	}
	return markers, nil
}

// attachDrives puts the drives of a restore into service. Drives need the index, which is allowed because a restored
// cluster starts at the newest level.
func (c *contentRestore) attachDrives(ctx context.Context) error {
	for _, d := range c.store.Drives() {
		if d.Unlisted {
			return badOptionError("drive", "the unfinished restore uses %s: add --drive %[1]s. If that drive is lost, restore to a new data directory", d.Path)
		}
	}
	if len(c.o.Drives) == 0 {
		return nil
	}

	if err := c.store.EnableIndex(); err != nil {
		return err
	}
	c.store.MoveMediumBlobs(c.fsm.Settings().MediumBlobsOnDrives)
	c.store.AttachAndRefreshDrives(ctx, blob.Membership{Cluster: c.report.Cluster, Node: c.report.Node, WasRemoved: func(storage.NodeID) bool { return false }})
	if err := requireDrivesOK(c.store); err != nil {
		return err
	}
	return c.store.IndexDriveFiles(ctx, blob.Mark{Generation: c.fsm.AppliedIndex() + 1, Time: c.fsm.Times().Running})
}

// findLacking counts the live blobs that the store has intact, and returns what must be read from the backup.
func (c *contentRestore) findLacking(ctx context.Context) (lacking lackingContent, _ error) {
	hadOwner := map[string]bool{}
	for _, d := range c.store.Drives() {
		hadOwner[d.ID] = d.ProtectedFor != ""
	}

	c.meter.begin(stageCheckContent, 0, c.manifest.BlobBytes)
	err := forEachLiveBlobParallel(ctx, c.fsm, func(ctx context.Context, cid storage.CID) error {
		intact, err := c.hasIntact(ctx, cid, hadOwner)
		if err != nil && storage.KindOf(err) != storage.KindCorrupt {
			return err
		}
		c.meter.advance(cid.Size())

		_, notInBackup := slices.BinarySearchFunc(c.manifest.Missing, cid, storage.CID.Compare)
		c.mu.Lock()
		defer c.mu.Unlock()
		switch {
		case intact:
			c.report.Reused++
			c.report.ReusedBytes += cid.Size()
		case !notInBackup:
			lacking.add(cid, c.store.BelongsOnDrive(cid))
		}
		return nil
	})
	if err != nil {
		return lacking, err
	}
	c.report.Blobs, c.report.BlobBytes = c.report.Reused, c.report.ReusedBytes
	return lacking, requireDrivesOK(c.store) // the files of a drive that has failed seem absent
}

// hasIntact hashes a copy, and quarantines a damaged one, if it is on a drive with the files of a former owner. All
// other copies were hashed when an earlier run wrote them.
func (c *contentRestore) hasIntact(ctx context.Context, cid storage.CID, hadOwner map[string]bool) (bool, error) {
	if hadOwner[c.store.DriveIDOf(cid).String()] {
		return c.store.Verify(ctx, cid)
	}
	info, held, err := c.store.CheckCopy(cid)
	return held && !info.Corrupt, err
}

// hasIntactShards reports whether reused drives have enough shards of some content. The node then serves the content
// from them, and its repair turns them into a replica.
func hasIntactShards(ctx context.Context, store *blob.Store, fsm *meta.FSM, cid storage.CID) bool {
	form, err := fsm.Form(cid)
	return err == nil && stores.HasEnoughShards(form, func(shard storage.CID) bool {
		intact, _ := store.Verify(ctx, shard) // a shard that cannot be read does not count
		return intact
	})
}

func requireDrivesOK(store *blob.Store) error {
	for _, d := range store.Drives() {
		if d.State != storage.DriveOK {
			return &storage.Error{Op: "backup.requireDrivesOK", Kind: storage.KindUnavailable, Text: fmt.Sprintf("drive %s is %s", d.Path, d.StateText())}
		}
	}
	return nil
}

// releaseDrives undoes the claims of a restore that is abandoned.
func (r *restore) releaseDrives() error {
	var errs []error
	for i, path := range r.o.Drives {
		d := drive.New(path, drive.Options{FS: r.fs})
		err := d.LoadMarker()
		if err == nil && isOwnClaim(d.Marker(), r.markers[i], r.report.Node) {
			errs = append(errs, d.UpdateMarker(func(m *drive.Marker) { *m = r.markers[i] }))
		}
		d.Close()
	}
	return errors.Join(errs...)
}

// isOwnClaim reports whether a drive is still the one that had the marker `before`, and belongs to the node `self`.
func isOwnClaim(now, before drive.Marker, self storage.NodeID) bool {
	return now.ID == before.ID && now.Node != "" && now.Node == self
}
