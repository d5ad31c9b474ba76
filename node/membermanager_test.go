package node

import (
	"testing"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// TestMemberManagerProtectsLiveMember checks that a joining node gets neither the name nor the place of a
// member that responds.
func TestMemberManagerProtectsLiveMember(t *testing.T) {
	t.Parallel()
	p := newFoundedParts(t)
	for _, tt := range []struct {
		request    peer.JoinRequest
		name, code string
	}{
		{peer.JoinRequest{ID: "new", WantedName: "second", NameGiven: true}, "second", ""},
		{peer.JoinRequest{ID: "new", WantedName: "first"}, "first-2", ""},
		{peer.JoinRequest{ID: "new", WantedName: "first", NameGiven: true}, "", codeNameTaken},
		{peer.JoinRequest{ID: "new", WantedName: "second", Replace: "first"}, "", codeNotReplaced},
	} {
		name, err := p.manager.chooseJoinName(t.Context(), tt.request)
		if name != tt.name || storage.CodeOf(err) != tt.code {
			t.Errorf("%+v: %q, %v; want %q, %q", tt.request, name, err, tt.name, tt.code)
		}
	}
	if err := p.manager.removeNode(t.Context(), p.selfID()); storage.KindOf(err) != storage.KindConflict {
		t.Errorf("the leader removes itself: %v", err)
	}
}
