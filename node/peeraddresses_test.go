package node_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// TestRemovedNodeIsNoPeer checks that node.json forgets a removed member. Otherwise the last node
// would expect others to have copies of its damaged databases.
func TestRemovedNodeIsNoPeer(t *testing.T) {
	t.Parallel()
	var dir string
	nodes := openEdited(t, 2, func(cfg *node.Config) {
		if dir == "" {
			dir = cfg.DataDir
		}
	})
	peers := func() int {
		b, err := os.ReadFile(filepath.Join(dir, datadir.IdentityFile))
		var id datadir.Identity
		if err == nil {
			err = json.Unmarshal(b, &id)
		}
		if err != nil {
			t.Fatal(err)
		}
		return len(id.Peers)
	}
	waitUntil(t, "both nodes are in node.json", func() bool { return peers() == 2 })
	if err := nodes[1].HandOver(t.Context()); err != nil { // the leader does not remove itself
		t.Fatal(err)
	}
	waitUntil(t, "the other node is removed", func() bool {
		err := nodes[0].Service().Operations.RemoveNode(t.Context(), accounts.Caller{Operator: true}, nodes[1].ID())
		return err == nil || storage.KindOf(err) == storage.KindNotFound
	})
	waitUntil(t, "only one node is in node.json", func() bool { return peers() == 1 })
}
