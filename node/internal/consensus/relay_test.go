package consensus

import (
	"context"
	"fmt"
	"testing"

	"ringbin/cluster"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestRelayAsksOtherMembers checks that a request goes through other members only in the term in which
// the direct connection has failed.
func TestRelayAsksOtherMembers(t *testing.T) {
	t.Parallel()
	p := newFoundedParts(t)
	for _, id := range []storage.NodeID{"leader", "other"} {
		viewtest.Must(t, p.state.RunCommand(t.Context(), meta.PutNode{Node: meta.Node{ID: id, Name: string(id), Incarnation: 1, Level: p.view.FSM.KnownLevel()}}))
	}
	route := func(_ context.Context, to storage.NodeID, forward bool) (string, error) {
		return fmt.Sprint(to, " ", forward), nil
	}
	for term, want := range map[uint64]string{p.group.Term(): "other true", p.group.Term() - 1: "leader false"} {
		p.relay.activate("leader", term)
		if got, err := sendToLeader(t.Context(), p.relay, "leader", cluster.ReadRequest, route); err != nil || got != want {
			t.Errorf("after a failure in term %d: %q, %v; want %q", term, got, err, want)
		}
	}
}
