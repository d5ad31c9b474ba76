package node

import (
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/partstest"
	"ringbin/storage"
	"ringbin/testcluster/wait"
)

// partsTimeout limits each wait in the tests of single parts.
const partsTimeout = time.Minute

// TestMembershipRegistersNode checks that a founder saves its cluster and enters the member list.
func TestMembershipRegistersNode(t *testing.T) {
	t.Parallel()
	p := partstest.New(t)
	p.Elect(t)
	if got, want := p.View.ClusterID(), cluster.DeriveID([]storage.NodeID{p.View.SelfID()}); got != want {
		t.Errorf("cluster %q, want %q", got, want)
	}
	wait.For(t, partsTimeout, "the node's record", func() bool {
		p.Membership.RunTasksOnce(t.Context())
		return p.View.IsMember(p.View.SelfID())
	})
	if m, _ := p.View.FSM.Node(p.View.SelfID()); m.Name != "first" || m.RPC != p.Addresses.Advertised().RPC || p.View.Dir.Identity().Peers[m.ID] != m.RPC {
		t.Errorf("record %+v, saved addresses %v", m, p.View.Dir.Identity().Peers)
	}
}
