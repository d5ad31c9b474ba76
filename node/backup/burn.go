package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"maps"
	"os"
	"slices"

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
)

// burnsMax is the largest number of notes that a backup burns in its copy of the metadata.
const burnsMax = 10_000

// markDeletedNotesBurned burns the burn-after-read notes whose content is in `deleted` in the backup's copy of the
// metadata, and removes their blobs from `deleted`. The cluster erases such content within seconds, so under steady
// traffic every snapshot of a large cluster is outdated before it is downloaded.
//
// The burns form one log entry after the snapshot. The cluster needed at least two entries to erase the content, so
// all its later snapshots have a higher index.
func (b *backup) markDeletedNotesBurned(ctx context.Context, fsm *meta.FSM, deleted map[storage.CID]bool) error {
	if len(deleted) == 0 || len(deleted) > burnsMax {
		return nil
	}
	if burned, err := fsm.BurnNotesWithout(deleted); err != nil || len(burned) < len(deleted) {
		return err // other content is gone too, so a newer snapshot is needed anyway
	}
	cids := slices.SortedFunc(maps.Keys(deleted), storage.CID.Compare)
	for _, cid := range cids {
		record, _, err := fsm.Blob(cid, fsm.Times().Settled)
		if err != nil {
			return err
		}
		if !record.Alive {
			delete(deleted, cid)
		}
	}
	if b.shipper != nil { // the log continues the snapshot as the cluster had it
		b.report.Burned = cids
		return nil
	}
	return b.rewriteSnapshot(ctx, fsm)
}

// rewriteSnapshot replaces the local copy of the snapshot by the state of fsm, and describes it in the report.
func (b *backup) rewriteSnapshot(ctx context.Context, fsm *meta.FSM) error {
	const op = "backup.rewriteSnapshot"
	stream, err := fsm.OpenSnapshotStream()
	if err != nil {
		return err
	}
	defer stream.Close()
	f, err := os.OpenFile(b.localSnapshotPath(), os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return blob.DiskError(op, err)
	}
	sum := sha256.New()
	err = stream.Write(io.MultiWriter(f, sum))
	size, seekErr := f.Seek(0, io.SeekCurrent)
	if err = errors.Join(err, seekErr, f.Close()); err != nil {
		return blob.DiskError(op, err)
	}
	return b.setManifestFromSnapshot(ctx, fsm, size, sum.Sum(nil))
}
