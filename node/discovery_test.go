package node_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// place is a data directory and the configuration of the node that runs there.
type place struct {
	t   *testing.T
	cfg node.Config
}

func newPlace(t *testing.T, secret string) *place {
	t.Helper()
	return &place{t: t, cfg: node.Config{
		DataDir: filepath.Join(t.TempDir(), "data"), Secret: []byte(secret), FreeFloorBytes: -1, CacheBytes: 8 << 20, Logger: testLogger(0),
		HTTP: "127.0.0.1:0", RPC: freeAddr(t), Gossip: freeAddr(t), Admin: "127.0.0.1:0",
	}}
}

// start runs the node with a --join line. stop ends it.
func (p *place) start(join ...string) (n *node.Node, stop func()) {
	p.t.Helper()
	p.cfg.Join = join
	p.cfg.RaftMultiplier = testenv.RaftMultiplierFor(2)
	n, err := node.Open(p.t.Context(), p.cfg, plain)
	if err != nil {
		p.t.Fatal(err)
	}
	stop = func() {
		ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(20*time.Second))
		defer cancel()
		if err := n.Close(ctx); err != nil {
			p.t.Error(err)
		}
	}
	p.t.Cleanup(stop)
	return n, stop
}

// served runs the node until it is ready, and then stops it.
func (p *place) served(join ...string) {
	p.t.Helper()
	n, stop := p.start(join...)
	waitServing(p.t, n)
	stop()
}

func waitServing(t *testing.T, n *node.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Scale(time.Minute))
	defer cancel()
	if err := n.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
}

func waitUntil(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(testenv.Scale(time.Minute)); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}

func hasReason(n *node.Node, code string) bool {
	return slices.ContainsFunc(n.Service().Health().Reasons, func(r health.Reason) bool { return r.Code == code })
}

// forgetJoin removes the --join line from node.json, as in the directory of an
// older version.
func (p *place) forgetJoin() {
	p.t.Helper()
	path := filepath.Join(p.cfg.DataDir, "node.json")
	b, err := os.ReadFile(path)
	if err != nil {
		p.t.Fatal(err)
	}
	var record map[string]any
	if err := json.Unmarshal(b, &record); err != nil {
		p.t.Fatal(err)
	}
	if _, there := record["join"]; !there {
		p.t.Fatalf("no join line in %s", b)
	}
	delete(record, "join")
	if b, err = json.Marshal(record); err == nil {
		err = os.WriteFile(path, b, 0o600)
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

// TestWrongCluster starts nodes with the --join addresses of another cluster. A
// node that ran alone before is not ready then, even if the other cluster does not
// answer after a restart. A node that had the same line before an upgrade stays
// ready. Addresses that do not answer change nothing.
func TestWrongCluster(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	secret := cluster.NewSecret()
	other := newPlace(t, secret)
	_, stopOther := other.start()

	tried, upgraded := newPlace(t, secret), newPlace(t, secret)
	tried.served()
	upgraded.served()
	upgraded.forgetJoin()

	n, stop := tried.start(other.cfg.RPC, tried.cfg.RPC)
	waitServing(t, n)
	if n.Service().Ready() || !n.Service().IsInWrongCluster() {
		t.Error("ready, although --join names another cluster")
	}
	waitUntil(t, "wrong_cluster in health", func() bool { return hasReason(n, "wrong_cluster") })
	if h := n.Service().Health(); h.Ready || h.Status != "unavailable" {
		t.Errorf("health: %+v", h)
	}

	old, stopOld := upgraded.start(other.cfg.RPC, upgraded.cfg.RPC)
	waitServing(t, old)
	waitUntil(t, "join_foreign in health", func() bool { return hasReason(old, "join_foreign") })
	if h := old.Service().Health(); !h.Ready || !old.Service().Ready() || old.Service().IsInWrongCluster() {
		t.Errorf("it was ready before the upgrade: %+v", h)
	}

	stop()
	stopOld()
	stopOther()
	n, stop = tried.start(tried.cfg.RPC, other.cfg.RPC)
	waitServing(t, n)
	if n.Service().Ready() {
		t.Error("ready again, since the other cluster does not answer")
	}
	stop()
	n, _ = tried.start(freeAddr(t))
	waitServing(t, n)
	waitUntil(t, "being ready with an address that does not answer", n.Service().Ready)
}

// TestCopiedDirectory checks that a second process with the id of a running node
// does not start. It finds the first one through --join, through the copied
// directory, or through another member. The first one continues.
func TestCopiedDirectory(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	secret := cluster.NewSecret()
	original, member := newPlace(t, secret), newPlace(t, secret)
	_, stop := original.start()
	first, stopMember := member.start(original.cfg.RPC)
	waitServing(t, first)
	stopMember()
	stop()
	copied := newPlace(t, secret)
	if err := os.CopyFS(copied.cfg.DataDir, os.DirFS(original.cfg.DataDir)); err != nil {
		t.Fatal(err)
	}
	was := original.cfg.RPC
	for _, c := range []struct {
		name string
		move bool
		join func() []string
	}{
		{"the directory remembers the first one", false, func() []string { return nil }},
		{"--join names it, and it has moved", true, func() []string { return []string{original.cfg.RPC, copied.cfg.RPC} }},
		{"another member knows it", true, func() []string { return []string{member.cfg.RPC} }},
	} {
		if c.move {
			original.cfg.RPC, original.cfg.Gossip = freeAddr(t), freeAddr(t)
		}
		n, stop := original.start(member.cfg.RPC)
		m, stopMember := member.start(original.cfg.RPC)
		waitServing(t, n)
		waitServing(t, m)
		copied.cfg.Join = c.join()
		copied.cfg.RaftMultiplier = testenv.RaftMultiplierFor(2)
		if second, err := node.Open(t.Context(), copied.cfg, plain); err == nil {
			t.Fatalf("%s: a second process with one id runs: %v", c.name, second.Close(t.Context()))
		} else if storage.CodeOf(err) != "data_dir_copied" || !strings.Contains(err.Error(), original.cfg.RPC) {
			t.Fatalf("%s: %v", c.name, err)
		}
		waitServing(t, n)
		stopMember()
		stop()
	}
	if was == original.cfg.RPC {
		t.Error("the original has not moved")
	}
}
