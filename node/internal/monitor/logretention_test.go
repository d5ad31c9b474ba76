package monitor

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestLogIsKeptForMembersAndFollowers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v, st := viewtest.New(t)
		for _, id := range []storage.NodeID{v.SelfID(), "current", "silent", "unasked"} {
			viewtest.PutMember(t, st, meta.Node{ID: id})
		}
		statetest.MustRun(t, st, meta.ReportFollower{Name: "b", Log: "1", Index: 2})

		mon := New(Options{View: v})
		mon.statuses = map[storage.NodeID]peer.Status{"current": {Applied: 3, Commit: 4}}
		never := func(storage.NodeID) bool { return false }
		mon.unreachable.RecordCheck(time.Now(), 1, []storage.NodeID{"silent"}, never, never, never)
		time.Sleep(time.Second)
		statetest.MustRun(t, st, meta.Tick{})

		want := []cluster.LogReader{{Applied: 3}, {Silent: time.Second}, {}, {Applied: 2, Silent: time.Second - 24*time.Hour}}
		if got := mon.LogRetention().Readers(); !slices.Equal(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}
