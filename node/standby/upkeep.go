package standby

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/node/internal/periodic"
	"ringbin/storage"
	"ringbin/storage/replica"
)

const auditEvery = 24 * time.Hour

// upkeep erases, scrubs, repairs and audits for the current state, as a node does for its own.
type upkeep struct {
	*site

	o        *FollowOptions // nil: nothing runs
	replicas *replica.Replicator
	missing  atomic.Int64 // blobs that the last repair has not restored
	cancel   context.CancelFunc
	wg       sync.WaitGroup

	turn     chan struct{}        // has an element while the state is changed or judged; protects incoming
	incoming map[storage.CID]bool // the next entries refer to them
}

func newUpkeep(s *site, o *FollowOptions) *upkeep {
	u := &upkeep{site: s, o: o, cancel: func() {}, turn: make(chan struct{}, 1)}
	options := replica.Options{Owner: replica.NewOwner("", s.store, nil), Standings: u.standings, Logger: s.Logger}
	if o != nil {
		options.CollectEvery = o.CollectEvery
		options.ScrubEvery = o.ScrubEvery
	}

	u.replicas = replica.New(options)
	s.condemned = u.replicas.OnCondemn
	return u
}

// start begins the work, unless the state is about to be replaced. The current state must stay the same until stop returns.
func (u *upkeep) start(ctx context.Context) {
	if u.o == nil || !hasPrimaryState(u.record()) {
		return
	}

	ctx, u.cancel = context.WithCancel(ctx)
	u.wanted.addAll()
	repairs := &repair{upkeep: u}

	u.wg.Go(func() { u.replicas.RunGarbageCollection(ctx) })
	u.wg.Go(func() { u.replicas.RunScrub(ctx) })
	u.wg.Go(func() { periodic.Repeat(ctx, pollEvery, nil, repairs.runIfDue) })
	u.wg.Go(func() { u.runAudits(ctx) })
}

func (u *upkeep) stop() {
	u.cancel()
	u.wg.Wait()
}

func (u *upkeep) takeTurn() (end func()) {
	u.turn <- struct{}{}
	return func() { <-u.turn }
}

// spare keeps blobs from being erased until the state has changed, and waits for the erasures that were decided
// earlier. The caller may then rely on those of them that exist, or on all blobs if the phase erases nothing.
func (u *upkeep) spare(blobs map[storage.CID]bool) {
	end := u.takeTurn()
	u.incoming = blobs
	end()

	u.replicas.AwaitErasures()
}

// whileChanging calls a function that changes the state and makes it durable. No erasure sees the state in between, nor
// after a failure, because a crash could bring back references to the erased blobs.
func (u *upkeep) whileChanging(change func() error) error {
	defer u.takeTurn()()

	err := change()
	u.incoming = nil
	if err != nil {
		u.phase.enter(phaseSparing)
		return err
	}
	u.phase.enter(storedPhase(u.record()))
	return nil
}

// standings gives the deletion rule its facts. A standby owns every blob of referenced content, whatever its form is
// at the primary.
func (u *upkeep) standings(cids []storage.CID) ([]storage.Standing, error) {
	defer u.takeTurn()()
	mayErase := u.phase.get().mayErase()

	all, err := u.current.fsm.Standings("", cids)
	if err != nil {
		return nil, err
	}

	for i, cid := range cids {
		s := &all[i]
		s.Owned = true
		s.Replaced = false
		incoming := u.incoming[cid]
		s.Waiting = s.Waiting || incoming || !mayErase
	}
	return all, nil
}

func (u *upkeep) runAudits(ctx context.Context) {
	var pace periodic.Pace
	every := cmp.Or(u.o.AuditEvery, auditEvery)
	for {
		if periodic.Sleep(ctx, every) != nil {
			return
		}
		if !pace.IsDue() {
			continue
		}

		began := time.Now()
		_, err := u.current.fsm.Audit(ctx)
		if storage.KindOf(err) == storage.KindCorrupt {
			notice := u.recordStop(whyCorrupt)
			u.Logger.Error("metadata audit failed", "err", err, "standby", notice)
			return
		}
		pace.Rest(began)
	}
}
