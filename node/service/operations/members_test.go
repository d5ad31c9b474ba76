package operations

import (
	"testing"

	"ringbin/node/internal/membermanager"
	"ringbin/node/internal/partstest"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// No owner of a shard responds in this test.
func TestRemovalOfNeededShardsNeedsForce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		id                 storage.NodeID
		coded, force, want bool
	}{
		"nothing is coded":      {id: "a", want: true},
		"its shards are needed": {id: "a", coded: true},
		"forced":                {id: "a", coded: true, force: true, want: true},
		"it has no shards":      {id: "idle", coded: true, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := partstest.New(t)
			p.Elect(t)
			statetest.MustRun(t, p.State, meta.RaiseLevel{Level: meta.LevelNewest})
			statetest.MustRun(t, p.State, meta.PutNode{Node: p.Membership.OwnMemberRecord()})
			p.Reads.MarkTermStarted(p.Raft.Term())
			viewtest.PutMember(t, p.State, meta.Node{ID: "idle"})
			viewtest.AddShardOwners(t, p.State, c.coded)

			manager := membermanager.New(membermanager.Options{
				View: p.View, Peers: p.Addresses.Peers(), State: p.State, Proposer: p.Proposer, Reads: p.Reads,
				Reporter: p.Reporter, Monitor: p.Monitor,
			})
			s := New(Options{View: p.View, State: p.State, Reads: p.Reads, Monitor: p.Monitor, Manager: manager})
			remove := s.RemoveNode
			if c.force {
				remove = s.ForceRemoveNode
			}

			err := remove(t.Context(), accounts.Caller{Operator: true}, c.id)
			refused := storage.KindOf(err) == storage.KindConflict
			if p.View.WasRemoved(c.id) != c.want || refused == c.want {
				t.Errorf("removed: %t, %v", p.View.WasRemoved(c.id), err)
			}
		})
	}
}
