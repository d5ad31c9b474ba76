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

// ScheduleReconcile schedules a pass that finds and restores missing copies, for example because
// the ring changed or a peer came back. It does not block.
func (r *Replicator) ScheduleReconcile() { notify(r.kick) }

// Run keeps this node's copies complete until ctx ends. It runs Reconcile when the node's metadata is current,
// after ScheduleReconcile, and every ten minutes (see listingTime). In between it checks each new commit. If a pass leaves
// copies missing, or a replaced blob database still exists, Run repeats the pass with exponential backoff.
func (r *Replicator) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { r.commits.run(ctx, r.checkNewlyCommittedBlobs) })
	wg.Go(func() { r.lacking.run(ctx, r.queueMissing) })
	wg.Go(func() { r.runRebalancer(ctx) })
	wg.Go(func() { r.runScrub(ctx) })
	for range wantsWork {
		wg.Go(func() { r.runRepairQueue(ctx) })
	}
	r.awaitFreshMetadata(ctx)
	retry := retryFirst
	for {
		st, err := r.Reconcile(ctx)
		wait := r.listing.delayUntilNextPass(reconcileEvery)
		if err != nil && ctx.Err() == nil {
			r.o.Logger.Warn("reconciling failed", "err", err)
		}
		if err != nil || st.Missing > 0 || r.IsRebuilding() {
			wait = max(retry, r.listing.total())
			retry = min(2*retry, retryMax)
		} else {
			retry = retryFirst
		}
		next := time.Now().Add(wait)
		timer := time.NewTimer(wait)
		lostCheck := time.NewTicker(max(lostCheckEvery, r.listing.total()))
		for pass := false; !pass; {
			select {
			case <-ctx.Done():
				timer.Stop()
				lostCheck.Stop()
				return
			case <-timer.C:
				pass = true
			case <-r.kick:
				pass = true
			case <-lostCheck.C:
				began := time.Now()
				pass = r.isLostListOutdated(ctx)
				lostCheck.Reset(max(lostCheckEvery, r.listing.total(), lostCheckPauseFactor*time.Since(began)))
			case <-r.again:
				if time.Until(next) > retry {
					next = time.Now().Add(retry)
					timer.Reset(retry)
					retry = min(2*retry, retryMax)
				}
			}
		}
		timer.Stop()
		lostCheck.Stop()
	}
}

// awaitFreshMetadata returns once the node's metadata is current, or after startMax. It postpones the first
// Reconcile pass, which looks up nearly every copy and would slow the node's start.
func (r *Replicator) awaitFreshMetadata(ctx context.Context) {
	if r.o.CatchUp == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	for ctx.Err() == nil && r.o.CatchUp(ctx) != nil {
		sleep(ctx, startPause)
	}
}

// Reconcile compares the blobs that this node owns with its copies, by merging two sorted lists. It
// fetches missing and corrupt copies, and deletes nothing.
func (r *Replicator) Reconcile(ctx context.Context) (Status, error) {
	cur, _ := r.o.Placement.Rings()
	r.awaitErasures() // else an erasure based on older metadata could remove a copy that this pass finds
	pass := &pass{r: r, ctx: ctx, cur: cur, slots: make(chan struct{}, pullsMax)}
	pass.keptLongEnough = r.canFinishRebuild()
	r.updateProgress(func(g *Progress) { *g = Progress{} })
	r.listing.reset()
	err := pass.run()
	pass.wg.Wait()
	st := Status{Missing: pass.missing.Load(), Corrupt: pass.corrupt.Load(), Checked: pass.checked, Finished: time.Now()}
	st.ShardsLacking = pass.shardsLacking.Load()
	r.setLost(pass, err == nil && !pass.unsure, &st)
	if err != nil { // the pass has not checked every blob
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
	if st.Missing == 0 {
		r.synced.Store(cur.Version)
	}
	return st, errors.Join(pass.finishRebuild(st), r.ForgetUnneededAbsentCopies(ctx))
}

// pass is one run of Reconcile.
type pass struct {
	r   *Replicator
	ctx context.Context // of one pass
	cur *storage.Ring

	held    []storage.BlobInfo // copies listed by the store, and not compared yet
	lastOf  *storage.CID       // the last CID that was listed
	heldEnd bool

	byStat bool // the store can't list its copies, so each is looked up with Stat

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

	shardsLacking atomic.Int64 // like Status.ShardsLacking, for the shards that the pass has not restored

	missing atomic.Int64
	corrupt atomic.Int64
	slots   chan struct{}
	wg      sync.WaitGroup
}

func (p *pass) run() error {
	if err := p.r.indexDriveFiles(p.ctx); err != nil || p.cur == nil {
		return err
	}
	var after *storage.CID
	for {
		if err := p.ctx.Err(); err != nil {
			return context.Cause(p.ctx)
		}
		page, err := p.r.o.Catalogue(after, pageSize)
		if err != nil {
			return err
		}
		for i := range page {
			if err := p.queueIfMissing(page[i]); err != nil {
				return err
			}
		}
		if len(page) < pageSize {
			return p.restoreMissing(true)
		}
		after = &page[len(page)-1]
	}
}

// owns reports whether this node owns a CID in the ring that was current when the pass began. It
// ignores the next ring of a pending ring change, because the pass reports its result for the
// current ring; see SyncedRingVersion. [Replicator.runRebalancer] fetches the blobs of the next ring.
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
	info, held, err := p.findLocalCopy(cid)
	if err != nil {
		return err
	}
	if owned {
		p.checked++
	}
	if held && !info.Corrupt || !owned && !p.r.isOnlyInOldStore(cid) {
		return nil
	}
	p.window = append(p.window, &missingCopy{cid: cid, corrupt: held})
	return p.restoreMissing(false)
}

// findLocalCopy returns this node's copy of a CID, if there is one. It advances through the store's sorted
// list of copies, so callers must pass CIDs in ascending order.
func (p *pass) findLocalCopy(cid storage.CID) (storage.BlobInfo, bool, error) {
	for {
		for len(p.held) > 0 && p.held[0].CID.Compare(cid) < 0 {
			if storage.BugEnabled(storage.BugDeleteByAbsence) {
				if _, err := p.r.o.Owner.store.Erase(p.held[0].CID, ^uint64(0)); err != nil {
					return storage.BlobInfo{}, false, err
				}
			}
			p.held = p.held[1:]
		}
		if len(p.held) > 0 {
			found := p.held[0].CID == cid
			return p.held[0], found, nil
		}
		if p.byStat {
			return p.r.o.Owner.store.Stat(cid)
		}
		if p.heldEnd {
			return storage.BlobInfo{}, false, nil
		}
		page, err := p.r.listing.listPageTimed(p.r.o.Owner.store, p.lastOf)
		if err != nil && storage.KindOf(err) == storage.KindCorrupt {
			p.byStat = true
			continue
		}
		if err != nil {
			return storage.BlobInfo{}, false, err
		}
		p.held, p.heldEnd = page, len(page) < pageSize
		if len(page) > 0 {
			last := page[len(page)-1].CID
			p.lastOf = &last
		}
	}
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
