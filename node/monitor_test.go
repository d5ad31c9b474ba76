package node

import (
	"slices"
	"testing"

	"ringbin/node/health"
	"ringbin/testcluster/wait"
)

// TestMonitorReadiness follows a node's readiness from its start to its shutdown.
func TestMonitorReadiness(t *testing.T) {
	t.Parallel()
	expect := func(p *testParts, ready bool, code string) {
		t.Helper()
		wait.For(t, partsTimeout, "the reason "+code, func() bool {
			report := p.monitor.currentHealth()
			return report.Ready == ready && slices.ContainsFunc(report.Reasons, func(r health.Reason) bool { return r.Code == code })
		})
	}
	expect(newTestParts(t), false, health.CodeNotMember)

	p := newFoundedParts(t)
	expect(p, false, health.CodeBehind)
	p.monitor.checkHealth(t.Context())
	p.logCheck.updateCaughtUp(t.Context(), p.group)
	expect(p, true, health.CodeSingleCopy)
	if st := p.monitor.lastStatuses()[p.selfID()]; st.Name != "first" || st.Leader != p.selfID() {
		t.Errorf("own status: %+v", st)
	}
	p.monitor.MarkClosing()
	expect(p, false, health.CodeClosing)
}
