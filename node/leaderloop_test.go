package node

import (
	"testing"

	"ringbin/storage/meta"
)

// TestLeaderLoopFoundsCluster checks that the level, the settings and the first ring wait until every
// founder is in the member list.
func TestLeaderLoopFoundsCluster(t *testing.T) {
	t.Parallel()
	p := newTestParts(t)
	p.elect(t)
	p.loop.runTasksOnce(t.Context(), p.group)
	if ring, _ := p.fsm.Ring(); ring != nil || p.fsm.HasAllSettings() || !p.reads.hasTermStarted(p.group.Term()) {
		t.Fatalf("without members: ring %v, settings stored %t, term begun %t", ring, p.fsm.HasAllSettings(), p.reads.hasTermStarted(p.group.Term()))
	}
	mustSucceed(t, p.state.RunCommand(t.Context(), meta.PutNode{Node: p.membership.ownMemberRecord()}))
	p.loop.runTasksOnce(t.Context(), p.group)
	if ring, _ := p.fsm.Ring(); ring == nil || ring.R != 1 || !p.fsm.HasAllSettings() || p.fsm.Level() != p.fsm.KnownLevel() {
		t.Errorf("with its founder: ring %v, settings stored %t, level %d", ring, p.fsm.HasAllSettings(), p.fsm.Level())
	}
}
