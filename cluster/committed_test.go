package cluster

import (
	"testing"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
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
