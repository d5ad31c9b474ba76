package replica

import (
	"cmp"
	"slices"
	"time"

	"ringbin/storage"
	"ringbin/storage/blob"
)

// rebuildKeep is the minimum time for which a corrupt blob database is kept after it was replaced, counted only
// while the cluster runs. An upload may commit up to 15 minutes after this node confirmed storing its blob in
// the old database. So after rebuildKeep, the metadata lists all such blobs, and a Reconcile pass can copy them
// to the new database.
const rebuildKeep = 16 * time.Minute

// IsRebuilding reports whether this node is replacing a corrupt blob database.
func (r *Replicator) IsRebuilding() bool { return r.o.Owner.store.Rebuilding() }

// canFinishRebuild reports whether the old, corrupt blob database has been kept long enough. If so, the Reconcile
// pass that begins now may remove it; see pass.finishRebuild. The time is counted from this process's
// first pass. That is safe, because the node has confirmed no blob in the old database since then.
func (r *Replicator) canFinishRebuild() bool {
	keep := cmp.Or(r.o.RebuildKeep, rebuildKeep)
	now := r.o.Owner.vouch().Time
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rebuildFrom == 0 {
		r.rebuildFrom = now
	}
	return r.IsRebuilding() && now-r.rebuildFrom >= keep.Milliseconds()
}

// isOnlyInOldStore reports whether the old, replaced database has a copy that the new one lacks. A copy that
// is known to be corrupt does not count. After an error, there may be a good one.
func (r *Replicator) isOnlyInOldStore(cid storage.CID) (bool, error) {
	status, err := r.o.Owner.store.CopyStatus(cid)
	return status == storage.CopyGood, err
}

// mustSaveUnowned reports whether the old database may have the last copy of a blob that this node does not own.
func (p *pass) mustSaveUnowned(cid storage.CID) bool {
	isThere, err := p.r.isOnlyInOldStore(cid)
	if err != nil { // fetching every blob that cannot be looked up could fill this node
		return !p.r.mayGiveUp(p.ctx, cid, p.r.standingForRepair(cid))
	}
	return isThere
}

// queueOtherForm queues the blobs in the old database that belong to a listed blob's content, but not to its form. Removing
// that database erases them, so they are saved first unless their witnesses allow that (invariant I13).
func (p *pass) queueOtherForm(listed storage.CID) error {
	r := p.r
	if !r.IsRebuilding() || !r.mayBeCoded(listed) || listed.IsShard() && listed.ShardIndex() > 0 {
		return nil
	}
	form, err := r.o.Form(listed)
	if err != nil {
		return err
	}
	found, err := r.o.Owner.store.NamesInReplacedDatabase(form.Content)
	if err != nil {
		p.unsaved = err // the pass goes on, so that a bad sector does not stop the repair of other blobs
	}
	// The record has the names of the most recent shards even if the old database can no longer list them.
	others := slices.Concat(form.Shards, found)
	slices.SortFunc(others, storage.CID.Compare)
	for _, cid := range slices.Compact(others) {
		if slices.Contains(form.Blobs(), cid) {
			continue
		}
		info, held, err := r.o.Owner.store.Stat(cid)
		if err != nil {
			return err
		}
		if held && !info.Corrupt {
			continue
		}
		isThere, err := r.isOnlyInOldStore(cid)
		mayBeThere := isThere || err != nil
		if mayBeThere && !r.mayGiveUp(p.ctx, cid, r.standingForRepair(cid)) {
			p.window = append(p.window, &missingCopy{cid: cid, corrupt: held})
		}
	}
	return p.restoreMissing(false)
}

// RebuildBlockedBy returns the replaced databases if the last Reconcile pass had no room for the missing copies
// and could not remove those databases. Otherwise the result has no paths.
func (r *Replicator) RebuildBlockedBy() blob.Replaced {
	if replaced := r.blockedBy.Load(); replaced != nil {
		return *replaced
	}
	return blob.Replaced{}
}

// recordFailedFetch records a copy that the pass could not restore although another node has it.
func (p *pass) recordFailedFetch(l *missingCopy, err error) {
	if storage.KindOf(err) == storage.KindFull {
		p.noRoom.Store(true)
	}
	if p.keptLongEnough && p.hasQuorumOnOtherNodes(l) {
		p.safeElsewhere.Add(1)
	}
	p.countMissing(l)
}

// hasQuorumOnOtherNodes reports whether all other owners of a blob respond, and a write quorum of other nodes has
// a good copy. It asks these nodes again, because a survey also counts copies in their own replaced databases:
// two nodes must not each remove one in reliance on the other.
func (p *pass) hasQuorumOnOtherNodes(l *missingCopy) bool {
	if l.unanswered > 0 {
		return false
	}
	if l.cid.IsShard() {
		return p.hasSiblingsOnOtherNodes(l)
	}
	good := 0
	for _, id := range l.good {
		if id == p.r.o.Owner.id {
			continue
		}
		if _, isGood := p.r.askWitness(p.ctx, storage.Witness{Node: id, CID: l.cid}); isGood {
			good++
		}
	}
	return good >= p.cur.WriteQuorum(l.cid)
}

// hasSiblingsOnOtherNodes is hasQuorumOnOtherNodes for a shard. The other nodes must have all the siblings that they own,
// and at least K. If the shard can still be read here, they need one more, as a write quorum has a copy to spare.
func (p *pass) hasSiblingsOnOtherNodes(l *missingCopy) bool {
	form, err := p.r.o.Form(l.cid)
	if err != nil || !slices.Contains(form.Blobs(), l.cid) {
		return false
	}
	var siblings []storage.Witness
	for _, name := range form.Shards {
		for _, o := range p.cur.OwnersOf(name) {
			if o.ID != p.r.o.Owner.id {
				siblings = append(siblings, storage.Witness{Node: o.ID, CID: name})
			}
		}
	}
	needed := form.Scheme.Data()
	if slices.Contains(l.good, p.r.o.Owner.id) {
		needed++
	}
	return len(siblings) >= needed && p.r.areWitnessesGood(p.ctx, siblings)
}

// finishRebuild removes the replaced databases after a complete pass, if they are no longer needed. That is so when
// no copy is missing. On a volume that is more than half full, the copies do not fit beside the databases. These
// are then removed earlier, provided that every missing copy is safe on other nodes (invariant I13).
func (p *pass) finishRebuild(st Status) error {
	r, store := p.r, p.r.o.Owner.store
	if p.mayRemoveReplaced(st) {
		p.unsaved = p.saveUnusedContent() // it reads all records, so it runs only when nothing else keeps the databases
	}
	if p.unsaved != nil && p.ctx.Err() == nil {
		r.o.Logger.Warn("the corrupt database is kept until all its content is copied: check the disk and its free space", "err", p.unsaved)
	}
	if p.mayRemoveReplaced(st) {
		if st.Missing > 0 {
			r.o.Logger.Warn("removing the corrupt database to free space: other nodes have a write quorum of each missing replica", "missing", st.Missing)
		}
		if err := store.FinishRebuild(); err != nil {
			return err
		}
	}

	noRoom := p.noRoom.Load() || storage.KindOf(p.unsaved) == storage.KindFull
	switch {
	case !r.IsRebuilding() || st.Missing == 0 && !noRoom:
		r.blockedBy.Store(nil)
	case noRoom && r.blockedBy.Load() == nil:
		replaced, err := store.MeasureReplacedDatabases()
		r.blockedBy.Store(&replaced)
		return err
	}
	return nil
}

// mayRemoveReplaced is the rule of finishRebuild, for a pass that has finished with this status.
func (p *pass) mayRemoveReplaced(st Status) bool {
	if !p.keptLongEnough || st.Lost != 0 || p.unsaved != nil {
		return false
	}
	if st.Missing == 0 {
		return true
	}
	return p.noRoom.Load() && st.Missing == p.safeElsewhere.Load()
}
