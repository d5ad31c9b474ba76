package node_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

func withAutoInit(c *node.Config) { c.Init.Auto = true }

// TestAutoInitSurvivesAnInterruption stops a node between saving its keys and creating the account. A scope that
// the cluster refuses keeps it there.
func TestAutoInitSurvivesAnInterruption(t *testing.T) {
	t.Parallel()
	dir, secret := t.TempDir(), cluster.NewSecret()
	file := filepath.Join(dir, datadir.KeysFile)
	n := must(node.Open(t.Context(), node.Config{
		DataDir: dir, Name: "n", Secret: []byte(secret), HTTP: "127.0.0.1:0", RPC: freeAddr(t), Gossip: freeAddr(t),
		FreeFloorBytes: -1, CacheBytes: 8 << 20, RaftMultiplier: testenv.RaftMultiplierFor(1),
		Init: node.InitConfig{Auto: true, ExtraScopes: []string{"unknown"}},
	}, plain))(t)

	hasKeys := func() bool {
		info, err := os.Stat(file)
		return err == nil && info.Mode().Perm() == 0o600
	}
	waitUntil(t, "the keys are saved", hasKeys)
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "a second attempt saves keys", hasKeys)

	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	if err := n.Service().AwaitInit(impatient); storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("a node without an account admits requests: %v", err)
	}
	closeNode(t, n)
	saved := string(must(os.ReadFile(file))(t))

	n = openIn(t, dir, secret, withAutoInit)
	defer closeNode(t, n)
	s := n.Service()
	id := strings.TrimPrefix(strings.Fields(saved)[1], "AWS_ACCESS_KEY_ID=")
	if _, key, err := s.Accounts.Key(t.Context(), id); err != nil || !strings.HasSuffix(saved, "AWS_SECRET_ACCESS_KEY="+key+"\n") {
		t.Errorf("the account does not have the saved key: %v", err)
	}
	if !s.Objects.Knows("files") || !s.Accounts.IsPrivateServer() {
		t.Error("the node is ready, but is not a private server with a bucket")
	}
}

func TestAutoInitGeneratesNoUnusedKeys(t *testing.T) {
	t.Parallel()
	dir, secret := t.TempDir(), cluster.NewSecret()
	for _, options := range []node.InitConfig{firstKey, {}} {
		options.Auto = true
		n := openIn(t, dir, secret, func(c *node.Config) { c.Init = options })
		if len(accountsOf(t, n)) != 1 || n.Service().Objects.Knows("files") {
			t.Error("the node does not have only the chosen account and buckets")
		}
		closeNode(t, n)

		if _, err := os.Stat(filepath.Join(dir, datadir.KeysFile)); err == nil {
			t.Fatal("the node has saved keys that no account has")
		}
	}
}
