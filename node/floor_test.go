//go:build !quick

package node_test

import (
	"context"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/api"
	"ringbin/api/admin"
	"ringbin/api/hashbin"
	"ringbin/api/jsonbin"
	"ringbin/api/paste69"
	"ringbin/api/pastewizard"
	"ringbin/api/web"
	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// belowFloor configures a node that reports the level of a release before the previous one.
func belowFloor(c *node.Config) { c.Level, c.Version = new(meta.LevelFloor-1), "0.8" }

// openUnready opens a node on loopback with all its ports, and does not wait for it.
func openUnready(t *testing.T, secret string, changes ...func(*node.Config)) (*node.Node, error) {
	t.Helper()
	cfg := node.Config{
		DataDir: t.TempDir(), Secret: []byte(secret), HTTP: freeAddr(t), Admin: freeAddr(t), S3: freeAddr(t), RPC: freeAddr(t), Gossip: freeAddr(t),
		FreeFloorBytes: -1, CacheBytes: 8 << 20, RaftMultiplier: testenv.RaftMultiplierFor(3),
	}
	for _, change := range changes {
		change(&cfg)
	}
	n, err := node.Open(t.Context(), cfg, api.New)
	if err == nil {
		t.Cleanup(func() {
			killed, cancel := context.WithCancel(context.Background())
			cancel()
			_ = n.Close(killed) // a test may have closed it
		})
	}
	return n, err
}

func waitsForOlderNodes(n *node.Node) bool {
	return slices.ContainsFunc(n.Service().Health().Reasons, func(r health.Reason) bool { return r.Code == health.CodeOlderNode })
}

func statusAsOperator(t *testing.T, n *node.Node, method, addr, path string) int {
	t.Helper()
	r := must(http.NewRequestWithContext(t.Context(), method, "http://"+addr+path, strings.NewReader("{}")))(t)
	r.Header.Set("Authorization", "Bearer "+n.AdminToken())
	response, err := (&http.Client{Timeout: time.Minute}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	return response.StatusCode
}

func TestNoRouteIsServedBelowTheFloor(t *testing.T) {
	t.Parallel()
	n := must(openUnready(t, cluster.NewSecret(), belowFloor))(t)
	waitUntil(t, "the node waits", func() bool { return waitsForOlderNodes(n) })

	byAPI := hashbin.New(n.Service())
	admin.AddRoutes(byAPI, n.Service())
	routes := slices.Concat(byAPI.Routes(), paste69.Routes(), jsonbin.Routes(), pastewizard.Routes(), pastewizard.PageRoutes())
	for _, path := range []string{"/admin", "/dashboard", "/static/site.css", "/openapi/hashbin.yaml", "/bucket/key"} {
		routes = append(routes, web.Route{Method: http.MethodGet, Pattern: path}, web.Route{Method: http.MethodPut, Pattern: path})
	}
	routes = append(routes, web.Route{Method: http.MethodPut, Pattern: "/healthz"}) // uploads a file of that name

	at, operand := n.Addresses(), regexp.MustCompile(`[:*]\w+`)
	for _, route := range routes {
		path := operand.ReplaceAllString(route.Pattern, "x")
		ports := []string{at.HTTP, at.S3}
		if strings.HasPrefix(path, "/api/admin/") {
			ports = append(ports, at.Admin)
		}
		if route.Method == http.MethodGet && path == "/api/admin/cluster" {
			continue
		}
		for _, addr := range ports {
			if status := statusAsOperator(t, n, route.Method, addr, path); status != http.StatusServiceUnavailable {
				t.Errorf("%s %s at %s: status %d", route.Method, path, addr, status)
			}
		}
	}

	for _, addr := range []string{at.HTTP, at.Admin} {
		for path, want := range map[string]int{"/livez": http.StatusOK, "/api/admin/cluster": http.StatusOK, "/readyz": http.StatusServiceUnavailable} {
			if status := statusAsOperator(t, n, http.MethodGet, addr, path); status != want {
				t.Errorf("%s at %s: status %d, want %d", path, addr, status, want)
			}
		}
	}
	if status := statusAsOperator(t, n, http.MethodGet, at.Admin, "/metrics"); status != http.StatusOK {
		t.Errorf("the metrics: status %d", status)
	}
	if level, _ := n.Levels(); level != meta.LevelReleased || n.HasSettings() {
		t.Errorf("the node is at level %d, or has stored settings", level)
	}
}

// TestStatusBelowTheFloorWithoutAQuorum restarts one node of three after a power failure, first with its metadata and
// then without.
func TestStatusBelowTheFloorWithoutAQuorum(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Disks: true})
		_, key := c.Account(1000)
		c.LosePower(0, nil, 0, 1, 2)
		c.Restart(0)
		if err := c.Node(0).Service().AwaitFloor(t.Context()); err != nil {
			t.Errorf("the power failure has closed the gate: %v", err)
		}

		c.Kill(0)
		if err := c.Disk(0).Wipe(datadir.Meta); err != nil {
			t.Fatal(err)
		}
		c.Restart(0)
		time.Sleep(time.Minute)

		s := c.Status(0)
		isLeaderless := slices.ContainsFunc(s.Findings, func(f health.Finding) bool { return f.Code == health.CodeNoLeader })
		if meta.Level(s.Level) >= meta.LevelFloor || !isLeaderless {
			t.Fatalf("level %d, findings %+v", s.Level, s.Findings)
		}
		a := must(c.Operator(0).Do(http.MethodGet, "/healthz", nil, nil))(t)
		if !strings.Contains(string(a.Body), health.CodeNoLeader) || !strings.Contains(string(a.Body), `"ready":false`) {
			t.Errorf("health: %s", a.Body)
		}
		// Without the gate, the empty metadata would make the key unknown.
		if a := must(c.Client(0, key).Do(http.MethodGet, "/api/balance", nil, nil))(t); a.Status != http.StatusServiceUnavailable {
			t.Errorf("the balance: %d %s", a.Status, a.Body)
		}

		c.Restart(1)
		c.Restart(2)
		c.WaitReady()
		if a := must(c.Client(0, key).Do(http.MethodGet, "/api/balance", nil, nil))(t); a.Status != http.StatusOK {
			t.Errorf("the balance with a quorum: %d %s", a.Status, a.Body)
		}
	})
}

func TestBlankNodeRefusesAnOlderClusterThatAppearsLater(t *testing.T) {
	t.Parallel()
	secret, older := cluster.NewSecret(), freeAddr(t)
	blank := must(openUnready(t, secret, func(c *node.Config) { c.Join = []string{older} }))(t)
	member := must(openUnready(t, secret, belowFloor, func(c *node.Config) { c.RPC, c.Name = older, "elder" }))(t)

	select {
	case err := <-blank.Failed():
		wantBothWays(t, err)
	case <-time.After(testenv.Scale(time.Minute)):
		t.Fatal("the blank node keeps running")
	}
	if member.IsMember(blank.ID()) {
		t.Error("the blank node has joined")
	}

	_, err := openUnready(t, secret, func(c *node.Config) { c.Join = []string{older} })
	wantCode(t, "the start", err, storage.KindUnavailable, health.CodeOlderNode)
	wantBothWays(t, err)
}

func wantBothWays(t *testing.T, err error) {
	t.Helper()
	for _, part := range []string{"elder (version 0.8)", "stop all nodes", "upgrade the cluster to " + meta.LevelFloor.Release()} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%v lacks %q", err, part)
		}
	}
}

// TestOlderNodeCannotKeepAnUpgradedOneDown covers a power failure after which a forgotten machine boots first.
func TestOlderNodeCannotKeepAnUpgradedOneDown(t *testing.T) {
	t.Parallel()
	secret, dir, older := cluster.NewSecret(), t.TempDir(), freeAddr(t)
	closeNode(t, openIn(t, dir, secret, func(*node.Config) {}))

	must(openUnready(t, secret, belowFloor, func(c *node.Config) { c.RPC = older }))(t)
	if _, err := openUnready(t, secret, func(c *node.Config) { c.DataDir, c.Join = dir, []string{older} }); err != nil {
		t.Error(err)
	}
}

func TestOlderBlankNodeRefusesNobody(t *testing.T) {
	t.Parallel()
	secret, older := cluster.NewSecret(), freeAddr(t)
	must(openUnready(t, secret, belowFloor, func(c *node.Config) { c.RPC, c.Join = older, []string{freeAddr(t)} }))(t)
	if _, err := openUnready(t, secret, func(c *node.Config) { c.Join = []string{older} }); err != nil {
		t.Error(err)
	}
}

func TestWaitingNodeLeavesTheBackupAlone(t *testing.T) {
	t.Parallel()
	target := t.TempDir()
	n := must(openUnready(t, cluster.NewSecret(), belowFloor, func(c *node.Config) {
		c.Backup = node.BackupSchedule{To: target, Follow: true}
	}))(t)
	waitUntil(t, "the node leads and waits", func() bool { return n.IsLeader() && waitsForOlderNodes(n) })

	closeNode(t, n)
	if files := must(os.ReadDir(target))(t); len(files) > 0 {
		t.Errorf("the target has %v", files)
	}
}

func TestEachSupportedLevelNamesARelease(t *testing.T) {
	t.Parallel()
	for level := meta.LevelFloor; level <= meta.LevelNewest; level++ {
		if level.Release() == "" {
			t.Errorf("no release is named for level %d", level)
		}
	}
}
