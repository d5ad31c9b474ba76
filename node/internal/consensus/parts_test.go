package consensus

import (
	"sync/atomic"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/propose"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/storage/workers"
	"ringbin/testcluster/wait"
)

// testParts are this package's parts over a real Raft log without peers.
type testParts struct {
	view     *localview.View
	group    *cluster.Raft
	relay    *Relay
	reads    *ReadBarrier
	clock    *Clock
	proposer *propose.Proposer
	state    *state.State

	wallAhead, monotonicAhead atomic.Int64 // nanoseconds by which a test has advanced each clock
}

// newTestParts returns the parts of a node that is not a member yet.
func newTestParts(t *testing.T) *testParts {
	t.Helper()
	v, raft := viewtest.NewWithRaft(t)
	p := &testParts{view: v, group: raft}

	var wg workers.Group
	t.Cleanup(wg.Wait)
	p.relay = NewRelay(v, nil, 1)
	p.reads = NewReadBarrier(v, nil, p.relay, &wg)
	p.clock = NewClock(v, nil, p.reads,
		func() time.Time { return time.Now().Add(time.Duration(p.wallAhead.Load())) },
		func() time.Time { return time.Now().Add(time.Duration(p.monotonicAhead.Load())) })

	p.proposer = propose.New(propose.Options{
		Self: v.SelfID(), FSM: v.FSM, Running: p.clock.MonotonicMillis, Stamp: p.clock.EntryTimestamps, Logger: v.Logger,
		Raft: func() (propose.Log, bool) { return v.Raft() },
	})
	wg.Go(func() { p.proposer.Run(t.Context()) })
	p.state = state.New(state.Options{
		Applied: v.FSM, Log: p.proposer, Now: p.clock.NowForExpiry, Running: p.clock.MonotonicMillis,
		CatchUp: p.reads.CatchUp, Within: p.reads.WaitFreshWithin, Leaderless: p.reads.IsLeaderless,
	})
	return p
}

// elect makes the node the only voter, and waits until it leads.
func (p *testParts) elect(t *testing.T) {
	t.Helper()
	viewtest.Must(t, p.group.Bootstrap([]storage.NodeID{p.view.SelfID()}))
	wait.For(t, time.Minute, "leadership", p.group.IsLeader)
}

// newFoundedParts returns the parts of a leader that has begun its term, at the newest level.
func newFoundedParts(t *testing.T) *testParts {
	t.Helper()
	p := newTestParts(t)
	p.elect(t)
	statetest.MustRun(t, p.state, meta.RaiseLevel{Level: meta.LevelNewest})
	statetest.MustRun(t, p.state, meta.Tick{})
	p.reads.MarkTermStarted(p.group.Term())
	return p
}
