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

// failureStreak counts the consecutive attempts in which the primary could not read some content.
type failureStreak struct {
	tries int
	since time.Time
}

func (s *failureStreak) record(now time.Time) {
	if s.tries == 0 {
		s.since = now
	}
	s.tries++
}

func (s *failureStreak) reset() { s.tries = 0 }

func (s *failureStreak) countsAsLost(now time.Time) bool {
	return s.tries >= lostAfterTries && now.Sub(s.since) >= lostAfter
}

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

	backlog    backlog
	unreadable failureStreak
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
	if st := f.target(); st != nil {
		st.configure(f.store)
	}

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
		f.unreadable.reset()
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
	isSuccessor := slices.Contains(b.Former, id)
	switch {
	case id == "", id == b.Cluster:
		return nil
	case isSuccessor && orSuccessor:
		return nil
	case isSuccessor:
		return fmt.Errorf(`%w, %s, which was promoted or restored from %s: `+
			`to follow it, run "ringbin standby follow" once with --resync, which keeps this state too`,
			errOtherCluster, b.Cluster, id)
	}
	return fmt.Errorf("%w, %s, but this directory has the data of %s. %s. Otherwise, correct --url",
		errOtherCluster, b.Cluster, id, onlyCopyAdvice)
}

// The reasons for a stop.
const (
	whyRecovered = "the primary was recovered from one node"
	whyRewound   = "the primary's history was rewound"
	whyForgotten = "the primary has neither the next entries nor a record of this standby"
	whyOtherHash = "the primary's entries lead to another state hash here"
	whyCorrupt   = "its metadata has failed the audit"
)

// checkHistory returns the entries that continue a state, or why the primary may have less than the standby.
func (f *follower) checkHistory(st *state, b feed.Batch) (entries []feed.Entry, why string) {
	if st == nil {
		return nil, ""
	}

	epoch, _ := st.fsm.Epoch() // after an error the database halts
	if epoch.Number != b.Epoch {
		return nil, whyRecovered
	}
	if b.Break != "" {
		return nil, checkBreak(f.dir.Identity(), b)
	}

	entries, continues := st.newEntries(b)
	if !continues {
		return nil, whyRewound
	}
	return entries, ""
}

// checkBreak returns why a snapshot must not replace the standby's state after a break in the feed, or "".
func checkBreak(id datadir.Identity, b feed.Batch) (why string) {
	reported, known := b.Reported[string(id.Node)]
	switch {
	case b.Break == feed.Fork:
		return whyRewound
	case b.Break != feed.Gap:
		return ""
	case known && reported < id.Standby.Reported:
		return whyRewound
	case !known && id.Standby.Reported != 0:
		return whyForgotten
	}
	return ""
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

// loadSnapshot begins a next state with a snapshot of the primary.
func (f *follower) loadSnapshot(ctx context.Context, b feed.Batch) error {
	if err := f.discardNext(); err != nil {
		return err
	}
	f.Logger.Info("loading a snapshot of the primary", "cluster", b.Cluster, "index", b.Head.Index)
	f.upkeep.spare(nil)

	f.view.setReporting(true, b.Head.Index)
	err := f.report(ctx) // from here on, the nodes keep their logs
	isRefused := storage.KindOf(err) == storage.KindConflict
	if isRefused && hasPrimaryState(f.record()) {
		return err // a primary that records no reports cannot show that it was not rewound behind the gap
	}

	f.next, err = f.obtainSnapshot(ctx, b)
	if err != nil {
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
	how := existing
	if f.record().Resync { // nothing has scrubbed them for a while
		how = hashed
	}

	logged := time.Now()
	if err := f.store.IndexDriveFiles(ctx, f.next.mark()); err != nil {
		return err
	}

	err := f.next.forEachPage(ctx, &f.copied, func(cids []storage.CID) error {
		absent := f.selectAbsent(ctx, cids, how)
		short, err := f.fetchFor(ctx, f.next, absent)
		if err == nil && short.unreadable != nil {
			f.next.Incomplete = true
		}

		if time.Since(logged) >= time.Minute {
			logged = time.Now()
			f.Logger.Info("copying content",
				"stored_blobs", f.store.Stats().Blobs, "of_about", f.next.fsm.RecordCounts().Blobs)
		}
		return err
	})
	if err != nil {
		return err
	}

	f.phase.enter(phaseReplaying)
	return nil
}

// fetchFor is fetch, but fails for unreadable content until that counts as lost.
func (f *follower) fetchFor(ctx context.Context, st *state, cids []storage.CID) (shortfall, error) {
	short, err := f.fetch(ctx, f.source, cids, st.mark())
	if err != nil || short.unreadable == nil {
		f.unreadable.reset()
		return short, err
	}

	if _, err := f.readFeed(ctx, feed.Position{}); err != nil { // a primary without a quorum has lost nothing
		f.unreadable.reset()
		return short, err
	}

	now := time.Now()
	f.unreadable.record(now)
	if !f.unreadable.countsAsLost(now) {
		return short, fmt.Errorf(`the primary cannot send %d blobs: run "ringbin doctor" there`, len(short.unreadable))
	}

	f.Logger.Error("the primary has lost content, so the standby continues without it",
		"blobs", len(short.unreadable), "first", short.unreadable[0])
	return short, nil
}

// storeAndApply stores the content of a batch's new entries, and then applies them.
func (f *follower) storeAndApply(ctx context.Context, b feed.Batch, entries []feed.Entry) error {
	short, err := f.storeContent(ctx, entries)
	if err != nil {
		return err
	}

	// Only a batch that was read after an erasure is certain to include the deletion.
	// Notes are burned too often to wait for one.
	burned := selectBurnable(short.erased, entries)
	complete := len(burned) == len(short.erased)
	if !complete && f.target() == f.current {
		if err := f.branchOff(); err != nil {
			return err
		}
	}

	st := f.target()
	st.Burned = append(st.selectLive(st.Burned), burned...)
	if st == f.current {
		return f.upkeep.whileChanging(func() error { return f.advanceCurrent(b, entries, short) })
	}

	if short.unreadable != nil {
		st.Incomplete = true
	}
	if err := f.advance(st, b, entries); err != nil {
		return err
	}

	mayReplaceCurrent := complete && b.StateHash != nil
	if !mayReplaceCurrent {
		return nil
	}
	return f.switchToNext(ctx)
}

// storeContent stores the blobs that entries refer to, and spares them until the state has changed.
func (f *follower) storeContent(ctx context.Context, entries []feed.Entry) (shortfall, error) {
	if err := f.store.CheckFreeSpace(); err != nil {
		return shortfall{}, err
	}

	blobs := blobsOf(entries)
	f.upkeep.spare(blobs)
	if f.phase.get() == phaseSparing { // the current state continues, and needs no others
		f.phase.enter(storedPhase(f.record()))
	}

	sorted := slices.SortedFunc(maps.Keys(blobs), storage.CID.Compare)
	absent := f.selectAbsent(ctx, sorted, existing)
	return f.fetchFor(ctx, f.target(), absent)
}

// branchOff begins a next state with a copy of the current one, which thus keeps all its content.
func (f *follower) branchOff() error {
	f.phase.enter(phaseSparing)
	f.upkeep.spare(nil)

	next, err := f.copyState(f.current)
	if err != nil {
		return errors.Join(err, f.tidy())
	}
	next.Incomplete = f.record().State.Incomplete

	f.next = next
	f.phase.enter(phaseReplaying)
	return nil
}

func blobsOf(entries []feed.Entry) map[storage.CID]bool {
	blobs := map[storage.CID]bool{}
	for _, e := range entries {
		addAll(blobs, e.Blobs)
	}
	return blobs
}

// selectBurnable returns those of the blobs that the entries name as content of burn-after-read notes.
func selectBurnable(cids []storage.CID, entries []feed.Entry) []storage.CID {
	burnable := map[storage.CID]bool{}
	for _, e := range entries {
		addAll(burnable, e.Burnable)
	}
	return slices.DeleteFunc(slices.Clone(cids), func(cid storage.CID) bool { return !burnable[cid] })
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

	unverified := commitsUnverified(b, len(entries))
	if unverified {
		f.current.Unverified = true
	}
	lacksContent := short.erased != nil || short.unreadable != nil
	if lacksContent || unverified { // first, because a crash may keep any of the entries
		if err := save(); err != nil {
			return err
		}
	}

	defer f.wanted.add(short.unreadable...)
	if err := f.advance(f.current, b, entries); err != nil {
		return err
	}
	if len(b.Entries) == 0 {
		return nil
	}
	return save()
}

// commitsUnverified reports whether some of a batch's new entries are committed before a state hash has confirmed them.
func commitsUnverified(b feed.Batch, newEntries int) bool {
	return b.StateHash == nil || newEntries > entriesPerCommit
}

// advance applies the new entries of a batch to a state, and moves its position to the end of the batch.
func (f *follower) advance(st *state, b feed.Batch, entries []feed.Entry) error {
	err := st.apply(entries, b.StateHash)
	if errors.Is(err, meta.ErrOtherHash) {
		return f.stop(whyOtherHash)
	}
	if err != nil {
		cause := fmt.Errorf("stopped, because an entry cannot be applied (%w). "+
			"Install the primary's version, and restart the standby", err)
		f.phase.enterBecause(phaseHalted, cause)
		return cause
	}

	st.Level = st.fsm.Level()
	if len(b.Entries) > 0 {
		last := b.Entries[len(b.Entries)-1]
		st.setPosition(last.Position())
		st.Reaches = last.Date
	}
	if b.StateHash != nil {
		st.Reaches = b.Now
		st.Secrets = b.Secrets
		st.Unverified = false
	}
	st.noteHandover()
	return nil
}

// switchToNext makes the prepared state the current one.
func (f *follower) switchToNext(ctx context.Context) error {
	if err := f.next.fsm.Flush(); err != nil {
		return err
	}

	old := f.current
	superseded := f.record().Resync && f.supersedes(old)
	released := f.drivesReleasedBy(f.record().State)
	f.upkeep.stop()

	err := f.save(func(r *datadir.Standby) {
		if !f.next.Incomplete {
			sawCorrupt := f.sawCorrupt.Swap(false)
			f.next.Incomplete = inheritsIncomplete(*r, sawCorrupt)
		}
		replaceState(r, f.next.StandbyState, superseded, released)
	})
	if err != nil { // the file may name either state
		f.fail(err)
		return err
	}

	f.current = f.next
	f.next = nil
	f.phase.enter(phaseSparing)
	f.Logger.Info("the standby has caught up", "cluster", f.current.Cluster, "index", f.current.Index)

	closeErr := old.close()
	markErr := f.dir.WriteFile(f.FS.PathJoin(datadir.States, filledFile), nil)
	tidyErr := f.tidy()

	f.upkeep.start(ctx)
	_ = f.report(ctx) // the next regular one is soon
	return errors.Join(closeErr, markErr, tidyErr)
}

// inheritsIncomplete reports whether the next state may lack blobs that it shares with the current one.
// A resync has hashed them all.
func inheritsIncomplete(r datadir.Standby, sawCorrupt bool) bool {
	return !r.Resync && (sawCorrupt || r.State.Incomplete)
}

// replaceState changes the record for a switch to the next state. A resync keeps the old one unless it is superseded.
func replaceState(r *datadir.Standby, next datadir.StandbyState, superseded bool, released map[string]string) {
	switch {
	case !r.Resync: // the next state continues the same history
	case superseded:
		r.Released = released
	default:
		r.Former = r.State
	}

	r.State = next
	r.Resync = false
}
