package node_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// TestEncryptingNodeCreatesNoSecret restarts a node without its secret, and then with the secret in its data directory.
func TestEncryptingNodeCreatesNoSecret(t *testing.T) {
	t.Parallel()
	log, secret := &sharedLog{}, []byte(cluster.NewSecret())
	cfg := node.Config{
		DataDir: t.TempDir(), Name: "n0", Secret: secret, HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", Admin: "127.0.0.1:0",
		FreeFloorBytes: -1, CacheBytes: 1 << 20, Logger: slog.New(slog.NewTextHandler(log, nil)),
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}
	n := must(node.Open(t.Context(), cfg, plain))(t)
	if err := n.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	setEncryption(t, n.Service(), meta.EncryptionAlways)
	if err := n.Close(t.Context()); err != nil {
		t.Fatal(err)
	}

	cfg.Secret = nil
	file := filepath.Join(cfg.DataDir, datadir.SecretFile)
	if _, err := node.Open(t.Context(), cfg, plain); err == nil || !strings.Contains(err.Error(), "--cluster-secret-file") {
		t.Fatal(err)
	}
	if _, err := os.Stat(file); !os.IsNotExist(err) {
		t.Fatal("the refused start left a secret:", err)
	}

	if err := os.WriteFile(file, secret, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := must(node.Open(t.Context(), cfg, plain))(t).Close(t.Context()); err != nil || strings.Count(log.String(), "stored with the data") != 1 {
		t.Error(err, log)
	}
}
