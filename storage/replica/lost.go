package replica

import (
	"context"
	"io"
	"slices"
	"time"

	"ringbin/storage"
)

// Progress counts the copies that the running repair pass has restored so far. If no pass is running,
// it describes the last one.
type Progress struct {
	ToRestore     int64 // copies found missing or corrupt so far
	Restored      int64 // the part of ToRestore that is restored
	RestoredBytes int64
}

func (r *Replicator) updateProgress(change func(*Progress)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.status.Progress)
}

// countLost counts the content of a blob that cannot be restored. The lost shards of one content follow each other.
func (p *pass) countLost(l *missingCopy) {
	cid, first := l.cid, l.cid
	if l.remains != nil {
		cid, first = l.remains.form.Content, l.remains.firstMissing()
	}
	if cid == p.lastLost {
		return
	}
	p.lost, p.lastLost = p.lost+1, cid
	if owners := p.cur.OwnersOf(first); len(owners) > 0 && owners[0].ID == p.r.o.Owner.id {
		p.lostFirst++
	}
	if len(p.lostCIDs) < lostListMax {
		p.lostCIDs = append(p.lostCIDs, cid)
	}
	p.r.o.Logger.Error("lost: no owner has a good replica", "blob", cid)
}

// setLost records the blobs for which a repair pass found no good copy on any node, and stores their count
// in st. `whole` is true if the pass checked every blob and its result is certain. After any other pass,
// setLost keeps the previous count if that is higher.
func (r *Replicator) setLost(p *pass, whole bool, st *Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	st.Lost, st.LostFirst, st.LostSince = p.lost, p.lostFirst, r.status.LostSince
	if !whole && r.status.Lost > p.lost {
		st.Lost, st.LostFirst = r.status.Lost, r.status.LostFirst
		return
	}
	slices.SortFunc(p.lostCIDs, storage.CID.Compare)
	r.lost = p.lostCIDs
	switch {
	case p.lost == 0:
		st.LostSince = time.Time{}
	case st.LostSince.IsZero():
		st.LostSince = time.Now()
	}
}

// clearLost is called when this node has a good copy of a blob again. If the blob was listed as lost,
// clearLost schedules a repair pass, which updates that list and its alarm.
func (r *Replicator) clearLost(cid storage.CID) {
	if r.isListedLost(cid) {
		r.RetryUnrestored()
	}
}

// isLostListOutdated reports whether one of [Replicator.LostBlobs] is no longer lost. Nothing tells this node when a drive
// of another node returns, and asking for these blobs is much cheaper than a repair pass.
func (r *Replicator) isLostListOutdated(ctx context.Context) bool {
	listed := r.LostBlobs()
	if len(listed) == 0 {
		return false
	}
	lost, err := r.FindLost(ctx, listed)
	return err == nil && len(lost) < len(listed)
}

// isListedLost reports whether a blob is one of [Replicator.LostBlobs], or a shard of one.
func (r *Replicator) isListedLost(cid storage.CID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, lost := slices.BinarySearchFunc(r.lost, cid, storage.CID.Compare)
	return lost || cid.IsShard() && slices.ContainsFunc(r.lost, cid.IsShardOf)
}

// LostBlobs returns the CIDs of up to 1000 contents that the last repair pass found lost. It never returns a shard.
// [Status] has the number of all of them.
func (r *Replicator) LostBlobs() []storage.CID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.lost)
}

// FindLost asks the cluster which of up to storage.CopyStatusMax contents cannot be restored now, even by
// salvage. It does not depend on a repair pass. The result has an entry for each such content that is still referenced: the
// sorted nodes that could have a part of it but did not answer. Content is known to be lost only if there are none.
func (r *Replicator) FindLost(ctx context.Context, cids []storage.CID) (map[storage.CID][]storage.NodeID, error) {
	return r.findLost(ctx, cids, r.isReferenced)
}

// FindUnreadable is like [Replicator.FindLost] for contents that need not be referenced.
func (r *Replicator) FindUnreadable(ctx context.Context, cids []storage.CID) (map[storage.CID][]storage.NodeID, error) {
	return r.findLost(ctx, cids, func(storage.CID) bool { return true })
}

// IsLost reports whether all nodes have answered that they cannot restore a content, which need not be referenced.
func (r *Replicator) IsLost(ctx context.Context, cid storage.CID) (bool, error) {
	lost, err := r.FindUnreadable(ctx, []storage.CID{cid})
	silent, unreadable := lost[cid]
	return unreadable && len(silent) == 0, err
}

func (r *Replicator) findLost(ctx context.Context, cids []storage.CID, wanted func(storage.CID) bool) (map[storage.CID][]storage.NodeID, error) {
	window, err := r.findWithoutLocalCopy(ctx, cids)
	if err != nil {
		return nil, err
	}
	if err := r.locateRemains(ctx, window); err != nil {
		return nil, err
	}
	neverCoded := slices.DeleteFunc(slices.Clone(window), func(l *missingCopy) bool { return l.remains != nil })
	if err := r.locateAnyReplica(ctx, neverCoded); err != nil {
		return nil, err
	}
	if err := r.locateSalvage(ctx, window, false); err != nil {
		return nil, err
	}
	window = slices.DeleteFunc(window, func(l *missingCopy) bool { return l.sources() > 0 })
	if len(window) > 0 && r.o.CatchUp != nil { // see pass.isMetadataFresh
		if err := r.o.CatchUp(ctx); err != nil {
			return nil, err
		}
	}
	lost := map[storage.CID][]storage.NodeID{}
	for _, l := range window {
		if wanted(l.cid) {
			lost[l.cid] = l.silentNodes()
		}
	}
	return lost, nil
}

// locateAnyReplica is like locateGoodReplicas, but one good copy is enough. So it asks the most promising owner first.
// That spares the other owners' drives, and usually the wait for a node that is down.
func (r *Replicator) locateAnyReplica(ctx context.Context, window []*missingCopy) error {
	first := map[storage.NodeID][]*missingCopy{}
	for _, l := range window {
		if ids := r.peersToReadFrom(l.cid); len(ids) > 1 {
			first[ids[0]] = append(first[ids[0]], l)
		}
	}
	r.queryCopyStatus(ctx, first, false)
	window = slices.DeleteFunc(window, func(l *missingCopy) bool { return len(l.good) > 0 })
	for _, l := range window {
		l.silent = nil // they are asked again
	}
	return r.locateGoodReplicas(ctx, window)
}

// findWithoutLocalCopy returns each of the blobs once, unless this node has a good copy of it.
func (r *Replicator) findWithoutLocalCopy(ctx context.Context, cids []storage.CID) ([]*missingCopy, error) {
	if err := r.indexDriveFiles(ctx); err != nil {
		return nil, err
	}
	var window []*missingCopy
	for _, cid := range slices.Compact(slices.SortedFunc(slices.Values(cids), storage.CID.Compare)) {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		status, err := r.o.Owner.store.CopyStatus(cid)
		if err != nil {
			return nil, err
		}
		if status != storage.CopyGood {
			window = append(window, &missingCopy{cid: cid})
		}
	}
	return window, nil
}

// Refill is like Put for a lost blob that is already referenced. It sends the body to all owners, but needs only one of
// them in each ring: any copy is better than none, and repair makes the others. If the content is coded,
// repair makes the missing shards from that replica.
func (r *Replicator) Refill(ctx context.Context, cid storage.CID, body io.Reader) error {
	_, err := r.put(ctx, storage.NewHashCheck(cid), body, func(*storage.Ring, storage.CID) int { return 1 })
	return err
}
