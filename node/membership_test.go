package node

import (
	"errors"
	"slices"
	"testing"

	"ringbin/cluster"
	"ringbin/storage"
	"ringbin/testcluster/wait"
)

// TestMembershipRegistersNode checks that a founder saves its cluster and enters the member list.
func TestMembershipRegistersNode(t *testing.T) {
	t.Parallel()
	p := newTestParts(t)
	p.elect(t)
	if got, want := p.clusterID(), cluster.DeriveID([]storage.NodeID{p.selfID()}); got != want {
		t.Errorf("cluster %q, want %q", got, want)
	}
	wait.For(t, partsTimeout, "the node's record", func() bool {
		p.membership.runTasksOnce(t.Context())
		return p.isMember(p.selfID())
	})
	if m, _ := p.fsm.Node(p.selfID()); m.Name != "first" || m.RPC != p.addresses.advertisedAddresses().RPC || p.dir.Identity().Peers[m.ID] != m.RPC {
		t.Errorf("record %+v, saved addresses %v", m, p.dir.Identity().Peers)
	}
}

// TestMembershipStopsRemovedNode checks that only a removal that the node did not request is a fault.
func TestMembershipStopsRemovedNode(t *testing.T) {
	t.Parallel()
	for leaving, want := range map[bool]error{true: ErrLeft, false: ErrRemoved} {
		p := newTestParts(t)
		p.membership.leaving.Store(leaving)
		p.membership.stopAfterRemoval()
		marked := slices.Contains(p.dir.Identity().Removed, p.selfID())
		if err := p.fault(); !errors.Is(err, want) || marked == leaving {
			t.Errorf("leaving %t: %v, marked as removed %t; want %v", leaving, err, marked, want)
		}
	}
}
