package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"

	"ringbin/node/datadir"
	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/drive"
	"ringbin/storage/meta"
)

// readUnclaimedMarkers returns the markers of the drives of a restore, or an error unless a new node can claim each drive.
func readUnclaimedMarkers(o RestoreOptions) (markers []drive.Marker, err error) {
	refuse := func(kind storage.Kind, format string, args ...any) error {
		return &storage.Error{Op: "backup.readUnclaimedMarkers", Kind: kind, Text: fmt.Sprintf(format, args...)}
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
		case marker.Node != "":
			return nil, refuse(storage.KindConflict, `drive %s belongs to node %s of cluster %s. If that node is gone, run "ringbin drive add --take-over %[1]s"; `+
				"the restore then reuses the intact files on it", path, marker.Node, marker.Cluster)
		}
		markers = append(markers, marker)
	}
	return markers, nil
}

// prepareDrives puts the drives of a restore into service, and hashes those of their files that the backup needs. It
// fails if the other large blobs do not fit. Drives need the index, which is allowed because a restored cluster starts
// at the newest level.
func (r *restore) prepareDrives(ctx context.Context, store *blob.Store, fsm *meta.FSM, mark blob.Mark) error {
	if len(r.o.Drives) == 0 {
		return nil
	}
	if err := store.EnableIndex(); err != nil {
		return err
	}
	store.AttachAndRefreshDrives(ctx, blob.Membership{Cluster: r.report.Cluster, Node: r.report.Node, WasRemoved: func(storage.NodeID) bool { return false }})
	if err := requireDrivesOK(store); err != nil {
		return err
	}
	if err := store.IndexDriveFiles(ctx, mark); err != nil {
		return err
	}
	absent, err := r.verifyDriveFiles(ctx, store, fsm)
	if err != nil {
		return err
	}
	if err := requireDrivesOK(store); err != nil { // the files of a drive that has failed seem absent
		return err
	}
	var room int64
	for _, d := range storage.OnePerVolume(store.Drives()) {
		room += max(d.FreeBytes-d.FloorBytes, 0)
	}
	if absent <= room {
		return nil
	}
	return &storage.Error{
		Op: "backup.prepareDrives", Kind: storage.KindFull,
		Text: fmt.Sprintf("the drives need %s for the backup's content, but have only %s free: free some space, or add another --drive",
			humanize.IBytes(uint64(absent)), humanize.IBytes(uint64(room))),
	}
}

// verifyDriveFiles hashes the files of live blobs, counts the intact ones, and quarantines the others. It returns the
// total size of the large blobs that must be read from the backup.
func (r *restore) verifyDriveFiles(ctx context.Context, store *blob.Store, fsm *meta.FSM) (absent int64, err error) {
	err = forEachLiveBlobParallel(ctx, fsm, func(ctx context.Context, cid storage.CID) error {
		if !store.IsLarge(cid) {
			return nil
		}
		intact, err := store.Verify(ctx, cid)
		if err != nil && storage.KindOf(err) != storage.KindCorrupt {
			return err
		}
		_, notInBackup := slices.BinarySearchFunc(r.missing, cid, storage.CID.Compare)
		r.mu.Lock()
		defer r.mu.Unlock()
		switch {
		case intact:
			r.report.Reused++
			r.report.ReusedBytes += cid.Size()
		case !notInBackup:
			absent += cid.Size()
		}
		return nil
	})
	r.report.Blobs, r.report.BlobBytes = r.report.Reused, r.report.ReusedBytes
	return absent, err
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

// releaseDrives undoes the claims of a failed restore, so that it can be repeated. The files that it has
// written stay, and the next attempt reuses them.
func (r *restore) releaseDrives() error {
	var errs []error
	for i, path := range r.o.Drives {
		d := drive.New(path, drive.Options{FS: vfs.Default})
		if d.LoadMarker() == nil && d.ID() == r.markers[i].ID && d.Marker().Node != "" && d.Marker().Node == r.report.Node {
			errs = append(errs, d.UpdateMarker(func(m *drive.Marker) { *m = r.markers[i] }))
		}
		d.Close()
	}
	return errors.Join(errs...)
}
