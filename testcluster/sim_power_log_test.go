//go:build !quick

package testcluster_test

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

const (
	logCutsPerSim = 24
	logCutSync    = 16 * time.Millisecond // upper bound of a sync of the log
)

// logCutTotals adds up the simulations of a run.
type logCutTotals struct {
	cuts, inSync, afterCopy, atLevel7, acknowledged int
}

// TestSimPowerCutsWhileAppending cuts the power of all nodes while they append to their Raft logs, which tears sectors
// (invariants I1, I3, I8). Every third simulation has one node, and every third begins with a member that holds the cluster
// level back. RINGBIN_POWER_CUTS sets the least number of cuts.
func TestSimPowerCutsWhileAppending(t *testing.T) {
	testenv.Long(t)
	wanted, err := strconv.Atoi(cmp.Or(os.Getenv("RINGBIN_POWER_CUTS"), "1"))
	if err != nil {
		t.Fatalf("RINGBIN_POWER_CUTS: %v", err)
	}

	var total logCutTotals
	first := simSeed(t)
	for run := 0; total.cuts < wanted && !t.Failed(); run++ {
		seed := first + uint64(run)
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			testcluster.Simulate(t, seed, func(t *testing.T) {
				t.Helper()
				cutWhileAppending(t, &total, []int{3, 3, 1}[run%3], run%3 == 1)
			})
		})
	}
	t.Logf("%d power cuts, %d acknowledged uploads: %d during a sync of a journal, %d of a leader after its early copy, %d before level 8",
		total.cuts, total.acknowledged, total.inSync, total.afterCopy, total.atLevel7)
}

func cutWhileAppending(t *testing.T, total *logCutTotals, nodes int, isMixed bool) {
	t.Helper()
	c := testcluster.Start(t, nodes, testcluster.Options{Configure: func(i int, cfg *node.Config) {
		if isMixed && i == 0 {
			cfg.Level = new(meta.Level7)
		}
	}})
	_, key := c.Account(simOpening)
	writers := c.StartWriters(workload.WritersOptions{N: 3, Size: 200, Key: key, Pause: logCutSync, Patience: 5 * time.Second})

	for cut := range logCutsPerSim {
		for i := range nodes {
			c.Sim().SlowDisk(i, logCutSync)
		}
		goal := writers.Count() + 1 + c.Sim().Rand(8)
		c.WaitFor("uploads", func() bool { return writers.Count() >= goal })

		cutAllNodes(c, total)
		if isMixed {
			total.atLevel7++
		}
		if isMixed && cut == logCutsPerSim/3 {
			c.Reconfigure(0, func(cfg *node.Config) { cfg.Level = nil })
			isMixed = false
		}
		restartMajorityFirst(c)
	}

	if err := writers.End(); err != nil {
		t.Error(err)
	}
	total.acknowledged += writers.Count()
}

// cutAllNodes cuts the power at one moment, or that of the leader first, so that the others go on with its early copy.
func cutAllNodes(c *testcluster.Cluster, total *logCutTotals) {
	sim, leader := c.Sim(), c.WaitLeader()
	all := []int{0, 1, 2}[:c.Len()]
	others := slices.DeleteFunc(slices.Clone(all), func(i int) bool { return i == leader })
	isLeaderFirst := len(others) > 0 && sim.Rand(2) == 0
	isMoment := func() bool { return slices.ContainsFunc(all, sim.IsSyncingLog) }
	if isLeaderFirst {
		isMoment = func() bool { return sim.IsSyncingLog(leader) && slices.ContainsFunc(others, sim.IsSyncingLog) }
	}

	// A log that has no journal yet offers no such moment.
	for until := time.Now().Add(10 * logCutSync); !isMoment() && time.Now().Before(until); {
		time.Sleep(time.Millisecond)
	}
	total.cuts++
	if isMoment() {
		total.inSync++
	}

	if isLeaderFirst {
		if isMoment() {
			total.afterCopy++
		}
		c.PowerLossOf(leader)
		time.Sleep(time.Duration(sim.Rand(1200)) * time.Millisecond)
		all = others
	}
	c.PowerLossOf(all...)
}

// restartMajorityFirst keeps one node of three off until the others have a leader, so that its log hides no loss.
func restartMajorityFirst(c *testcluster.Cluster) {
	late := c.Sim().Rand(c.Len())
	for i := range c.Len() {
		if i != late || c.Len() == 1 {
			c.Restart(i)
		}
	}
	c.WaitLeader()
	if c.Len() > 1 {
		c.Restart(late)
	}
	c.WaitReady()
}

// TestSimLeaderFailsAfterEarlyCopy fails the leader's write of an upload that the followers then commit.
func TestSimLeaderFailsAfterEarlyCopy(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		_, key := c.Account(100)
		time.Sleep(10 * time.Second) // every node has its journal
		leader := c.WaitLeader()
		follower := c.Client((leader+1)%3, key)
		resume := c.Sim().StallDisks(leader)
		time.AfterFunc(100*time.Millisecond, resume) // so that the leader's last write was slow
		if _, _, err := follower.Put(content(1, 500), 30); err != nil {
			t.Fatal(err)
		}
		if leader != c.WaitLeader() {
			t.Fatal("the leader has changed")
		}

		c.Sim().FailLog(leader, true)
		_, a, _ := c.Client(leader, key).PutAs("once", content(2, 500), 30)
		if a.Status != http.StatusServiceUnavailable || a.Header.Get("X-Outcome") != "unknown" {
			t.Errorf("status %d with the outcome %q: %s", a.Status, a.Header.Get("X-Outcome"), a.Body)
		}

		c.Sim().FailLog(leader, false)
		if _, a, err := follower.PutAs("once", content(2, 500), 30); err != nil || a.Header.Get("Idempotency-Replayed") != "true" {
			t.Errorf("the followers have not committed the upload: %d %s, %v", a.Status, a.Body, err)
		}
	})
}

// TestSimJournalWaitsForTheLevel checks that 1.4.0 can open each directory during a rolling upgrade, and none with a journal.
func TestSimJournalWaitsForTheLevel(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: func(i int, cfg *node.Config) {
			if i == 0 {
				cfg.Level = new(meta.Level7)
			}
		}})
		check := func(level meta.Level, wantFormat int) {
			time.Sleep(time.Minute)
			for i := range c.Len() {
				format, hasJournal := c.LogFormat(i)
				if format != wantFormat || hasJournal != (format == datadir.FormatJournal) {
					t.Errorf("at level %d, node %d has format %d; it has a journal: %t", level, i, format, hasJournal)
				}
			}
		}

		check(meta.Level7, datadir.FormatLeveled)
		c.Stop(0)
		c.Reconfigure(0, func(cfg *node.Config) { cfg.Level = nil })
		c.Restart(0)
		check(meta.Level8, datadir.FormatJournal)
	})
}
