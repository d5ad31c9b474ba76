package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/testcluster/testenv"
)

// stallPeer makes the disk of one follower hang, and commits entries without that follower.
func (tt *tailTest) stallPeer() (leader, stalled *tailNode) {
	tt.t.Helper()
	leader, stalled = tt.nodes[0], tt.nodes[1]
	tt.lead(leader)
	tt.checkAgreement()
	stalled.logHeld.Store(true)
	tt.apply(leader, 2, "without the stalled voter")
	return leader, stalled
}

// TestSecondTransferToStalledVoter checks that failed transfers to a voter whose disk hangs do not stop the writes of
// the healthy majority, and that the voter can take over once it has caught up.
func TestSecondTransferToStalledVoter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		defer tt.stopAll()
		leader, stalled := tt.stallPeer()
		defer stalled.logHeld.Store(false)
		for range 2 {
			if err := leader.raft.TransferLeadership(t.Context(), stalled.id); err == nil {
				t.Error("a voter that lacks entries has become the leader")
			}
			time.Sleep(time.Second)
		}
		if _, err := leader.raft.Apply(t.Context(), []byte("after the transfers")); err != nil {
			t.Errorf("writes have stopped: %v", err)
		}
		stalled.logHeld.Store(false)
		tt.checkAgreement()
		if err := leader.raft.TransferLeadership(t.Context(), stalled.id); err != nil {
			t.Errorf("transfer to the recovered voter: %v", err)
		}
	})
}

// TestEndlessTransferIsReported blocks a transfer by calling Raft directly, which bypasses the check in TransferLeadership.
func TestEndlessTransferIsReported(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		defer tt.stopAll()
		leader, stalled := tt.stallPeer()
		for range 2 {
			_ = leader.raft.raft.LeadershipTransferToServer(raft.ServerID(stalled.id), raft.ServerAddress(stalled.id)).Error() // times out
			time.Sleep(time.Second)
		}
		began := time.Now()
		for len(leader.stuck) == 0 && time.Since(began) < 2*transferMax {
			if _, err := leader.raft.Apply(t.Context(), []byte("rejected")); err == nil {
				t.Error("the transfer does not block writes")
				break
			}
			time.Sleep(time.Second)
		}
		if len(leader.stuck) == 0 || time.Since(began) < transferMax {
			t.Errorf("%d reports after %v, want one after %v", len(leader.stuck), time.Since(began), transferMax)
		}
		stalled.logHeld.Store(false)
		time.Sleep(time.Minute) // Raft's goroutine for the transfer exits only once the voter responds
	})
}

// TestFailedReplacementIsReported fills the disk of a former leader between the deletion of its uncommitted entries
// and the write of the new ones.
func TestFailedReplacementIsReported(t *testing.T) {
	t.Parallel()
	onBothLogs(t, func(t *testing.T, tt *tailTest) {
		t.Helper()
		old := tt.leader(nil)
		tt.checkAgreement()
		old.logMax.Store(old.raft.raft.LastIndex() + 1)
		tt.net.set(string(old.id), true)
		if _, err := old.raft.Apply(t.Context(), []byte("never committed")); err == nil {
			t.Fatal("an isolated leader has committed an entry")
		}
		tt.apply(tt.leader(old), 1, "of the new leader")
		old.logMax.Store(1)
		tt.net.set(string(old.id), false)
		select {
		case err := <-old.stuck:
			t.Log(err)
		case <-time.After(time.Minute):
			t.Error("the node was not reported as stuck")
		}
		old.logMax.Store(0)
		tt.restart(old)
		tt.checkAgreement()
	})
}
