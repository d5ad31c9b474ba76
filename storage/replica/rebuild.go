package replica

import (
	"cmp"
	"time"

	"ringbin/storage"
)

// rebuildKeep is the minimum time for which a replaced blob database is kept, in running time. A
// receipt, which confirms a copy in that database, is valid for 15 minutes. After that, no new
// reference can rely on it. By then the list of live content includes all content that was
// committed with such receipts. A pass over that list moves the content to the new database.
const rebuildKeep = 16 * time.Minute

// Rebuilding reports whether this node is replacing a corrupt blob database.
func (r *Replicator) Rebuilding() bool { return r.o.Owner.store.Rebuilding() }

// endsRebuild reports whether the replaced database has been kept long enough. If so, the pass that
// begins now may remove it, unless copies are still missing. The time counts from the first pass,
// because this node gave all receipts for the old database before it started.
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
