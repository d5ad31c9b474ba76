package membermanager

import (
	"testing"

	"ringbin/cluster/peer"
	"ringbin/node/internal/membership"
	"ringbin/node/internal/partstest"
	"ringbin/node/internal/statetest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestMemberManagerProtectsLiveMember checks that a joining node gets neither the name nor the place of a
// member that responds.
func TestMemberManagerProtectsLiveMember(t *testing.T) {
	t.Parallel()
	mm, p := newLeader(t)
	for _, tt := range []struct {
		request    peer.JoinRequest
		name, code string
	}{
		{peer.JoinRequest{ID: "new", WantedName: "second", NameGiven: true}, "second", ""},
		{peer.JoinRequest{ID: "new", WantedName: "first"}, "first-2", ""},
		{peer.JoinRequest{ID: "new", WantedName: "first", NameGiven: true}, "", membership.CodeNameTaken},
		{peer.JoinRequest{ID: "new", WantedName: "second", Replace: "first"}, "", membership.CodeNotReplaced},
	} {
		name, err := mm.ChooseJoinName(t.Context(), tt.request)
		if name != tt.name || storage.CodeOf(err) != tt.code {
			t.Errorf("%+v: %q, %v; want %q, %q", tt.request, name, err, tt.name, tt.code)
		}
	}
	if err := mm.RemoveNode(t.Context(), p.View.SelfID()); storage.KindOf(err) != storage.KindConflict {
		t.Errorf("the leader removes itself: %v", err)
	}
}

// newLeader returns the manager of a cluster's only member.
func newLeader(t *testing.T) (*Manager, *partstest.Parts) {
	t.Helper()
	p := partstest.New(t)
	p.Elect(t)
	statetest.MustRun(t, p.State, meta.RaiseLevel{Level: meta.LevelNewest})
	statetest.MustRun(t, p.State, meta.PutNode{Node: p.Membership.OwnMemberRecord()})
	p.Reads.MarkTermStarted(p.Raft.Term())

	mm := New(Options{
		View: p.View, Peers: p.Addresses.Peers(), State: p.State, Proposer: p.Proposer, Reads: p.Reads,
		Reporter: p.Reporter, Monitor: p.Monitor,
	})
	return mm, p
}
