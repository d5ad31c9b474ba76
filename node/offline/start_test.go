package offline_test

import (
	"testing"

	"ringbin/node"
	"ringbin/node/internal/statetest"
	"ringbin/node/offline"
	"ringbin/testcluster/testenv"
)

func TestNewerDirectoryDoesNotStart(t *testing.T) {
	t.Parallel()
	_, err := node.Open(t.Context(), node.Config{
		DataDir: offline.NewerDirectory(t), Name: "n1", HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", FreeFloorBytes: -1,
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}, func(*node.Service) node.Handlers { return node.Handlers{} })
	statetest.AssertNeedsNewerVersion(t, "start", err)
}
