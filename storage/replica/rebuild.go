package replica

import (
	"cmp"
	"time"

	"ringbin/storage"
)

// rebuildKeep is the minimum time for which a replaced blob database is kept, counted only while the
// cluster runs. An upload commits with receipts, which confirm that its blob is stored and are valid
// for 15 minutes. So after rebuildKeep, every upload with a receipt for the old database is in the
// list of live content. A Reconcile pass over that list then moves those blobs to the new database.
const rebuildKeep = 16 * time.Minute

// Rebuilding reports whether this node is replacing a corrupt blob database.
func (r *Replicator) Rebuilding() bool { return r.o.Owner.store.Rebuilding() }

// endsRebuild reports whether the old, corrupt blob database has been kept long enough. If so, the Reconcile
// pass that begins now may remove it, unless copies are still missing. The wait starts at this process's
// first pass, because all receipts (confirmations of stored blobs) for the old database are older.
func (r *Replicator) endsRebuild() bool {
	keep := cmp.Or(r.o.RebuildKeep, rebuildKeep)
	now := r.o.Owner.vouch().Time
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rebuildFrom == 0 {
		r.rebuildFrom = now
	}
	return r.Rebuilding() && now-r.rebuildFrom >= keep.Milliseconds()
}

// hasOld reports whether the old, replaced database has a copy that the new one lacks. A copy that
// is known to be corrupt does not count.
func (r *Replicator) hasOld(cid storage.CID) bool {
	status, err := r.o.Owner.store.CopyStatus(cid)
	return err == nil && status == storage.CopyGood
}
