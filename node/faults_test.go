package node_test

import (
	"context"
	"errors"
	"sync"
	"testing"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/testcluster/testenv"
)

// TestFaultsWhileWaiting reports faults from several goroutines. Failed must still
// yield the fault that WaitReady returned, and a second fault must not block.
func TestFaultsWhileWaiting(t *testing.T) {
	t.Parallel()
	n, err := node.Open(t.Context(), node.Config{
		DataDir: t.TempDir(), Secret: []byte(cluster.NewSecret()), FreeFloorBytes: -1, CacheBytes: 8 << 20,
		HTTP: "127.0.0.1:0", RPC: freeAddr(t), Gossip: freeAddr(t), Logger: testLogger(0),
		Join: []string{freeAddr(t)}, BootstrapExpect: 3, // the others never come
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}, plain)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Close(context.Background()) }()
	ctx, cancel := context.WithCancel(t.Context())
	var others sync.WaitGroup
	for range 4 {
		others.Go(func() {
			for ctx.Err() == nil {
				n.End(errors.New("a fault"))
			}
		})
	}
	for range 100 {
		if err := n.WaitReady(t.Context()); err == nil {
			t.Error("a node that can't go on is ready")
		}
	}
	cancel()
	others.Wait()
	select {
	case err := <-n.Failed():
		if err == nil {
			t.Error("the fault has no error")
		}
	default:
		t.Error("the fault is gone")
	}
}
