package membermanager

import (
	"testing"

	"ringbin/cluster/layout"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestWhenALeavingMemberIsRemoved(t *testing.T) {
	t.Parallel()
	synced := fakePeers{"owner": {SyncedRing: 1}}

	for name, c := range map[string]struct {
		peers              fakePeers
		stays, owns, force bool
		want               bool
	}{
		"the owner has all copies":           {peers: synced, want: true},
		"it was not asked to leave":          {peers: synced, stays: true},
		"it still owns partitions":           {peers: synced, owns: true},
		"the owner lacks a copy":             {peers: fakePeers{"owner": {SyncedRing: 1, Missing: 1}}},
		"the owner has a corrupt copy":       {peers: fakePeers{"owner": {SyncedRing: 1, Corrupt: 1}}},
		"the owner has an older ring":        {peers: fakePeers{"owner": {}}},
		"the owner is down":                  {peers: nil},
		"forced, and the owner is down":      {force: true, want: true},
		"forced, and the owner lacks a copy": {peers: fakePeers{"owner": {SyncedRing: 1, Missing: 1}}, force: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mm, p := newLeader(t)
			mm.peers = c.peers
			viewtest.PutMember(t, p.State, meta.Node{ID: "old", Capacity: 1})
			viewtest.PutMember(t, p.State, meta.Node{ID: "owner", Capacity: 1})

			owners := []storage.RingNode{{ID: "owner", Incarnation: 1, Capacity: 1}}
			if c.owns {
				owners = append(owners, storage.RingNode{ID: "old", Incarnation: 1, Capacity: 1})
			}
			ring, err := layout.ComputeRing(nil, owners, 1)
			viewtest.Must(t, err)
			statetest.MustRun(t, p.State, meta.SetRing{Ring: ring})
			statetest.MustRun(t, p.State, meta.DrainNode{ID: "old", Drain: !c.stays, Force: c.force})

			viewtest.Must(t, mm.RemoveDrainedMembers(t.Context(), p.Raft))
			if got := p.View.WasRemoved("old"); got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}
