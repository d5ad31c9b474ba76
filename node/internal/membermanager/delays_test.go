package membermanager

import (
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// No owner of a shard responds in this test.
func TestWhenAMemberIsKeptForItsShards(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old         storage.NodeID
		coded, want bool
	}{
		"its shards are needed": {"a", true, true},
		"nothing is coded":      {"a", false, false},
		"it has no shards":      {"idle", true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mm, p := newLeader(t)
			viewtest.PutMember(t, p.State, meta.Node{ID: "idle"})
			viewtest.AddShardOwners(t, p.State, c.coded)

			for round := range 2 { // only the first one logs
				if got, err := mm.keepForContent(t.Context(), c.old, "new"); err != nil || got != c.want {
					t.Errorf("round %d: got %v and %v, want %v", round, got, err, c.want)
				}
			}
		})
	}
}

func TestWhenALeavingVoterAwaitsItsReplacement(t *testing.T) {
	t.Parallel()
	mm, p := newLeader(t)
	self := p.View.SelfID()
	for _, id := range []storage.NodeID{"new", "leaving", "joining"} {
		viewtest.Must(t, p.Raft.AddNonvoter(t.Context(), id))
	}
	viewtest.PutMember(t, p.State, meta.Node{ID: "new"})
	viewtest.PutMember(t, p.State, meta.Node{ID: "leaving"})
	statetest.MustRun(t, p.State, meta.DrainNode{ID: "leaving", Drain: true})

	for name, c := range map[string]struct {
		leaves, responds storage.NodeID
		want             bool
	}{
		"a member can take the vote":    {self, "new", true},
		"it has no vote":                {"leaving", "new", false},
		"all others are down":           {self, "", false},
		"the candidate leaves too":      {self, "leaving", false},
		"the candidate is not a member": {self, "joining", false},
	} {
		mm.peers = fakePeers{c.responds: {}}
		if got := mm.voteReplacementPending(t.Context(), p.Raft, c.leaves); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
