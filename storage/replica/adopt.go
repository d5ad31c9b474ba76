package replica

import (
	"context"

	"ringbin/storage/blob"
)

// indexDriveFiles indexes the files on drives that are new to the store or have returned. Everything that
// looks for missing copies calls it first, so that it fetches nothing that a drive already has.
//
// The node catches up first. After a restart its applied index may be below that of receipts which it
// has given, and a copy with such a generation could be erased while a receipt is valid (invariant I13).
func (r *Replicator) indexDriveFiles(ctx context.Context) error {
	if !r.o.Owner.store.HasUnscannedDrives() {
		return nil
	}
	if r.o.CatchUp != nil {
		if err := r.o.CatchUp(ctx); err != nil {
			return err
		}
	}
	v := r.o.Owner.vouch()
	return r.o.Owner.store.IndexDriveFiles(ctx, blob.Mark{Generation: v.Generation, Time: v.Time})
}
