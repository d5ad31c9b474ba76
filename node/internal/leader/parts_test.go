package leader

import (
	"context"
	"testing"
	"time"

	"ringbin/node/internal/membermanager"
	"ringbin/node/internal/partstest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/wait"
)

// partsTimeout limits each wait in the tests of single parts.
const partsTimeout = time.Minute

// testParts adds the leader's loop to the parts of a node.
type testParts struct {
	*partstest.Parts

	loop *Loops
}

// newTestParts returns the parts of a node that is not a member yet.
func newTestParts(t *testing.T) *testParts {
	t.Helper()
	p := partstest.New(t)
	manager := membermanager.New(membermanager.Options{
		View: p.View, Peers: p.Addresses.Peers(), State: p.State, Proposer: p.Proposer, Reads: p.Reads,
		Reporter: p.Reporter, Monitor: p.Monitor,
	})
	loop := New(Options{
		View: p.View, Peers: p.Addresses.Peers(), State: p.State, Reads: p.Reads, Clock: p.Clock,
		Reporter: p.Reporter, Monitor: p.Monitor, Manager: manager,
	})
	return &testParts{p, loop}
}

// newFoundedParts returns the parts of the only member of a cluster that has its first ring.
func newFoundedParts(t *testing.T) *testParts {
	t.Helper()
	p := newTestParts(t)
	p.Elect(t)
	wait.For(t, partsTimeout, "the first ring", func() bool {
		p.Membership.RunTasksOnce(t.Context())
		p.loop.runTasksOnce(t.Context(), p.Raft)
		ring, _ := p.View.FSM.Ring()
		return ring != nil
	})
	return p
}

// TestGateAwaitsTheFirstSettings checks that no request stores settings or takes a backup before the leader has chosen
// the first ones, and that the gate needs no ring.
func TestGateAwaitsTheFirstSettings(t *testing.T) {
	t.Parallel()
	p := newTestParts(t)
	p.Elect(t)
	member := p.Membership.OwnMemberRecord()
	member.Capacity = 0
	viewtest.Must(t, p.State.RunCommand(t.Context(), meta.PutNode{Node: member}))
	raise := meta.RaiseLevel{Level: meta.LevelNewest, Members: []storage.NodeID{member.ID}}
	viewtest.Must(t, p.State.RunCommand(t.Context(), raise))

	now, cancel := context.WithCancel(t.Context())
	cancel()
	if !p.View.HasReachedFloor() || p.Floor.OpenWhenReached(now) {
		t.Fatalf("at level %d, the gate opens without settings", p.View.FSM.Level())
	}

	p.loop.runTasksOnce(t.Context(), p.Raft)
	if ring, _ := p.View.FSM.Ring(); ring != nil || !p.Floor.OpenWhenReached(now) {
		t.Errorf("with the settings and the ring %v, the gate stays closed", ring)
	}
}
