package cluster

import (
	"testing"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

func TestUncommittedTailIsNotServed(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	onBothLogs(t, func(t *testing.T, tt *tailTest) {
		t.Helper()
		old := tt.leader(nil)
		tt.apply(old, 1, "committed")
		time.Sleep(time.Second)
		committed := old.raft.CommitIndex()
		tt.net.set(string(old.id), true)
		if _, err := old.raft.Apply(t.Context(), []byte("never committed")); err == nil || old.raft.raft.LastIndex() == committed {
			t.Fatalf("the isolated leader has no tail: %v", err)
		}
		if e, err := old.raft.CommittedEntry(committed); err != nil || e.Data == nil {
			t.Errorf("%+v: %v", e, err)
		}
		if e, err := old.raft.CommittedEntry(committed + 1); storage.KindOf(err) != storage.KindUnavailable {
			t.Errorf("a follower would get %q: %v", e.Data, err)
		}
	})
}

// Raft advances its applied index only after it has handed the entries to the FSM, so a reader can learn of an entry
// before that. An FSM that accepts no more entries keeps Raft at this point.
func TestCommittedEntryIsServedBeforeRaftCountsItApplied(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rt := newRaftTest(t, 1)
	rt.bootstrap()
	rt.apply("first")
	leader := rt.leader()
	library := leader.raft.raft

	leader.fsm.mu.Lock()
	defer leader.fsm.mu.Unlock()

	// In each round, Raft queues one batch for the FSM, until that queue is full.
	for library.AppliedIndex() >= library.CommitIndex() {
		next := library.LastIndex() + 1
		library.Apply([]byte("waiting"), 0)
		wait.For(t, 10*time.Second, "commit", func() bool { return library.CommitIndex() >= next })
	}

	committed := library.CommitIndex()
	if e, err := leader.raft.CommittedEntry(committed); err != nil || e.Index != committed {
		t.Errorf("%+v: %v", e, err)
	}
}
