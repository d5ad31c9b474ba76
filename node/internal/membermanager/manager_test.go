package membermanager

import (
	"context"
	"io"
	"testing"

	"ringbin/cluster/peer"
	"ringbin/node/internal/partstest"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/errcode"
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
		{peer.JoinRequest{ID: "new", WantedName: "first", NameGiven: true}, "", errcode.NameTaken},
		{peer.JoinRequest{ID: "new", WantedName: "second", Replace: "first"}, "", errcode.NotReplaced},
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
		View: p.View, Peers: fakePeers{}, State: p.State, Proposer: p.Proposer, Reads: p.Reads,
		Reporter: p.Reporter, Monitor: p.Monitor,
	})
	return mm, p
}

// fakePeers has the statuses of the members that respond.
type fakePeers map[storage.NodeID]peer.Status

func (f fakePeers) Status(_ context.Context, id storage.NodeID) (peer.Status, error) {
	st, responds := f[id]
	if !responds {
		return st, io.EOF
	}
	return st, nil
}

func (fakePeers) RemoveMember(context.Context, storage.NodeID, storage.NodeID) error { return io.EOF }

func (fakePeers) StatBlobs(context.Context, storage.NodeID, []storage.CID) ([]storage.CopyStatus, error) {
	return nil, io.EOF
}

func (fakePeers) CloseIdleByID() {}

func TestRemovalKeepsAQuorum(t *testing.T) {
	t.Parallel()
	v, _ := viewtest.New(t)
	three := []storage.NodeID{"old", "a", "b"}

	for name, c := range map[string]struct {
		voters []storage.NodeID
		peers  fakePeers
		want   bool
	}{
		"both others respond":              {three, fakePeers{"a": {}, "b": {}}, true},
		"one of them is down":              {three, fakePeers{"a": {}}, false},
		"the leaving voter does not count": {three, fakePeers{"a": {}, "old": {}}, false},
		"it has no vote":                   {three[1:], nil, true},
		"two of three others respond":      {[]storage.NodeID{"old", "a", "b", "c"}, fakePeers{"a": {}, "b": {}}, true},
	} {
		mm := New(Options{View: v, Peers: c.peers})
		if got := mm.checkQuorumWithout(t.Context(), c.voters, "old") == nil; got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestIsNearCommit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		applied uint64
		want    bool
	}{
		"current":          {1000, true},
		"at the limit":     {1000 - caughtUpWithin, true},
		"beyond the limit": {999 - caughtUpWithin, false},
	} {
		if got := isNearCommit(peer.Status{Applied: c.applied}, 1000); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestUnfitNodesGetNoVote(t *testing.T) {
	t.Parallel()
	mm, p := newLeader(t)
	for _, id := range []storage.NodeID{"silent", "leaving", "unlisted"} {
		viewtest.Must(t, p.Raft.AddNonvoter(t.Context(), id))
	}
	viewtest.PutMember(t, p.State, meta.Node{ID: "silent"})
	viewtest.PutMember(t, p.State, meta.Node{ID: "leaving"})
	statetest.MustRun(t, p.State, meta.DrainNode{ID: "leaving", Drain: true})
	mm.peers = fakePeers{"leaving": {}, "unlisted": {}}

	viewtest.Must(t, mm.AdjustVoters(t.Context(), p.Raft))
	if voters := p.Raft.Voters(); len(voters) != 1 {
		t.Errorf("voters: %v", voters)
	}
}
