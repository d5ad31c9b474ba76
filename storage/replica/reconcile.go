package replica

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/storage"
)

// Limits and times of Reconcile passes, which restore missing copies.
const (
	reconcileEvery = 10 * time.Minute
	retryFirst     = time.Second // pause after a pass that left copies missing
	retryMax       = time.Minute
	lostCheckEvery = 30 * time.Second // see isLostListOutdated
	pageSize       = 1000
	pullsMax       = 4         // copies that are fetched at the same time
	pullTimeout    = time.Hour // without progress

	lostCheckPauseFactor = 5 // the pause after a check of the lost content, as a multiple of its duration

	startMax   = 30 * time.Second // how long the first pass waits for current metadata
	startPause = 100 * time.Millisecond
)

// Status is the state of the copies that this node should hold.
type Status struct {
	Missing int64 // blobs that this node owns and still lacked after the last pass; excludes Lost
	Corrupt int64 // copies here that failed a check
	Checked int64 // owned blobs that the last pass has checked
	// Unsettled counts the blobs that this node still has to check or fetch: newly committed blobs, and
	// blobs that are queued for repair.
	Unsettled int64
	Finished  time.Time // end of the last pass that did not fail; zero before the first
	// ShardsLacking is the most shards of one content that this node lacks, as far as its passes have seen. It leaves
	// out lost content, and the shards on drives that are out of service. It falls only at the end of a pass.
	ShardsLacking int64
	// Lost counts the contents of which this node lacks a blob that cannot be restored: no node has a good replica, or
	// enough shards. LostFirst counts only those for which this node is the first owner of the first missing blob.
	// So the sum of LostFirst over all nodes counts each lost content once.
	Lost, LostFirst int64
	LostSince       time.Time // zero when nothing is lost
	Progress        Progress
}

// Settled reports whether this node has a good copy of every blob that it owns, as far as it has
// checked.
func (s Status) Settled() bool {
	return !s.Finished.IsZero() && s.Missing == 0 && s.Lost == 0 && s.Corrupt == 0 && s.Unsettled == 0
}

// Status returns the result of the last Reconcile pass, with the changes since then.
func (r *Replicator) Status() Status {
	unsettled := r.commits.len() + r.lacking.len() + r.wants.len()
	r.mu.Lock()
	defer r.mu.Unlock()
	st := r.status
	st.Unsettled = int64(unsettled)
	return st
}

// SyncedRingVersion returns the version of the newest ring for which this node had every blob that it owns;
// 0 if there is none yet.
func (r *Replicator) SyncedRingVersion() uint64 { return r.synced.Load() }

// Reconcile compares the blobs that this node owns with its copies, by merging two sorted lists. It
// fetches missing and corrupt copies, and deletes nothing.
func (r *Replicator) Reconcile(ctx context.Context) (Status, error) { return r.reconcile(ctx, true) }

// reconcile is Reconcile. Unless `whole` is set, it covers only the unrestored copies, if it knows them all.
func (r *Replicator) reconcile(ctx context.Context, whole bool) (Status, error) {
	cur, _ := r.o.Placement.Rings()
	r.AwaitErasures() // else an erasure based on older metadata could remove a copy that this pass finds
	known, complete := r.unrestored.take()
	whole = whole || !complete || cur == nil || cur.Version != r.checkedRing.Load()
	pass := &pass{
		r: r, ctx: ctx, cur: cur, slots: make(chan struct{}, pullsMax),
		local: localCopies{store: r.o.Owner.store, timing: &r.listing, byStat: !whole}, keptLongEnough: whole && r.canFinishRebuild(),
	}
	r.updateProgress(func(g *Progress) { *g = Progress{} })
	err := pass.run(whole, known)
	pass.wg.Wait()
	if !whole {
		pass.checked = r.Status().Checked
	}
	st := Status{Missing: pass.missing.Load(), Corrupt: pass.corrupt.Load(), Checked: pass.checked, Finished: time.Now()}
	st.ShardsLacking = pass.shardsLacking.Load()
	r.setLost(pass, err == nil && !pass.unsure, &st)
	if err != nil { // the pass has not checked every blob
		r.unrestored.markIncomplete()
		before := r.Status()
		st.Missing, st.Corrupt = max(st.Missing, before.Missing), max(st.Corrupt, before.Corrupt)
		st.ShardsLacking, st.Finished = max(st.ShardsLacking, before.ShardsLacking), before.Finished
	}
	r.mu.Lock()
	st.Progress = r.status.Progress
	r.status = st
	r.mu.Unlock()
	if err != nil || cur == nil {
		return st, err
	}
	r.checkedRing.Store(cur.Version)
	if st.Missing == 0 {
		r.synced.Store(cur.Version)
	}
	if !whole && !pass.obsolete {
		return st, nil
	}
	return st, errors.Join(pass.finishRebuild(st), r.ForgetUnneededAbsentCopies(ctx))
}

// pass is one run of Reconcile.
type pass struct {
	r   *Replicator
	ctx context.Context // of one pass
	cur *storage.Ring

	local    localCopies
	obsolete bool // a copy that was unrestored is no longer needed

	checked   int64
	lost      int64
	lostFirst int64
	lostCIDs  []storage.CID
	lastLost  storage.CID
	unsure    bool           // the metadata may be stale, so a blob without copies may just be deleted
	window    []*missingCopy // copies that are missing or corrupt here, and not fetched yet

	keptLongEnough bool         // a replaced database exists, and no receipt for its copies is valid any more
	noRoom         atomic.Bool  // a copy did not fit on this node
	safeElsewhere  atomic.Int64 // missing copies that allow the early removal of a replaced database
	unsaved        error        // why a replaced database may have needed blobs that are not counted as missing

	shardsLacking atomic.Int64 // like Status.ShardsLacking, for the shards that the pass has not restored

	missing atomic.Int64
	corrupt atomic.Int64
	slots   chan struct{}
	wg      sync.WaitGroup
}

// run checks all blobs, or else the known ones.
func (p *pass) run(whole bool, known []storage.CID) error {
	r := p.r
	err := r.indexDriveFiles(p.ctx)
	switch {
	case err != nil || p.cur == nil:
		return err
	case !whole:
		for i := 0; err == nil && i < len(known); i++ {
			if r.isNeeded(known[i]) {
				err = p.queueIfMissing(known[i])
			} else {
				p.obsolete = true
			}
		}
	case p.cur.Stores(r.o.Owner.id) || r.IsRebuilding():
		r.listing.reset()
		err = r.scanCatalogue(p.ctx, &r.listing, p.queueIfMissing)
	}
	if err != nil {
		return err
	}
	return p.restoreMissing(true)
}

// owns reports whether this node owns a CID in the ring that was current when the pass began. It
// ignores the next ring of a pending ring change, because the pass reports its result for the
// current ring; see SyncedRingVersion. The rebalancer fetches the blobs of the next ring.
func (p *pass) owns(cid storage.CID) bool { return p.cur.Owns(p.r.o.Owner.id, cid) }

// queueIfMissing queues a blob for restoring if this node should store it but has no good copy. While a corrupt
// database is being replaced, queueIfMissing also queues blobs that this node does not own, if the old database has a
// good copy. That copy may be the last one in the cluster.
func (p *pass) queueIfMissing(cid storage.CID) error {
	if err := p.queueOtherForm(cid); err != nil {
		return err
	}
	owned := p.owns(cid)
	if !owned && !p.r.IsRebuilding() {
		return nil
	}
	info, held, err := p.local.find(cid)
	if err != nil {
		return err
	}
	if owned {
		p.checked++
	}
	if held && !info.Corrupt || !owned && !p.mustSaveUnowned(cid) {
		return nil
	}
	p.window = append(p.window, &missingCopy{cid: cid, corrupt: held})
	return p.restoreMissing(false)
}

// pullFromOwners fetches a blob from its other owners. It tries them in turn, until the local store has
// accepted and verified a copy.
func (r *Replicator) pullFromOwners(ctx context.Context, cid storage.CID) error {
	return r.pullFromAny(ctx, &missingCopy{cid: cid, good: r.nodesToReadFrom(cid)})
}

func (r *Replicator) pullFrom(ctx context.Context, id storage.NodeID, cid storage.CID) error {
	body, err := r.openPeer(ctx, id, cid, 0, cid.Size(), nextByteTimeout)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	if _, err = r.o.Owner.Receive(ctx, cid, r.RateLimited(ctx, body, &r.pulls.bytes)); err == nil {
		r.pulls.blobs.Add(1)
	}
	return err
}
