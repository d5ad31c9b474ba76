package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/drive"
)

// checkDrives returns an error unless a new node can claim each drive of a restore.
func checkDrives(o RestoreOptions) error {
	refuse := func(kind storage.Kind, format string, args ...any) error {
		return &storage.Error{Op: "backup.checkDrives", Kind: kind, Text: fmt.Sprintf(format, args...)}
	}
	if fault := datadir.InvalidDrivePathsReason(o.DataDir, o.Drives); fault != "" {
		return refuse(storage.KindInvalid, "drive: %s", fault)
	}
	for _, path := range o.Drives {
		marker, err := drive.ReadMarker(vfs.Default, path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return refuse(storage.KindInvalid, `%s is not a drive: mount it, and run "ringbin drive add %[1]s"`, path)
		case err != nil:
			return err
		case marker.Removal == drive.RemovalFinished:
			return refuse(storage.KindConflict, `drive %s was removed from its node: run "ringbin drive add %[1]s" to use it again`, path)
		case marker.Node != "":
			return refuse(storage.KindConflict, `drive %s belongs to node %s of cluster %s. If that node is gone, run "ringbin drive add --take-over %[1]s"; `+
				"the restored node then erases the blobs on it that the backup does not reference", path, marker.Node, marker.Cluster)
		}
	}
	return nil
}

// claimDrives puts the drives of a restore into service. They need the index, which
// is allowed because a restored cluster starts at the newest level.
func (r *restore) claimDrives(ctx context.Context, store *blob.Store) error {
	if len(r.o.Drives) == 0 {
		return nil
	}
	if err := store.EnableIndex(); err != nil {
		return err
	}
	store.AttachAndRefreshDrives(ctx, blob.Membership{Cluster: r.report.Cluster, Node: r.report.Node, WasRemoved: func(storage.NodeID) bool { return false }})
	for _, d := range store.Drives() {
		if d.State != storage.DriveOK {
			return &storage.Error{Op: "backup.claimDrives", Kind: storage.KindUnavailable, Text: fmt.Sprintf("drive %s is %s", d.Path, d.StateText())}
		}
	}
	return nil
}

// releaseDrives gives up the drives that a failed restore has claimed, so that the restore can be repeated.
func (r *restore) releaseDrives() error {
	var errs []error
	for _, path := range r.o.Drives {
		if marker, err := drive.ReadMarker(vfs.Default, path); err == nil && marker.Node != "" && marker.Node == r.report.Node {
			_, err = drive.Add(vfs.Default, path, drive.AddOptions{TakeOver: true})
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
