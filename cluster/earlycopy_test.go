package cluster

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
)

const slowSync = 8 * time.Millisecond

// onSlowDisks runs a test on three nodes whose syncs take slowSync, and of which the first leads.
func onSlowDisks(t *testing.T, test func(t *testing.T, tt *tailTest, leader *tailNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTestOn(t, LogPebble)
		defer tt.stopAll()
		for _, node := range tt.nodes {
			node.logSync.Store(int64(slowSync))
		}

		leader := tt.nodes[0]
		tt.lead(leader)
		tt.checkAgreement()
		test(t, tt, leader)
	})
}

// applyInBackground returns the result of a command later.
func (tt *tailTest) applyInBackground(node *tailNode, command []byte) <-chan error {
	result := make(chan error, 1)
	go func() {
		_, err := node.raft.Apply(tt.t.Context(), command)
		result <- err
	}()
	return result
}

func (node *tailNode) hasApplied(command string) bool {
	applied, _, _ := node.fsm.state()
	return slices.Contains(applied, command)
}

// countAhead returns the number of nodes whose log is longer than that of the leader.
func (tt *tailTest) countAhead(leader *tailNode) (n int) {
	for _, node := range tt.nodes {
		if node.raft.raft.LastIndex() > leader.raft.raft.LastIndex() {
			n++
		}
	}
	return n
}

func TestCommitWaitsForOneSync(t *testing.T) {
	t.Parallel()
	onSlowDisks(t, func(t *testing.T, tt *tailTest, leader *tailNode) {
		t.Helper()
		const commands = 20
		for range commands {
			synctest.Wait() // the network has no delay, so the responses could otherwise be overtaken
			began := time.Now()
			tt.apply(leader, 1, "command")
			if took := time.Since(began); took != slowSync {
				t.Errorf("a commit takes %v of virtual time, and a sync %v", took, slowSync)
			}
		}
		tt.checkAgreement()
	})
}

// TestEarlyCopyCommitsNothing holds the leader's write while both followers have the entry.
func TestEarlyCopyCommitsNothing(t *testing.T) {
	t.Parallel()
	onSlowDisks(t, func(t *testing.T, tt *tailTest, leader *tailNode) {
		t.Helper()
		leader.logHeld.Store(true)
		result := tt.applyInBackground(leader, []byte("early"))
		time.Sleep(time.Second)
		if ahead := tt.countAhead(leader); ahead != 2 {
			t.Errorf("%d followers have the copy", ahead)
		}
		if len(result) > 0 || slices.ContainsFunc(tt.nodes, func(n *tailNode) bool { return n.hasApplied("early") }) {
			t.Error("the entry is applied before the leader has stored it")
		}

		leader.logHeld.Store(false)
		if err := <-result; err != nil {
			t.Error(err)
		}
		tt.checkAgreement()
	})
}

// TestWriteFailsAfterEarlyCopy checks that the next leader commits the entry, and that the caller was not told otherwise.
func TestWriteFailsAfterEarlyCopy(t *testing.T) {
	t.Parallel()
	onSlowDisks(t, func(t *testing.T, tt *tailTest, old *tailNode) {
		t.Helper()
		old.logMax.Store(old.raft.raft.LastIndex())
		if _, err := old.raft.Apply(t.Context(), []byte("failed")); storage.KindOf(err) != storage.KindUnknown {
			t.Errorf("the outcome of a failed write is not unknown: %v", err)
		}

		leader := tt.leader(old)
		tt.apply(leader, 1, "later")
		if !leader.hasApplied("failed") {
			t.Error("the next leader lacks the copy")
		}
		old.logMax.Store(0)
		tt.checkAgreement()
	})
}

// TestEarlyCopyIsReplaced lets only one follower get the copy of an entry that the leader fails to store. The other two
// nodes go on without it.
func TestEarlyCopyIsReplaced(t *testing.T) {
	t.Parallel()
	onSlowDisks(t, func(t *testing.T, tt *tailTest, old *tailNode) {
		t.Helper()
		with, without := tt.nodes[1], tt.nodes[2]
		tt.net.set(string(without.id), true)
		old.logMax.Store(old.raft.raft.LastIndex())
		if _, err := old.raft.Apply(t.Context(), []byte("replaced")); err == nil {
			t.Error("the write has not failed")
		}
		time.Sleep(2 * slowSync)
		if ahead := tt.countAhead(old); ahead != 1 {
			t.Errorf("%d followers have the copy", ahead)
		}

		old.logMax.Store(0)
		tt.net.set(string(with.id), true)
		tt.net.set(string(without.id), false)
		tt.apply(tt.leader(with), 2, "later")
		tt.net.set(string(with.id), false)
		tt.checkAgreement()
		if with.hasApplied("replaced") {
			t.Error("the copy was applied")
		}
	})
}

// TestEarlyCopyArrivesInALaterTerm holds the copies in the network until the followers have elected another leader.
func TestEarlyCopyArrivesInALaterTerm(t *testing.T) {
	t.Parallel()
	onSlowDisks(t, func(t *testing.T, tt *tailTest, old *tailNode) {
		t.Helper()
		tt.net.silent.set(string(old.id), frozen)
		result := tt.applyInBackground(old, []byte("late"))
		leader := tt.leader(old)
		tt.apply(leader, 2, "later")

		tt.net.silent.set(string(old.id), heard)
		if err := <-result; storage.KindOf(err) != storage.KindUnknown {
			t.Errorf("the old leader returns %v", err)
		}
		tt.checkAgreement()
		if leader.hasApplied("late") {
			t.Error("the late copy was applied")
		}
	})
}

// TestNoEarlyCopy covers the cases in which a copy would cost more than it saves, or must not be sent.
func TestNoEarlyCopy(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(tt *tailTest, leader *tailNode) (command []byte){
		"fast disk": func(tt *tailTest, leader *tailNode) []byte {
			leader.logSync.Store(0)
			tt.checkAgreement()
			return []byte("fast")
		},
		"large entry": func(*tailTest, *tailNode) []byte { return bytes.Repeat([]byte("x"), earlyCopyBytesMax+1) },
		"resigned": func(_ *tailTest, leader *tailNode) []byte {
			leader.raft.resign(leader.raft.Term(), "test")
			return []byte("resigned")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onSlowDisks(t, func(t *testing.T, tt *tailTest, leader *tailNode) {
				t.Helper()
				command := prepare(tt, leader)
				leader.logHeld.Store(true)
				result := tt.applyInBackground(leader, command)
				time.Sleep(5 * slowSync)
				if ahead := tt.countAhead(leader); ahead != 0 {
					t.Errorf("%d followers have got a copy", ahead)
				}
				leader.logHeld.Store(false)
				if err := <-result; (err != nil) != (name == "resigned") {
					t.Errorf("the command returns %v", err)
				}
			})
		})
	}
}

// TestOnlyVotersGetACopy demotes a member, which leaves two voters.
func TestOnlyVotersGetACopy(t *testing.T) {
	t.Parallel()
	onSlowDisks(t, func(t *testing.T, tt *tailTest, leader *tailNode) {
		t.Helper()
		demoted := tt.nodes[2]
		mustSucceed(t, leader.raft.DemoteVoter(t.Context(), demoted.id))
		tt.checkAgreement()
		time.Sleep(time.Second)

		leader.logHeld.Store(true)
		result := tt.applyInBackground(leader, []byte("early"))
		time.Sleep(5 * slowSync)
		if ahead := tt.countAhead(leader); ahead != 1 {
			t.Errorf("%d members have the copy, but only one of them votes", ahead)
		}
		leader.logHeld.Store(false)
		mustSucceed(t, <-result)
		tt.checkAgreement()
	})
}

func TestEarlyCopiesDoNotPileUp(t *testing.T) {
	t.Parallel()
	c := &earlyCopier{inFlight: map[storage.NodeID]int{}}
	for range earlyCopiesMax {
		if !c.begin("frozen") {
			t.Error("a copy within the limit is refused")
		}
	}
	if c.begin("frozen") || !c.begin("other") {
		t.Error("the limit does not apply to the frozen voter alone")
	}
	c.finish("frozen")
	if !c.begin("frozen") {
		t.Error("a response frees no place")
	}
}

// TestFollowerSendsNoCopy gives a follower the acknowledgements that it would remember from an earlier term as the leader.
func TestFollowerSendsNoCopy(t *testing.T) {
	t.Parallel()
	onSlowDisks(t, func(t *testing.T, tt *tailTest, leader *tailNode) {
		t.Helper()
		for _, node := range tt.nodes {
			tt.nodes[1].raft.transport.contacts.recordAckedIndex(node.id, 1<<40)
		}

		term := leader.raft.Term()
		err := <-tt.applyInBackground(leader, []byte("command"))
		time.Sleep(time.Second)
		if err != nil || !leader.raft.IsLeader() || leader.raft.Term() != term {
			t.Errorf("a follower's copy has deposed the leader: %v", err)
		}
	})
}
