package replica

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/errcode"
	"ringbin/storage/progress"
)

// Limits of a survey, which asks peers for the copies that this node lacks.
const (
	windowMax     = storage.CopyStatusMax // missing copies in one request to each peer
	surveyPeers   = 8                     // peers that are asked at the same time
	lostListMax   = 1000                  // most CIDs that Replicator.LostBlobs returns; Status counts all
	strayPeersMax = 64                    // non-owners that are asked for lost blobs
)

// missingCopy is a copy that this node should have, but that is missing or corrupt here.
type missingCopy struct {
	cid        storage.CID
	corrupt    bool             // a corrupt copy is here
	good       []storage.NodeID // nodes that report a good copy, in the order in which to ask them
	unanswered int              // owners that did not answer
	silent     []storage.NodeID // all nodes that did not answer, including those that are not owners
	remains    *remains         // nil if a node has a good copy, or the content was never coded
	salvage    *inventory       // nil unless it is the only way to restore the blob

	siblingsLacking int64 // for a shard: how many of its content's shards this node lacks, itself included
}

// isLost reports whether every owner has replied that it has no good copy, and that the blob cannot be reconstructed
// either. If an owner did not reply, the copy is missing, but not known to be lost.
func (l *missingCopy) isLost() bool {
	return len(l.good) == 0 && l.unanswered == 0 && l.salvage == nil && (l.remains == nil || l.remains.isLost())
}

// sources returns how many more failures it takes to lose the blob; 0 if it cannot be restored now.
func (l *missingCopy) sources() int {
	if l.salvage != nil {
		return 1
	}
	if l.remains == nil {
		return len(l.good)
	}
	return max(l.remains.spareShards()+1, len(l.remains.whole.good))
}

// isLostButForSalvage reports whether the blob is lost, or only salvage can restore it.
func (l *missingCopy) isLostButForSalvage() bool { return l.salvage != nil || l.isLost() }

// silentNodes returns the sorted nodes that could have a part of the blob's content, but did not answer.
func (l *missingCopy) silentNodes() []storage.NodeID {
	if l.remains == nil {
		return sortedSet(l.silent)
	}
	return sortedSet(append(l.remains.silentNodes(), l.silent...))
}

// recordSilence records that a node did not answer. A removed node does not count as an owner: it never answers again,
// and waiting for it would block the ring change that replaces it.
func (l *missingCopy) recordSilence(id storage.NodeID, owner bool) {
	l.silent = append(l.silent, id)
	if owner {
		l.unanswered++
	}
}

// locateGoodReplicas finds out which nodes have good copies of the blobs in the batch `window`. It asks their
// other owners, in the current and the next ring. For blobs that none of them has, it asks the
// remaining ring members, because a former owner may still have its copy.
func (r *Replicator) locateGoodReplicas(ctx context.Context, window []*missingCopy) error {
	cur, next := r.o.Placement.Rings()
	owners := map[storage.NodeID][]*missingCopy{}
	for _, l := range window {
		for _, id := range r.nodesToReadFrom(l.cid) {
			if id != r.o.Owner.id {
				owners[id] = append(owners[id], l)
			}
		}
	}
	r.queryCopyStatus(ctx, owners, true)
	for _, l := range window {
		isThere, err := r.isOnlyInOldStore(l.cid)
		switch {
		case err != nil:
			l.recordSilence(r.o.Owner.id, true)
		case isThere:
			l.good = append(l.good, r.o.Owner.id)
		}
	}
	strays := map[storage.NodeID][]*missingCopy{}
	for _, l := range window {
		if !l.isLost() {
			continue
		}
		for _, id := range ringMembers(cur, next) {
			if id != r.o.Owner.id && !owns(cur, next, id, l.cid) && (strays[id] != nil || len(strays) < strayPeersMax) {
				strays[id] = append(strays[id], l)
			}
		}
	}
	r.queryCopyStatus(ctx, strays, false)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

// queryCopyStatus queries each node in the map `of`, with one request, for the state of its copies of the listed blobs.
// It records the replies in the missingCopy values. The argument `owners` is true if these nodes own the blobs.
func (r *Replicator) queryCopyStatus(ctx context.Context, of map[storage.NodeID][]*missingCopy, owners bool) {
	var mu sync.Mutex // protects the missingCopy values in the map
	var g errgroup.Group
	g.SetLimit(surveyPeers)
	for _, id := range r.o.Placement.SortAliveFirst(slices.Sorted(maps.Keys(of))) {
		g.Go(func() error {
			copies := of[id]
			cids := make([]storage.CID, len(copies))
			for i, l := range copies {
				cids[i] = l.cid
			}
			holdings, err := r.statBlobsOn(ctx, id, cids)
			if err != nil {
				r.o.Logger.Debug("node did not report its replicas", "node", string(id), "blobs", len(cids), "err", err)
			}
			mu.Lock()
			defer mu.Unlock()
			for i, l := range copies {
				switch {
				case err != nil:
					l.recordSilence(id, owners && !r.o.Placement.WasRemoved(id))
				case holdings[i] == storage.CopyGood:
					l.good = append(l.good, id)
				}
			}
			return nil
		})
	}
	_ = g.Wait() // never fails: owners that do not answer are counted
	for _, copies := range of {
		for _, l := range copies {
			slices.Sort(l.good)
			l.good = r.o.Placement.SortAliveFirst(l.good)
		}
	}
}

// statBlobsOn asks a node, which may be this one, for the state of its copies.
func (r *Replicator) statBlobsOn(ctx context.Context, id storage.NodeID, cids []storage.CID) (statuses []storage.CopyStatus, err error) {
	if id != r.o.Owner.id {
		if statuses, err = r.o.Peers.StatBlobs(ctx, id, cids); err == nil && len(statuses) != len(cids) {
			err = errors.New("the reply has the wrong number of blobs")
		}
		return statuses, err
	}
	statuses = make([]storage.CopyStatus, len(cids))
	for i := 0; err == nil && i < len(cids); i++ {
		statuses[i], err = r.o.Owner.store.CopyStatus(cids[i])
	}
	return statuses, err
}

func ringMembers(rings ...*storage.Ring) []storage.NodeID {
	var ids []storage.NodeID
	for _, ring := range rings {
		if ring == nil {
			continue
		}
		for _, n := range ring.Nodes {
			if !slices.Contains(ids, n.ID) {
				ids = append(ids, n.ID)
			}
		}
	}
	return ids
}

func owns(cur, next *storage.Ring, id storage.NodeID, cid storage.CID) bool {
	return cur != nil && cur.Owns(id, cid) || next != nil && next.Owns(id, cid)
}

// restoreMissing fetches the missing copies that are collected in p.window, starting with the blobs that have the
// fewest good copies elsewhere. It does nothing until p.window is full, unless `end` is true: the pass has finished.
func (p *pass) restoreMissing(end bool) error {
	window := p.window
	if len(window) < windowMax && !end || len(window) == 0 {
		return nil
	}
	p.window = nil
	p.r.updateProgress(func(g *Progress) { g.ToRestore += int64(len(window)) })
	for _, l := range window {
		if l.corrupt {
			p.corrupt.Add(1)
		}
	}
	window = p.r.pullSmall(p.ctx, window, p.countRestored)
	if err := p.r.locateSources(p.ctx, window); err != nil {
		p.missing.Add(int64(len(window)))
		return err
	}
	p.r.countShardsLacking(window)
	slices.SortStableFunc(window, func(a, b *missingCopy) int { return cmp.Compare(a.sources(), b.sources()) })
	current := p.isMetadataFresh(window)
	for _, l := range window {
		if l.isLostButForSalvage() && current && p.r.o.Owner.store.Rediscover(p.ctx, l.cid, p.r.currentMark()) {
			l.good, l.remains, l.salvage = []storage.NodeID{p.r.o.Owner.id}, nil, nil
		}
		switch {
		case l.isLost():
			p.salvageOrDeclareLost(l, current)
		case l.sources() == 0:
			p.countMissing(l) // an owner did not reply
		default:
			p.slots <- struct{}{}
			p.wg.Go(func() {
				defer func() { <-p.slots }()
				p.restoreCopy(l)
			})
		}
	}
	return nil
}

// salvageOrDeclareLost handles a blob of which no node reports a good copy. This node's old database may have its bytes
// nevertheless, because the report depends on other rows too.
func (p *pass) salvageOrDeclareLost(l *missingCopy, isMetadataFresh bool) {
	err := p.r.o.Owner.store.SalvageBlob(p.ctx, l.cid)
	switch {
	case err == nil:
	case !blob.ProvesNoGoodCopy(err):
		p.recordFailedFetch(l, err)
	case isMetadataFresh:
		p.declareLostIfReferenced(l)
	default:
		p.countMissing(l)
	}
}

// countMissing counts a copy that the pass has not restored.
func (p *pass) countMissing(l *missingCopy) {
	p.missing.Add(1)
	p.r.unrestored.add(l.cid)
	for most := p.shardsLacking.Load(); most < l.siblingsLacking && !p.shardsLacking.CompareAndSwap(most, l.siblingsLacking); {
		most = p.shardsLacking.Load()
	}
}

// isMetadataFresh reports whether this node's metadata is fresh enough to declare blobs lost. To that end it first
// catches up with the peers that reported having no copy. They may have erased a blob because of a deletion
// that this node has not applied yet, and a deleted blob must not count as lost.
func (p *pass) isMetadataFresh(window []*missingCopy) bool {
	if p.r.o.CatchUp == nil || !slices.ContainsFunc(window, (*missingCopy).isLostButForSalvage) {
		return true
	}
	if p.unsure { // an earlier call of CatchUp in this pass has failed
		return false
	}
	if err := p.r.o.CatchUp(p.ctx); err != nil {
		p.r.o.Logger.Debug("cannot determine whether content is lost", "err", err)
		p.unsure = true
	}
	return !p.unsure
}

// declareLostIfReferenced counts a blob that has no good copy on any node as lost, unless no metadata record refers to
// it.
func (p *pass) declareLostIfReferenced(l *missingCopy) {
	switch {
	case p.r.isNeeded(l.cid):
		p.countLost(l)
		p.r.unrestored.add(l.cid)
	case l.corrupt:
		p.corrupt.Add(-1)
	}
}

func (p *pass) restoreCopy(l *missingCopy) {
	if err := p.r.pullFromAny(p.ctx, l); err != nil {
		p.recordFailedFetch(l, err)
		p.r.o.Logger.Debug("replica not restored yet", "blob", l.cid, "err", err)
		return
	}
	p.countRestored(l)
}

func (p *pass) countRestored(l *missingCopy) {
	p.r.updateProgress(func(g *Progress) { g.Restored++; g.RestoredBytes += l.cid.Size() })
	if l.corrupt {
		p.corrupt.Add(-1)
	}
}

// pullFromAny fetches a copy from the nodes that have one, one after the other, until the store has accepted and
// verified it. If there are none, it reconstructs the blob from the remains of its content, or by salvage.
func (r *Replicator) pullFromAny(ctx context.Context, l *missingCopy) error {
	cid := l.cid
	ctx, cancel := progress.WithTimeout(ctx, pullTimeout)
	defer cancel()
	done, err := r.pulls.lock(ctx, cid)
	if err != nil {
		return err
	}
	defer done()
	if err := r.indexDriveFiles(ctx); err != nil {
		return err
	}
	// The copy may have arrived in the meantime, with a put, another pull or a drive.
	if info, held, err := r.o.Owner.store.Stat(cid); err == nil && held && !info.Corrupt {
		return nil
	}
	if r.o.Owner.store.SalvageBlob(ctx, cid) == nil {
		return nil
	}
	if l.salvage != nil || l.remains != nil && l.remains.isReadable() {
		return r.reconstruct(ctx, l)
	}
	var errs []error
	for _, id := range l.good {
		if id == r.o.Owner.id {
			continue
		}
		err := r.pullFrom(ctx, id, cid)
		if err == nil || storage.KindOf(err) == storage.KindFull { // another node's copy would not fit either
			return err
		}
		errs = append(errs, err)
	}
	errs = append(errs, ctx.Err())
	return &storage.Error{Op: "replica.pullFromOwners", Kind: storage.KindUnavailable, Code: errcode.ContentUnavailable, Err: errors.Join(errs...)}
}
