package node

import (
	"slices"
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestReadsAskTheirOwnZoneFirst(t *testing.T) {
	t.Parallel()
	p := newFoundedParts(t)
	ids := []storage.NodeID{"far", "none", "near"}
	for id, zone := range map[storage.NodeID]string{"far": "b", "none": "", "near": "a"} {
		mustSucceed(t, p.state.RunCommand(t.Context(), meta.PutNode{Node: meta.Node{ID: id, Incarnation: 1, Zone: zone, Level: meta.LevelNewest}}))
	}
	if got := p.placement().SortAliveFirst(ids); !slices.Equal(got, ids) {
		t.Errorf("without a zone: %v", got)
	}
	self := p.membership.ownMemberRecord()
	self.Zone = "a"
	mustSucceed(t, p.state.RunCommand(t.Context(), meta.PutNode{Node: self}))
	if got := p.placement().SortAliveFirst(ids); !slices.Equal(got, []storage.NodeID{"near", "far", "none"}) {
		t.Errorf("in zone a: %v", got)
	}
}
