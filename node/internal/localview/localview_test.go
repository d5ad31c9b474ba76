package localview_test

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestReadsAskTheirOwnZoneFirst(t *testing.T) {
	t.Parallel()
	v, st := viewtest.New(t)
	ids := []storage.NodeID{"far", "none", "near"}
	for id, zone := range map[storage.NodeID]string{"far": "b", "none": "", "near": "a"} {
		viewtest.Must(t, st.RunCommand(t.Context(), meta.PutNode{Node: meta.Node{ID: id, Incarnation: 1, Zone: zone, Level: meta.LevelNewest}}))
	}
	if got := v.Placement().SortAliveFirst(ids); !slices.Equal(got, ids) {
		t.Errorf("without a zone: %v", got)
	}
	viewtest.PutMember(t, st, meta.Node{ID: v.SelfID(), Zone: "a"})
	if got := v.Placement().SortAliveFirst(ids); !slices.Equal(got, []storage.NodeID{"near", "far", "none"}) {
		t.Errorf("in zone a: %v", got)
	}
}

func TestHasPeers(t *testing.T) {
	t.Parallel()
	two := map[storage.NodeID]string{"self": "a:8081", "other": "b:8081"}
	tests := map[string]struct {
		id   datadir.Identity
		want bool
	}{
		"no member yet":                      {datadir.Identity{Peers: two}, false},
		"alone":                              {datadir.Identity{Cluster: "c", Peers: map[storage.NodeID]string{"self": "a:8081"}}, false},
		"two members":                        {datadir.Identity{Cluster: "c", Peers: two}, true},
		"a recovery removed the other one":   {datadir.Identity{Cluster: "c", Peers: two, Removed: []storage.NodeID{"other"}}, false},
		"a recovery removed an older member": {datadir.Identity{Cluster: "c", Peers: two, Removed: []storage.NodeID{"old"}}, true},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, err := datadir.Open(vfs.NewMem(), "data")
			if err != nil {
				t.Fatal(err)
			}
			tt.id.Node = "self"
			if err := d.UpdateIdentity(func(id *datadir.Identity) { *id = tt.id }); err != nil {
				t.Fatal(err)
			}
			if got := (&localview.View{Dir: d}).HasPeers(); got != tt.want {
				t.Errorf("got %v, want %v", got, tt.want)
			}
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}
