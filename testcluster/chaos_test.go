package testcluster_test

import (
	"cmp"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster"
	"ringbin/testcluster/internal/secondsite"
	"ringbin/testcluster/testenv"
)

// The length of a normal run with faults, and what it must show.
// RINGBIN_CHAOS_TIME asks for a longer run.
const (
	chaosShort   = 8 * time.Second
	chaosKinds   = 4
	retriedShort = 5

	chaosWhole   = 60 * time.Second // runs of this length must show every kind of fault
	retriedWhole = 100
	refillWhole  = 64 << 20
)

// longChaosGCPercent applies to longer runs than chaosWhole. Their disks take gigabytes of the heap, which the default
// would double. Files have no pointers, so the further collections are cheap.
const longChaosGCPercent = 25

// TestChaos causes faults one after the other, in a random order drawn from a
// seed, while clients work. All checks run at the end.
func TestChaos(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	o := testcluster.Chaos{Seed: testenv.Seed(t), Time: chaosShort, Spenders: 6, Kinds: chaosKinds, RetriedLeast: retriedShort, Moves: true}
	options := allFaultsOptions
	if s := os.Getenv("RINGBIN_CHAOS_TIME"); s != "" {
		d, err := time.ParseDuration(s)
		if err != nil {
			t.Fatalf("RINGBIN_CHAOS_TIME: %v", err)
		}
		o.Time = d
		if d >= chaosWhole {
			o.Kinds, o.RetriedLeast, o.RefillBytes = 0, retriedWhole, refillWhole
			options.Later = 1
		}
	}
	if o.Time > chaosWhole {
		previous := debug.SetGCPercent(longChaosGCPercent)
		defer debug.SetGCPercent(previous)
	}
	if s := os.Getenv("RINGBIN_CHAOS_FAULTS"); s != "" {
		o.Only = strings.Split(s, ",")
	}
	nodes, err := strconv.Atoi(cmp.Or(os.Getenv("RINGBIN_CHAOS_NODES"), "3"))
	if err != nil {
		t.Fatalf("RINGBIN_CHAOS_NODES: %v", err)
	}
	o.Coding = nodes >= 3
	c := testcluster.Start(t, nodes, options)
	checkStandby := startChaosStandby(t, c, o)
	rep := c.RunChaos(o)
	checkStandby()
	rep.Print(t.Output())
	if x := rep.Coding; o.Coding && o.Time >= chaosWhole && (x.Coded == 0 || x.Erased == 0) {
		t.Errorf("nothing was coded, or no replaced blob was erased, during the faults: %+v", x)
	}
	requireMoves(t, o, rep)
}

func requireMoves(t *testing.T, o testcluster.Chaos, rep testcluster.Report) {
	t.Helper()
	if o.Time >= chaosWhole && rep.Moves == 0 {
		t.Error("no folder was moved during the faults")
	}
}

// TestSimMoves runs the clients and faults of TestChaos in virtual time, where power losses also hit the Raft log.
func TestSimMoves(t *testing.T) {
	testenv.Long(t)
	o := testcluster.Chaos{Time: max(simTime(t), chaosShort), Kinds: chaosKinds, Moves: true}
	if o.Time >= chaosWhole {
		o.Kinds = 0
	}

	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		rep := testcluster.Start(t, 3, allFaultsOptions).RunChaos(o)
		rep.Print(t.Output())
		requireMoves(t, o, rep)
	})
}

// chaosOptions are the options of clusters that are tested with faults.
var chaosOptions = testcluster.Options{Disks: true, Journal: true}

// allFaultsOptions are the options of clusters to which each of [testcluster.Faults] can happen.
var allFaultsOptions = testcluster.Options{
	Disks: true, Journal: true, Drives: drivesOfMost,
	Configure: func(_ int, cfg *node.Config) { // faults last for seconds
		cfg.DriveTimeout, cfg.DriveCheckEvery = 3*time.Second, 200*time.Millisecond
	},
}

// drivesOfMost gives two of every three nodes two drives. No test fills them by uploads.
func drivesOfMost(i int) []int64 {
	if i%3 == 2 {
		return nil
	}
	return []int64{16 << 30, 24 << 30}
}

// chaosStandbyCuts is the number of times that the standby loses power. Each is followed by a promotion of its copy.
const chaosStandbyCuts = 6

// startChaosStandby lets a standby follow through the faults. The result waits until it has caught up, and checks it.
func startChaosStandby(t *testing.T, c *testcluster.Cluster, o testcluster.Chaos) (check func()) {
	t.Helper()
	site := secondsite.New(t, c, o.Seed, 1)
	site.Options.Source, site.Options.CollectEvery = site.Source(), 0
	if err := site.Start(); err != nil {
		t.Fatal(err)
	}
	var cutting sync.WaitGroup
	t.Cleanup(cutting.Wait)
	cutting.Go(func() {
		for i := 0; i < chaosStandbyCuts && !t.Failed(); i++ {
			time.Sleep(o.Time / chaosStandbyCuts)
			site.PowerLoss()
			if err := site.Start(); err != nil {
				t.Error(err)
			}
		}
	})
	return func() {
		if cutting.Wait(); t.Failed() {
			return
		}
		site.Await("the standby to catch up", secondsite.CaughtUp())
		index := site.Status().Index
		if site.Stop(); site.Check() > 0 {
			t.Error("the standby lacks content")
		}
		t.Logf("the standby was promotable after %d power cuts, and at index %d", chaosStandbyCuts, index)
	}
}
