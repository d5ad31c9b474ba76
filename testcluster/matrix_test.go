//go:build !quick

package testcluster_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"ringbin/api"
	"ringbin/cluster"
	"ringbin/node"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// pairsDefault is the number of pairs of faults that the matrix tries after the
// single ones.
const pairsDefault = 20

// matrixLoad returns the load that runs during a row of the matrix.
func matrixLoad(seed uint64) testcluster.Chaos { return testcluster.Chaos{Seed: seed, Spenders: 3} }

// TestFaultMatrix causes each fault alone, on the leader, on a follower and on an
// owner. Then it causes random pairs of faults at the same time. All checks run
// after each row. RINGBIN_MATRIX=1 enables the test, and RINGBIN_MATRIX_PAIRS
// sets the number of pairs.
func TestFaultMatrix(t *testing.T) {
	if os.Getenv("RINGBIN_MATRIX") == "" {
		t.Skip("takes many minutes: make matrix runs it")
	}
	seed := testenv.Seed(t)
	targets := []testcluster.Target{testcluster.Leader, testcluster.Follower, testcluster.Owner}
	for i, f := range testcluster.Faults {
		for _, target := range targets {
			if f.Single && target != testcluster.Leader {
				continue
			}
			t.Run(f.Name+"/"+string(target), func(t *testing.T) {
				t.Parallel()
				c := testcluster.Start(t, 3, allFaultsOptions)
				c.RunFaults(matrixLoad(seed+uint64(i)), []testcluster.Fault{f}, []testcluster.Target{target})
			})
		}
	}
	pairs := pairsDefault
	if n, err := strconv.Atoi(os.Getenv("RINGBIN_MATRIX_PAIRS")); err == nil {
		pairs = n
	}
	r := rand.New(rand.NewPCG(seed, 3))
	for i := range pairs {
		a, b := testcluster.Faults[r.IntN(len(testcluster.Faults))], testcluster.Faults[r.IntN(len(testcluster.Faults))]
		at := []testcluster.Target{targets[r.IntN(3)], targets[r.IntN(3)]}
		if a.Whole || b.Whole {
			continue // a wiped disk or a destroyed drive together with another loss may lose content, which is not a bug
		}
		if b.Name == "rolling restart" { // it waits until all nodes are ready, which another fault can prevent
			a, b = b, a
		}
		t.Run(fmt.Sprintf("%s of the %s and %s of the %s", a.Name, at[0], b.Name, at[1]), func(t *testing.T) {
			t.Parallel()
			c := testcluster.Start(t, 3, allFaultsOptions)
			c.RunFaults(matrixLoad(seed+uint64(1000+i)), []testcluster.Fault{a, b}, at)
		})
	}
}

func TestNodeRestartsAfterItsDiskHasStalled(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	pair := slices.DeleteFunc(slices.Clone(testcluster.Faults), func(f testcluster.Fault) bool { return f.Name != "power loss" && f.Name != "stalled disk" })
	c := testcluster.Start(t, 3, allFaultsOptions)
	c.RunFaults(matrixLoad(testenv.Seed(t)), pair, []testcluster.Target{testcluster.Leader, testcluster.Leader})
}

// TestBridge splits five nodes into two pairs that can't reach each other. The
// fifth node reaches all. Writes must go on.
func TestBridge(t *testing.T) {
	onlyInChaos(t)
	seed := testenv.Seed(t)
	c := testcluster.Start(t, 5, chaosOptions)
	w := c.StartWorkload(4, seed)
	w.More(10)
	for _, i := range []int{1, 2} {
		for _, j := range []int{3, 4} {
			c.Partition(i, j)
			c.Partition(j, i)
		}
	}
	w.More(30)
	report(t, c, w, seed)
}

// TestLeaderAmongNonVoters cuts the leader off from all other voters, but not from members without
// a vote. It must not act as a leader any more (invariant I4).
func TestLeaderAmongNonVoters(t *testing.T) {
	onlyInChaos(t)
	seed := testenv.Seed(t)
	o := chaosOptions
	o.Joining = 2
	c := testcluster.Start(t, 3, o)
	w := c.StartWorkload(4, seed)
	for range 3 {
		w.More(10)
		leader := c.WaitLeader()
		for i := range 3 {
			if i != leader {
				c.Partition(i, leader)
				c.Partition(leader, i)
			}
		}
		w.More(20)
		c.Heal()
	}
	report(t, c, w, seed)
}

// TestRemovedNodeComesBack starts a removed node on its old disk. The cluster must refuse it
// (invariant I15) and keep its ring.
func TestRemovedNodeComesBack(t *testing.T) {
	onlyInChaos(t)
	runBesideOthers(t)
	c := testcluster.Start(t, 4, testcluster.Options{})
	_, key := c.Account(1000)
	if _, _, err := c.Client(0, key).Put(content(1, 500), 30); err != nil {
		t.Fatal(err)
	}
	c.WaitConverged()
	c.Kill(3)
	c.WaitLeader()
	c.Remove(3, 0)
	c.WaitConverged()
	before, _ := c.Node(0).Rings()
	cfg := c.Config(3)
	n, err := node.Open(context.Background(), cfg, api.New)
	if err == nil {
		defer func() { _ = n.Close(context.Background()) }()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := n.WaitReady(ctx); err == nil {
			t.Error("I15: a removed node serves again")
		}
	}
	for i := range 5 {
		if _, _, err := c.Client(i%3, key).Put(content(uint64(10+i), 500), 30); err != nil {
			t.Errorf("an upload while a removed node knocks: %v", err)
		}
	}
	if cur, next := c.Node(0).Rings(); next != nil || cur.Version != before.Version || len(cur.Nodes) != 3 {
		t.Errorf("I11: a removed node changed the ring")
	}
}

// TestUnknownNodeIsIgnored starts a node with another cluster secret. It must not
// join or change anything.
func TestUnknownNodeIsIgnored(t *testing.T) {
	onlyInChaos(t)
	runBesideOthers(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(1000)
	before, _ := c.Node(0).Rings()
	cfg := c.Config(0)
	join := []string{cfg.RPC}
	cfg.Secret, cfg.Join, cfg.BootstrapExpect = []byte(cluster.NewSecret()), join, 0
	cfg.DataDir, cfg.Name = filepath.Join(t.TempDir(), "stranger"), "stranger"
	cfg.HTTP, cfg.RPC, cfg.Gossip = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	cfg.Network = nil
	n, err := node.Open(context.Background(), cfg, api.New)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	if err := n.WaitReady(ctx); err == nil {
		t.Error("a node with another secret joined")
	}
	a, err := c.Operator(1).Do(http.MethodGet, "/api/admin/cluster", nil, nil)
	if err != nil || bytes.Contains(a.Body, []byte("stranger")) {
		t.Errorf("the stranger is known: %v %s", err, a.Body)
	}
	if _, _, err := c.Client(1, key).Put(content(1, 500), 30); err != nil {
		t.Error(err)
	}
	if cur, _ := c.Node(0).Rings(); cur.Version != before.Version {
		t.Error("I11: a stranger changed the ring")
	}
	gone, done := context.WithCancel(context.Background())
	done()
	if err := n.Close(gone); err != nil {
		t.Error(err)
	}
}
