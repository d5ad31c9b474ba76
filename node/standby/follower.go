package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Content counts as lost once a running primary has failed to send it so often, and for so long. Until then the standby
// waits for it, because a node may be restarting.
const (
	lostAfter      = time.Minute
	lostAfterTries = 3
)

// follower applies the primary's entries. Only one goroutine calls its methods.
type follower struct {
	*site

	source Source
	view   *view
	upkeep *upkeep // of the current state

	// next is the state that is being prepared after a gap, or while the primary has erased content that the entries
	// refer to. A restart discards it, but keeps its blobs.
	next   *state
	copied storage.CID // in phaseCopying, how far the content of its snapshot is stored

	backlog backlog

	unreadableSince time.Time
	unreadableTries int
}

// errOtherCluster is wrapped by the error for a URL of the wrong cluster.
var errOtherCluster = errors.New("the URL leads to another cluster")

// target returns the state to which the next entries belong, or nil if a snapshot is needed.
func (f *follower) target() *state {
	if f.next != nil || f.record().Resync {
		return f.next
	}
	return f.current
}

// step is one round. It reports whether the current state has all writes from before the call.
func (f *follower) step(ctx context.Context) (caughtUp bool, err error) {
	switch f.phase.get() {
	case phaseCopying:
		return false, f.copyContent(ctx)
	case phaseStopped:
		_, err := f.readFeed(ctx, feed.Position{}) // only to find out whether to report
		f.view.setReporting(err == nil, f.current.position().Index)
		return false, f.phase.blockedBy()
	case phaseEmpty, phaseResync: // the batch says where a snapshot begins
	case phaseHalted: // the batch may show a reason to stop
	case phaseFollowing, phaseUnverified, phaseKeeping, phaseSparing, phaseReplaying:
	}
	return f.followBatch(ctx)
}

// followBatch reads the primary's next batch, and acts on it.
func (f *follower) followBatch(ctx context.Context) (caughtUp bool, err error) {
	began := time.Now()
	st := f.target()
	b, err := f.readFeed(ctx, st.position())
	if errors.Is(err, errOtherCluster) && f.hasFoundSuccessor(b) {
		return false, f.turnToSuccessor()
	}
	if err != nil {
		f.unreadableTries = 0
		f.view.setReporting(false, 0) // a report would overwrite the evidence of a rollback
		return false, err
	}

	entries, why := f.checkHistory(st, b)
	switch {
	case why != "":
		return false, f.stop(why)
	case f.phase.get() == phaseHalted:
		f.view.setReporting(true, st.position().Index)
		return false, f.phase.blockedBy()
	case b.Break != "":
		return false, f.loadSnapshot(ctx, b)
	}

	f.view.setReporting(true, st.Index)
	if err := f.storeAndApply(ctx, b, entries); err != nil {
		return false, err
	}

	caughtUp = b.StateHash != nil && f.target() == f.current
	if caughtUp {
		f.view.setCaughtUp(began, b.Now)
	}
	return caughtUp, nil
}

func (f *follower) readFeed(ctx context.Context, after feed.Position) (feed.Batch, error) {
	b, err := f.source.Log(ctx, after)
	if err != nil {
		return b, err
	}
	r := f.record()
	if isFromRetired(r, b) {
		return b, errRetired
	}
	if err := checkCluster(r.State.Cluster, b, r.Resync); err != nil {
		return b, err
	}
	f.view.setCluster(b.Cluster)
	return b, nil
}

// checkCluster returns an error unless a batch is from the cluster with this id, or from a successor if that is allowed.
func checkCluster(id string, b feed.Batch, orSuccessor bool) error {
	switch isSuccessor := slices.Contains(b.Former, id); {
	case id == "", id == b.Cluster, isSuccessor && orSuccessor:
		return nil
	case isSuccessor:
		return fmt.Errorf(`%w, %s, which was promoted or restored from %s: to follow it, run "ringbin standby follow" once with --resync, which keeps this state too`,
			errOtherCluster, b.Cluster, id)
	}
	return fmt.Errorf("%w, %s, but this directory has the data of %s. %s. Otherwise, correct --url", errOtherCluster, b.Cluster, id, onlyCopyAdvice)
}

// checkHistory returns the entries that continue a state, or why the primary may have less than the standby.
func (f *follower) checkHistory(st *state, b feed.Batch) (entries []feed.Entry, why string) {
	const rewound = "the primary's history was rewound"
	if st == nil {
		return nil, ""
	}
	reported, known := b.Reported[string(f.dir.Identity().Node)]
	switch epoch, _ := st.fsm.Epoch(); { // after an error the database halts
	case epoch.Number != b.Epoch:
		return nil, "the primary was recovered from one node"
	case b.Break == feed.Fork, b.Break == feed.Gap && known && reported < f.record().Reported:
		return nil, rewound
	case b.Break == feed.Gap && !known && f.record().Reported != 0:
		return nil, "the primary has neither the next entries nor a record of this standby"
	case b.Break != "":
		return nil, ""
	}
	if entries, continues := st.newEntries(b); continues {
		return entries, ""
	}
	return nil, rewound
}

// stop keeps the current state as it is until the operator decides. If there is none to protect, the copy starts again.
func (f *follower) stop(why string) error {
	cause := f.phase.blockedBy()
	if hasPrimaryState(f.record()) {
		cause = f.recordStop(why)
	}

	if err := f.discardNext(); err != nil {
		return err
	}
	if cause != nil {
		return cause
	}
	return errors.New(why)
}

// discardNext removes the next state, if there is one. It leads to a phase that erases nothing.
func (f *follower) discardNext() error {
	closeErr := f.next.close()
	f.next = nil
	f.phase.enter(phaseWithoutNext(f.record()))

	tidyErr := f.tidy()
	return cmp.Or(closeErr, tidyErr)
}

func (f *follower) loadSnapshot(ctx context.Context, b feed.Batch) (err error) {
	if err := f.discardNext(); err != nil {
		return err
	}
	f.Logger.Info("loading a snapshot of the primary", "cluster", b.Cluster, "index", b.Head.Index)
	f.upkeep.spare(nil)
	f.view.setReporting(true, b.Head.Index)
	err = f.report(ctx) // from here on, the nodes keep their logs
	replacesState := hasPrimaryState(f.record())
	if storage.KindOf(err) == storage.KindConflict && replacesState {
		return err // a primary that records no reports cannot show that it was not rewound behind the gap
	}
	if f.next, err = f.obtainSnapshot(ctx, b); err != nil {
		return errors.Join(err, f.tidy())
	}
	f.copied = storage.CID{}
	f.phase.enter(phaseCopying)
	return nil
}

// obtainSnapshot downloads a state, unless the conversion of a member has just done that.
func (f *follower) obtainSnapshot(ctx context.Context, b feed.Batch) (*state, error) {
	known := f.downloaded
	f.downloaded = datadir.StandbyState{}
	if known.Exists() && known.Cluster == b.Cluster {
		f.view.setReporting(true, known.Index)
		return f.openState(known)
	}
	return f.downloadState(ctx, f.source, b, newFolder())
}

// copyContent stores the blobs of the snapshot. It omits erased ones, which the following entries delete.
func (f *follower) copyContent(ctx context.Context) error {
	how, logged := existing, time.Now()
	if f.record().Resync { // nothing has scrubbed them for a while
		how = hashed
	}
	err := f.store.IndexDriveFiles(ctx, f.next.mark())
	if err == nil {
		err = f.next.forEachPage(ctx, &f.copied, func(cids []storage.CID) error {
			short, err := f.fetchFor(ctx, f.next, f.selectAbsent(ctx, cids, how))
			if err == nil && short.unreadable != nil {
				f.next.Incomplete = true
			}
			if time.Since(logged) >= time.Minute {
				logged = time.Now()
				f.Logger.Info("copying content", "stored_blobs", f.store.Stats().Blobs, "of_about", f.next.fsm.RecordCounts().Blobs)
			}
			return err
		})
	}
	if err == nil {
		f.phase.enter(phaseReplaying)
	}
	return err
}

// fetchFor is fetch, but fails for unreadable content until that counts as lost.
func (f *follower) fetchFor(ctx context.Context, st *state, cids []storage.CID) (shortfall, error) {
	short, err := f.fetch(ctx, f.source, cids, st.mark())
	if err == nil && short.unreadable != nil {
		_, err = f.readFeed(ctx, feed.Position{}) // a primary without a quorum has lost nothing
	}
	if err != nil || short.unreadable == nil {
		f.unreadableTries = 0
		return short, err
	}
	if f.unreadableTries++; f.unreadableTries == 1 {
		f.unreadableSince = time.Now()
	}
	if f.unreadableTries < lostAfterTries || time.Since(f.unreadableSince) < lostAfter {
		return short, fmt.Errorf(`the primary cannot send %d blobs: run "ringbin doctor" there`, len(short.unreadable))
	}
	f.Logger.Error("the primary has lost content, so the standby continues without it", "blobs", len(short.unreadable), "first", short.unreadable[0])
	return short, nil
}

// storeAndApply stores the content of a batch's new entries, and then applies them.
func (f *follower) storeAndApply(ctx context.Context, b feed.Batch, entries []feed.Entry) (err error) {
	if err := f.store.CheckFreeSpace(); err != nil {
		return err
	}
	blobs, burnable := map[storage.CID]bool{}, map[storage.CID]bool{}
	for _, e := range entries {
		addAll(blobs, e.Blobs)
		addAll(burnable, e.Burnable)
	}
	f.upkeep.spare(blobs)
	if f.phase.get() == phaseSparing {
		f.phase.enter(storedPhase(f.record()))
	}
	short, err := f.fetchFor(ctx, f.target(), f.selectAbsent(ctx, slices.SortedFunc(maps.Keys(blobs), storage.CID.Compare), existing))
	if err != nil {
		return err
	}
	// Only a batch that was read after an erasure is certain to include the deletion. Notes are burned too often to wait for one.
	burned := slices.DeleteFunc(slices.Clone(short.erased), func(cid storage.CID) bool { return !burnable[cid] })
	complete := len(burned) == len(short.erased)
	if f.next == nil && !complete {
		f.phase.enter(phaseSparing)
		f.upkeep.spare(nil)
		if f.next, err = f.copyState(f.current); err != nil {
			return errors.Join(err, f.tidy())
		}
		f.next.Incomplete = f.record().State.Incomplete
		f.phase.enter(phaseReplaying)
	}
	st := f.target()
	st.Burned = append(st.selectLive(st.Burned), burned...)
	if f.next == nil {
		return f.upkeep.whileChanging(func() error { return f.advanceCurrent(b, entries, short) })
	}
	st.Incomplete = st.Incomplete || short.unreadable != nil
	if err := f.advance(st, b, entries); err != nil || !complete || b.StateHash == nil {
		return err
	}
	return f.switchToNext(ctx)
}

func addAll(set map[storage.CID]bool, cids []storage.CID) {
	for _, cid := range cids {
		set[cid] = true
	}
}

func (f *follower) advanceCurrent(b feed.Batch, entries []feed.Entry, short shortfall) error {
	save := func() error {
		return f.save(func(r *datadir.Standby) {
			f.current.Incomplete = r.State.Incomplete || short.unreadable != nil
			r.State = f.current.StandbyState
		})
	}
	unverified := b.StateHash == nil || len(entries) > entriesPerCommit
	f.current.Unverified = f.current.Unverified || unverified
	if short.erased != nil || short.unreadable != nil || unverified { // first, because a crash may keep any of the entries
		if err := save(); err != nil {
			return err
		}
	}
	defer f.wanted.add(short.unreadable...)
	if err := f.advance(f.current, b, entries); err != nil || len(b.Entries) == 0 {
		return err
	}
	return save()
}

// advance applies the new entries of a batch to a state, and moves its position to the end of the batch.
func (f *follower) advance(st *state, b feed.Batch, entries []feed.Entry) error {
	if err := st.apply(entries, b.StateHash); errors.Is(err, meta.ErrOtherHash) {
		return f.stop("the primary's entries lead to another state hash here")
	} else if err != nil {
		err = fmt.Errorf("stopped, because an entry cannot be applied (%w). Install the primary's version, and restart the standby", err)
		f.phase.enterBecause(phaseHalted, err)
		return err
	}
	st.Level = st.fsm.Level()
	if n := len(b.Entries); n > 0 {
		st.setPosition(b.Entries[n-1].Position())
		st.Reaches = b.Entries[n-1].Date
	}
	if b.StateHash != nil {
		st.Reaches, st.Secrets, st.Unverified = b.Now, b.Secrets, false
	}
	st.noteHandover()
	return nil
}

// switchToNext makes the prepared state the current one.
func (f *follower) switchToNext(ctx context.Context) error {
	if err := f.next.fsm.Flush(); err != nil {
		return err
	}
	old, was := f.current, f.record()
	keep := was.Resync && !f.supersedes(old)
	released := f.drivesReleasedBy(was.State)
	f.upkeep.stop()
	err := f.save(func(r *datadir.Standby) {
		if keep {
			r.Former = r.State
		} else if r.Resync {
			r.Released = released
		}
		if !f.next.Incomplete {
			sawCorrupt := f.sawCorrupt.Swap(false)
			f.next.Incomplete = !r.Resync && (sawCorrupt || r.State.Incomplete)
		}
		r.State, r.Resync = f.next.StandbyState, false
	})
	if err != nil { // the file may name either state
		f.fail(err)
		return err
	}
	f.current, f.next = f.next, nil
	f.phase.enter(phaseSparing)
	f.Logger.Info("the standby has caught up", "cluster", f.current.Cluster, "index", f.current.Index)
	err = errors.Join(old.close(), f.dir.WriteFile(f.FS.PathJoin(datadir.States, filledFile), nil), f.tidy())
	f.upkeep.start(ctx)
	_ = f.report(ctx) // the next regular one is soon
	return err
}
