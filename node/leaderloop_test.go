package node

import (
	"testing"

	"ringbin/node/internal/viewtest"
	"ringbin/storage/meta"
)

// TestLeaderLoopFoundsCluster checks that the level, the settings and the first ring wait until every
// founder is in the member list.
func TestLeaderLoopFoundsCluster(t *testing.T) {
	t.Parallel()
	p := newTestParts(t)
	p.Elect(t)
	p.loop.runTasksOnce(t.Context(), p.Raft)
	if ring, _ := p.View.FSM.Ring(); ring != nil || p.View.FSM.HasAllSettings() || !p.Reads.HasTermStarted(p.Raft.Term()) {
		t.Fatalf("without members: ring %v, settings stored %t, term begun %t", ring, p.View.FSM.HasAllSettings(), p.Reads.HasTermStarted(p.Raft.Term()))
	}
	viewtest.Must(t, p.State.RunCommand(t.Context(), meta.PutNode{Node: p.Membership.OwnMemberRecord()}))
	p.loop.runTasksOnce(t.Context(), p.Raft)
	if ring, _ := p.View.FSM.Ring(); ring == nil || ring.R != 1 || !p.View.FSM.HasAllSettings() || p.View.FSM.Level() != p.View.FSM.KnownLevel() {
		t.Errorf("with its founder: ring %v, settings stored %t, level %d", ring, p.View.FSM.HasAllSettings(), p.View.FSM.Level())
	}
}
