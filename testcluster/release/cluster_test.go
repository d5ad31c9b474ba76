//go:build !quick

package release_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/api"
	"ringbin/cluster/peer"
	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/health"
	"ringbin/node/httpserver"
	"ringbin/storage"
	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/internal/simnet"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

const (
	clusterSize = 3
	anyPort     = "127.0.0.1:0"
	codingWait  = 2 * time.Minute
)

// clusterStage describes an archive with the data directories and drives of a whole cluster.
type clusterStage struct {
	reads    []string         // the dialogues that read its data
	schemes  []storage.Scheme // that its large contents have, sorted
	target   storage.Scheme   // the value of erasure_coding
	contents int              // large ones
}

// clusterStages names the archives of a cluster. A third one, "backup", was made at the first stage.
var clusterStages = map[string]clusterStage{
	// Stopped when all large content was coded, and before the rotation of the secret.
	"coded": {[]string{"read"}, []storage.Scheme{storage.Scheme42}, storage.Scheme42, 8},
	// Killed during the conversion to another scheme, and before the last step of the rotation.
	"converting": {[]string{"read", "read-late"}, []storage.Scheme{storage.Replicated, storage.Scheme33, storage.Scheme42}, storage.Scheme33, 9},
}

// clusterFixtures returns the fixtures with several nodes, which releases have since 1.2.0.
func clusterFixtures(t *testing.T) map[string]*fixture {
	t.Helper()
	return loadFixtures(t, "testdata/*/cluster/*.json")
}

// memberPaths returns the data directory and the drives of a node in the folder that an archive of [clusterStages] contains.
func memberPaths(root string, i int) (dir string, drives []string) {
	return machinePaths(filepath.Join(root, fmt.Sprint("n", i)))
}

// TestFixtureClusters opens the clusters of releases. Any two nodes must serve all content, which needs the parity that the
// release computed. All three must finish the conversion and the rotation, and then do without the old shards and secret.
func TestFixtureClusters(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, f := range clusterFixtures(t) {
		for archive, stage := range clusterStages {
			t.Run(name+"-"+archive, func(t *testing.T) { f.checkCluster(t, extractArchive(t, f.archive(archive)), stage) })
		}
	}
}

func (f *fixture) checkCluster(t *testing.T, root string, stage clusterStage) {
	t.Helper()
	began := time.Now()
	clock := func() time.Time { return f.Time.Add(time.Since(began)) }
	step := func(name, secret string, members []int, check func(*testing.T, []*node.Node)) {
		t.Helper()
		passed := t.Run(name, func(t *testing.T) {
			nodes := f.openMembers(t, root, members, func(c *node.Config) { c.Secret, c.Clock = []byte(secret), clock })
			check(t, nodes)
			for _, read := range stage.reads {
				f.play(t, attachNode(nodes[0]), f.script(read))
			}
		})
		if !passed {
			t.FailNow()
		}
	}
	for _, pair := range [][]int{{0, 1}, {1, 2}, {2, 0}} { // no content is converted while a member is down
		step(fmt.Sprint("nodes ", pair), f.bothSecrets(), pair, stage.checkSchemes)
	}
	step("all nodes", f.bothSecrets(), []int{0, 1, 2}, func(t *testing.T, nodes []*node.Node) {
		t.Helper()
		stage.finishConversion(t, nodes)
		for _, n := range nodes {
			wait.Until(t, codingWait, "retirement of the old secret", func() string {
				if report := adminGet(t, n.Addresses().Admin, "/healthz"); !strings.Contains(report, health.CodeSecretRetired) {
					return report
				}
				return ""
			})
		}
	})
	for i := range clusterSize {
		dir, _ := memberPaths(root, i)
		fsck(t, dir)
	}
	step("new secret only", f.Secret, []int{1, 2}, func(*testing.T, []*node.Node) {})
}

// checkSchemes checks that the large contents have the forms in which the release left them.
func (s clusterStage) checkSchemes(t *testing.T, nodes []*node.Node) {
	t.Helper()
	if got := schemesInUse(t, nodes[0]); !slices.Equal(got, s.schemes) {
		t.Errorf("the large contents have the schemes %v, want %v", got, s.schemes)
	}
}

// schemesInUse returns the schemes that large contents have, sorted.
func schemesInUse(t *testing.T, n *node.Node) []storage.Scheme {
	t.Helper()
	if err := n.CatchUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	names, err := n.Catalogued(nil, 1000)
	if err != nil {
		t.Fatal(err)
	}
	found := map[storage.Scheme]bool{}
	for _, name := range names {
		if name.ContentSize() >= storage.CodedMin {
			found[name.Scheme()] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// finishConversion waits until the nodes store the shards of the target scheme, and no other form of large content.
func (s clusterStage) finishConversion(t *testing.T, nodes []*node.Node) {
	t.Helper()
	wait.For(t, codingWait, "conversion without the operator's help", func() bool {
		return !slices.ContainsFunc(schemesInUse(t, nodes[0]), func(other storage.Scheme) bool { return other.IsCoded() && other != s.target })
	})
	// Replicas are coded, and old forms are erased, only after a grace period.
	attachNode(nodes[0]).Call(t, http.MethodPatch, "/api/admin/settings", nodes[0].AdminToken(), `{"deletion_grace_seconds": 2}`)
	for _, n := range nodes {
		for _, d := range n.Drives() { // the data directory has moved, so nothing is erased on them until then
			if _, err := n.Service().Operations.ReclaimOwnDrive(t.Context(), peer.ReclaimDriveRequest{Path: d.Path, Confirm: true}); err != nil {
				t.Fatal(err)
			}
		}
	}
	wait.Until(t, codingWait, "end of the conversion", func() string {
		stored := map[storage.Scheme]int{}
		for _, n := range nodes {
			held, err := n.Held(nil, 1000)
			if err != nil {
				t.Fatal(err)
			}
			for _, b := range held {
				if b.CID.ContentSize() >= storage.CodedMin {
					stored[b.CID.Scheme()]++
				}
			}
		}
		if len(stored) != 1 || stored[s.target] != s.contents*storage.ShardCount {
			return fmt.Sprintf("the blobs by scheme are %v, and the first coder reports %+v", stored, nodes[0].Coding())
		}
		return ""
	})
}

// memberNetwork keeps the traffic between members in memory. They can then use their stored addresses, whose ports may
// now belong to other programs. Clients connect through real ports.
type memberNetwork struct{ *simnet.Host }

func (n memberNetwork) Listen(ctx context.Context, network, addr string) (net.Listener, error) {
	if addr == anyPort {
		return httpserver.System{}.Listen(ctx, network, addr)
	}
	return n.Host.Listen(ctx, network, addr)
}

// openMembers starts some nodes of a cluster, and returns once they are ready. They run until the test ends.
func (f *fixture) openMembers(t *testing.T, root string, members []int, configure func(*node.Config)) []*node.Node {
	t.Helper()
	return f.openMembersIn(t, simnet.New(testenv.Rand(t)), root, members, configure)
}

// openMembersIn is [fixture.openMembers] for a network in which other members may run.
func (f *fixture) openMembersIn(t *testing.T, network *simnet.Network, root string, members []int, configure func(*node.Config)) (nodes []*node.Node) {
	t.Helper()
	for _, i := range members {
		log := &dialogue.LogBuffer{}
		cfg := node.Config{
			HTTP: anyPort, Admin: anyPort, RPC: f.Members[i], Gossip: f.Members[i], Join: f.Members, Network: memberNetwork{network.Start(i)},
			FreeFloorBytes: -1, CacheBytes: 1 << 20, CollectEvery: time.Second, Version: "test", Logger: slog.New(slog.NewTextHandler(log, nil)),
			RaftMultiplier: testenv.RaftMultiplierFor(len(f.Members)),
		}
		cfg.DataDir, cfg.Drives = memberPaths(root, i)
		configure(&cfg)
		n, err := node.Open(t.Context(), cfg, api.New)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(codingWait))
			defer cancel()
			if err := n.Close(ctx); err != nil {
				t.Error(err)
			}
			if t.Failed() {
				t.Logf("the log of node %d:\n%s", i, log)
			}
		})
		nodes = append(nodes, n)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Scale(codingWait))
	defer cancel()
	for _, n := range nodes {
		if err := n.WaitReady(ctx); err != nil {
			t.Fatal(err)
		}
	}
	requireFloor(t, nodes[0])
	unfollowReleasedBackups(t, nodes[0])
	return nodes
}

func attachNode(n *node.Node) *dialogue.Fixture {
	return data.Attach(dialogue.Process{HTTP: n.Addresses().HTTP, Admin: n.Addresses().Admin, Operator: n.AdminToken()})
}

// TestFixtureClusterBackups restores the backup of a coded cluster onto one node. It was made before the rotation, so
// it needs the retired secret.
func TestFixtureClusterBackups(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, f := range clusterFixtures(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := backup.Restore(t.Context(), backup.RestoreOptions{
				Dir: extractArchive(t, f.archive("backup")), DataDir: filepath.Join(t.TempDir(), "restored"), Secret: []byte(f.Secret),
			})
			if err == nil || !strings.Contains(err.Error(), "cluster secret") {
				t.Errorf("a restore without the retired secret: %v", err)
			}
			f.Secret = f.bothSecrets()
			f.check(t, f.restore(t, "backup", backup.Access{}), f.script("read"))
		})
	}
}
