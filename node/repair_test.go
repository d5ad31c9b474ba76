package node

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/storage"
)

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
			if got := (&localView{dir: d}).hasPeers(); got != tt.want {
				t.Errorf("got %v, want %v", got, tt.want)
			}
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}
