package membership

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/internal/faults"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/drive"
)

// TestMembershipStopsRemovedNode checks that only a removal that the node did not request is a fault.
func TestMembershipStopsRemovedNode(t *testing.T) {
	t.Parallel()
	for leaving, want := range map[bool]error{true: ErrLeft, false: ErrRemoved} {
		v, _ := viewtest.New(t)
		var err error
		ms := &Member{view: v, faults: faults.New(v.Logger, func(fault error) { err = fault })}
		ms.leaving.Store(leaving)
		ms.StopAfterRemoval(peer.Recovery{})
		marked := slices.Contains(v.Dir.Identity().Removed, v.SelfID())
		if !errors.Is(err, want) || marked == leaving {
			t.Errorf("leaving %t: %v, marked as removed %t; want %v", leaving, err, marked, want)
		}
	}
}

func TestRecoveredNodeIgnoresRemovalByFormerMember(t *testing.T) {
	t.Parallel()
	v, _ := viewtest.New(t)
	viewtest.Must(t, v.Dir.UpdateIdentity(func(id *datadir.Identity) { id.Removed = []storage.NodeID{"former"} }))
	ms := &Member{view: v}
	for id, want := range map[storage.NodeID]bool{"former": false, "member": true} {
		if got := ms.IsRemovalReport(peer.Status{ID: id, Removed: true}); got != want {
			t.Errorf("the report of %s counts: %t", id, got)
		}
	}
}

func TestNoClusterIsFoundedBesideClaimedDrives(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		marker drive.Marker
		want   string
	}{
		"unclaimed": {drive.Marker{Format: 1, ID: 1}, ""},
		"claimed":   {drive.Marker{Format: 1, ID: 1, Node: "n"}, "drives_of_other_cluster"},
		"removed":   {drive.Marker{Format: 1, ID: 1, Node: "n", Removal: drive.RemovalFinished}, ""},
	} {
		cfg := Config{FS: vfs.Default, Drives: []string{t.TempDir(), t.TempDir()}}
		text, err := json.Marshal(c.marker)
		viewtest.Must(t, err)
		viewtest.Must(t, os.WriteFile(filepath.Join(cfg.Drives[1], drive.MarkerFile), text, 0o600))
		if got := storage.CodeOf(CheckMayFoundCluster(cfg)); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
