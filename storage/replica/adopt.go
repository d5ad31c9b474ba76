package replica

import (
	"context"
	"errors"

	"ringbin/storage"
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
	return r.o.Owner.store.IndexDriveFiles(ctx, r.currentMark())
}

// currentMark returns the mark for a file that is adopted now. The node must have caught up; see indexDriveFiles.
func (r *Replicator) currentMark() blob.Mark {
	v := r.o.Owner.vouch()
	return blob.Mark{Generation: v.Generation, Time: v.Time}
}

// checkDrives makes the index true before other nodes give up their copies on this node's word. Without it,
// the index still lists the blobs of a drive that has died, or lost files, while it was idle.
func (r *Replicator) checkDrives(ctx context.Context, scan bool) error {
	r.o.Owner.store.ProbeDrives()
	if scan {
		r.o.Owner.store.RequestScans()
	}
	return r.indexDriveFiles(ctx)
}

// ForgetUnneededAbsentCopies forgets the copies on drives that are out of service which repair will never replace:
// those of deleted content, and those that other nodes or another form have taken over. What remains on such a drive is what
// the node still needs. No file is erased, and a drive that returns gets its copies back.
func (r *Replicator) ForgetUnneededAbsentCopies(ctx context.Context) error {
	store := r.o.Owner.store
	if r.o.Standings == nil || !store.HasAbsentCopies() {
		return nil
	}
	if r.o.CatchUp != nil {
		if err := r.o.CatchUp(ctx); err != nil {
			return err
		}
	}
	for after := (*storage.CID)(nil); ; {
		page, err := store.ListAbsentCopies(after, pageSize)
		for i := 0; err == nil && i < len(page); i++ {
			err = r.forgetIfUnneeded(ctx, page[i].CID)
		}
		if err != nil || len(page) < pageSize {
			return err
		}
		after = &page[len(page)-1].CID
	}
}

func (r *Replicator) forgetIfUnneeded(ctx context.Context, cid storage.CID) error {
	s, err := r.erasureStanding(collection{}, cid)
	if err != nil || !r.mayForget(ctx, s) {
		return errors.Join(err, ctx.Err())
	}
	return r.o.Owner.store.ForgetAbsentCopy(ctx, cid)
}

// mayForget reports whether the node can do without a copy on a drive that is out of service.
func (r *Replicator) mayForget(ctx context.Context, s storage.Standing) bool {
	if !s.Referenced {
		return true
	}
	return !s.Owned && r.areWitnessesGood(ctx, s.Witnesses)
}
