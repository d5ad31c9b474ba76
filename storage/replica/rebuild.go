package replica

import (
	"cmp"
	"time"

	"ringbin/storage"
)

// rebuildKeep is the minimum time for which a corrupt blob database is kept after it was replaced, counted only
// while the cluster runs. An upload may commit up to 15 minutes after this node confirmed storing its blob in
// the old database. So after rebuildKeep, the metadata lists all such blobs, and a Reconcile pass can copy them
// to the new database.
const rebuildKeep = 16 * time.Minute

// Rebuilding reports whether this node is replacing a corrupt blob database.
func (r *Replicator) Rebuilding() bool { return r.o.Owner.store.Rebuilding() }

// finishesRebuild reports whether the old, corrupt blob database has been kept long enough. If so, the Reconcile
// pass that begins now may remove it, unless copies are still missing. The time is counted from this process's
// first pass. That is safe, because the node has confirmed no blob in the old database since then.
func (r *Replicator) finishesRebuild() bool {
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
