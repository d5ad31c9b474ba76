//go:build !quick

package testcluster_test

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
	"ringbin/testcluster/workload"
)

// fullKind is one way to fill three nodes. The rate makes their rebalance outlast a few faults.
type fullKind struct {
	name           string
	contents, size int
	drives, coded  bool
	rate           int64
}

var fullKinds = []fullKind{
	{name: "small blobs", contents: 60, size: 20_000, rate: 64 << 10},
	{name: "large blobs", contents: 12, size: 520 << 10, rate: 256 << 10},
	{name: "drives", contents: 12, size: 520 << 10, drives: true, rate: 256 << 10},
	{name: "drives and coding", contents: 4, size: codedBytes, drives: true, coded: true, rate: 256 << 10},
}

// growthTotals adds up the simulations of a run.
type growthTotals struct {
	cuts, cutsOfAll, lostNodes, lostDrives int
	erased                                 int64
}

// growthRig is one simulation in which a full cluster grows.
type growthRig struct {
	*codedRig

	kind  fullKind
	total *growthTotals
}

// TestSimFullClusterGrows adds one or three nodes to three full ones, which erase what has moved without a grace period
// (invariants I1, I13). Meanwhile the power fails, and a node or its drive is lost for good. RINGBIN_GROWTHS sets the
// number of simulations.
func TestSimFullClusterGrows(t *testing.T) {
	testenv.Long(t)
	runs, err := strconv.Atoi(cmp.Or(os.Getenv("RINGBIN_GROWTHS"), strconv.Itoa(len(fullKinds))))
	if err != nil {
		t.Fatalf("RINGBIN_GROWTHS: %v", err)
	}

	var total growthTotals
	first, done := simSeed(t), 0
	for ; done < runs && !t.Failed(); done++ {
		seed := first + uint64(done)
		kind := fullKinds[seed%uint64(len(fullKinds))]
		t.Run(fmt.Sprintf("seed %d, %s", seed, kind.name), func(t *testing.T) {
			testcluster.Simulate(t, seed, func(t *testing.T) {
				t.Helper()
				startFull(t, kind, &total).growThroughFaults()
			})
		})
	}
	t.Logf("%d growths: %d power cuts, %d of all nodes; %d nodes and %d drives lost; %d leftovers were erased before such a loss",
		done, total.cuts, total.cutsOfAll, total.lostNodes, total.lostDrives, total.erased)
	if total.erased == 0 {
		t.Error("no leftover was erased")
	}
}

func startFull(t *testing.T, kind fullKind, total *growthTotals) *growthRig {
	t.Helper()
	o := testcluster.Options{Later: 1 + 2*testcluster.SimOf(t).Rand(2), Configure: func(i int, cfg *node.Config) {
		cfg.CacheBytes = 64 << 10 // no cache hides a loss
		if i >= 3 {
			cfg.RebalanceRate = kind.rate
		}
	}}
	if kind.drives {
		o.Drives = func(int) []int64 { return []int64{driveBytes} }
	}

	rig := &driveRig{Cluster: testcluster.Start(t, 3, o), t: t}
	c := &growthRig{codedRig: &codedRig{driveRig: rig, contents: map[storage.CID][]byte{}}, kind: kind, total: total}
	c.Configure(`{"rate_limit_ip_per_minute":0,"rate_limit_key_per_minute":0}`)
	_, c.key = c.Account(simOpening)
	for range kind.contents {
		c.upload(content(uint64(c.Sim().Rand(1<<30)), kind.size))
	}
	if kind.coded {
		c.Code(storage.Scheme42)
	}
	c.WaitConverged()
	c.setFull(true)
	return c
}

func (c *growthRig) setFull(full bool) {
	for i := range 3 {
		switch {
		case !c.kind.drives:
			c.Sim().FullDisk(i, full)
		case full:
			c.FillDrive(i, 0)
		default:
			c.HealDrives(i)
		}
	}
	for _, i := range c.running() {
		c.Node(i).ProbeDrives(c.t.Context())
	}
}

func (c *growthRig) growThroughFaults() {
	sim, before := c.Sim(), c.countOnFounders()
	for i := 3; i < c.Len(); i++ {
		c.Join(i)
	}
	c.WaitReady()

	pause := func() { time.Sleep(time.Duration(sim.Rand(12_000)) * time.Millisecond) }
	for range 1 + sim.Rand(2) {
		pause()
		c.cutPower()
	}
	pause()
	c.total.erased += before - c.countOnFounders()
	c.loseNodeOrDrive()
	pause()
	c.cutPower()

	// The founders are still full, so nothing has been repaired on them.
	c.readAll(c.running()[0])
	c.readAll(c.running()[len(c.running())-1])

	c.setFull(false)
	wait.For(c.t, 5*time.Minute, "the end of the slow rebalance", c.Node(c.running()[0]).Placed)
	c.WaitConverged()
}

// countOnFounders returns the blobs that the first three nodes store. They are full, so the number can only fall.
func (c *growthRig) countOnFounders() (blobs int64) {
	for i := range 3 {
		c.WaitFor("a count of the blobs", func() bool { return c.Node(i).StoreStats().Counted })
		blobs += c.Node(i).StoreStats().Blobs
	}
	return blobs
}

func (c *growthRig) cutPower() {
	victims := c.running()
	if c.Sim().Rand(3) == 0 {
		c.total.cutsOfAll++
	} else {
		victims = []int{victims[c.Sim().Rand(len(victims))]}
	}
	c.total.cuts++

	c.PowerLossOf(victims...)
	for _, i := range victims {
		c.Restart(i)
	}
	c.awaitRunningNodes()
}

func (c *growthRig) awaitRunningNodes() {
	for _, i := range c.running() {
		c.WaitFor("a ready node", func() bool { return c.CatchUp(c.t.Context(), i) == nil })
	}
}

// loseNodeOrDrive destroys all content of one node, which may be old or new.
func (c *growthRig) loseNodeOrDrive() {
	i := c.Sim().Rand(c.Len())
	if c.kind.drives && c.Sim().Rand(2) == 0 {
		c.total.lostDrives++
		c.Stop(i)
		c.ReplaceDrive(i, 0)
		c.Restart(i)
		return
	}

	c.total.lostNodes++
	c.Lose(i)
	c.awaitRunningNodes()
	c.Remove(i, c.running()[0])
}

// TestSimGrowthAndShrinkMoveTheMinimum grows a cluster from 3 to 15 nodes and shrinks it to 9, under writes. Each time,
// one rebalance must fetch at most 1.05 times what has changed its place.
func TestSimGrowthAndShrinkMoveTheMinimum(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Later: 12, Configure: func(_ int, cfg *node.Config) {
			cfg.RebalanceDelay = 0 // the default
			cfg.RebalanceRate = 64 << 10
		}})
		_, key := c.Account(10_000_000)
		preload(t, c, key, 0, 1500, 2000)
		c.WaitConverged()
		writers := c.StartWriters(workload.WritersOptions{N: 1, Size: 2000, Key: key, Pause: 200 * time.Millisecond, Nodes: []int{0, 1, 2}})

		mustMoveTheMinimum(t, c, 15, func() {
			for i := 3; i < 15; i++ {
				c.Join(i)
				time.Sleep(2 * time.Second)
			}
		})

		mustMoveTheMinimum(t, c, 9, func() {
			call(t, c.Operator(0), http.MethodPost, "/api/admin/cluster/leave", `{"nodes":["n9","n10","n11","n12","n13","n14"]}`, nil)
			if !c.Status(0).Rebalance.Pending {
				t.Error("the status does not announce the rebalance")
			}
		})
		for i := 9; i < 15; i++ {
			c.WaitLeft(i)
		}

		if err := writers.End(); err != nil {
			t.Error(err)
		}
		if refused, texts := writers.Refused(); refused > 0 {
			t.Errorf("%d uploads were refused: %s", refused, strings.Join(texts, "; "))
		}
		c.WaitConverged()
	})
}

// mustMoveTheMinimum makes a change after which n nodes store content. The minimum is the replicas that the members at
// the end of the rebalance have gained or lost, whichever joined or left, of the content from before its beginning.
func mustMoveTheMinimum(t *testing.T, c *testcluster.Cluster, n int, change func()) {
	t.Helper()
	old, _ := c.Node(0).Rings()
	fetched := map[int]int64{}
	for i := range c.Len() {
		if c.Running(i) != nil {
			fetched[i] = pulledBy(c, i)
		}
	}

	change()
	var next *storage.Ring
	c.WaitFor("the rebalance", func() bool {
		_, next = c.Node(0).Rings()
		return next != nil
	})
	contents := c.Acked()
	c.WaitFor("the end of the rebalance", func() bool {
		cur, _ := c.Node(0).Rings()
		return cur.Version >= next.Version
	})

	var moved, minimum int64
	for i := range n {
		moved += pulledBy(c, i) - fetched[i]
		if next.CountPartitions(c.ID(i)) == 0 {
			t.Errorf("node %d is no part of the first rebalance", i)
		}
	}
	for _, cid := range contents {
		joined := slices.DeleteFunc(next.OwnersOf(cid), func(o storage.RingNode) bool { return old.Stores(o.ID) })
		left := slices.DeleteFunc(old.OwnersOf(cid), func(o storage.RingNode) bool { return next.Stores(o.ID) })
		minimum += int64(max(len(joined), len(left))) * cid.Size()
	}

	t.Logf("%d -> %d nodes: %d bytes fetched for a minimum of %d: %.3f", len(old.Nodes), n, moved, minimum, float64(moved)/float64(minimum))
	if next.Version != old.Version+1 || float64(moved) > 1.05*float64(minimum) {
		t.Errorf("ring %d follows ring %d, and %d bytes moved where %d had to", next.Version, old.Version, moved, minimum)
	}
}

// TestSimLateNodeRestartsTheRebalance: a rebalance to four nodes does not finish once there are five.
func TestSimLateNodeRestartsTheRebalance(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Later: 2, Configure: slowly})
		_, key := c.Account(10_000_000)
		preload(t, c, key, 0, 400, 40_000)
		c.Join(3)
		c.WaitFor("the first fetches", func() bool { return pulledBy(c, 3) > 0 })
		c.Join(4)
		c.WaitConverged()

		held, err := c.Node(3).Holdings(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if fetched := pulledBy(c, 3); float64(fetched) > 1.15*float64(held.Live.Bytes) {
			t.Errorf("the first new node has fetched %d bytes, and keeps %d", fetched, held.Live.Bytes)
		}
	})
}

// TestSimLeftoversAreShownUntilTheyGo: nodes with enough space keep their leftovers, and follow a shorter grace period.
func TestSimLeftoversAreShownUntilTheyGo(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Later: 1})
		_, key := c.Account(10_000_000)
		preload(t, c, key, 0, 100, 1000)
		c.Join(3)
		placed(c, 0, 4)
		tomorrow := time.Now().Add(24 * time.Hour)
		time.Sleep(5 * time.Minute)

		var shown int64
		for _, m := range c.Status(3).Nodes[:3] {
			if m.Leftovers == nil || m.Leftovers.KeptUntil == nil || m.Leftovers.KeptUntil.Sub(tomorrow).Abs() > time.Minute {
				t.Fatalf("the leftovers of %s: %+v, want them kept until %v", m.Name, m.Leftovers, tomorrow)
			}
			shown += m.Leftovers.Bytes
		}
		if moved := pulledBy(c, 3); shown != moved {
			t.Errorf("%d bytes of leftovers are shown, and %d have moved", shown, moved)
		}

		c.SetGrace(time.Minute)
		wait.For(t, 5*time.Second, "the erasure", func() bool {
			return !slices.ContainsFunc(c.Status(0).Nodes, func(m operations.MemberStatus) bool { return m.Leftovers != nil })
		})
		if erased := erased(c, storage.FateMoved); erased*1000 != shown {
			t.Errorf("%d blobs were erased, and %d bytes shown", erased, shown)
		}
	})
}
