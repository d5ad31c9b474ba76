package leader

import (
	"slices"
	"sync"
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
			report := p.Monitor.CurrentHealth()
			return report.Ready == ready && slices.ContainsFunc(report.Reasons, func(r health.Reason) bool { return r.Code == code })
		})
	}
	expect(newTestParts(t), false, health.CodeNotMember)

	p := newFoundedParts(t)
	expect(p, false, health.CodeBehind)
	p.Monitor.CheckHealth(t.Context())
	var checking sync.WaitGroup
	t.Cleanup(checking.Wait)
	checking.Go(func() { p.LogCheck.Run(t.Context(), p.Raft) })
	expect(p, true, health.CodeSingleCopy)
	if st := p.Monitor.LastStatuses()[p.View.SelfID()]; st.Name != "first" || st.Leader != p.View.SelfID() {
		t.Errorf("own status: %+v", st)
	}
	p.Monitor.MarkClosing()
	expect(p, false, health.CodeClosing)
}
