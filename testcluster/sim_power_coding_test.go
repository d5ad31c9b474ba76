//go:build !quick

package testcluster_test

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// The size and the pace of TestSimPowerCutsWhileCoding.
const (
	cutContents  = 3
	cutsPerStage = 6 // at most; then the stage may finish undisturbed
	cutWritesMax = 32
	cutRate      = 16 << 20 // bytes per second; without a limit, work would take no virtual time
	cutDelayMax  = 800      // milliseconds between a sign of progress and the cut
	cutPoll      = 20 * time.Millisecond
	cutSpare     = 3 // the node that joins and leaves
)

// cutTotals adds up the simulations of a run.
type cutTotals struct {
	cuts, ofAll, atWrite int
	byStage              map[string]int
	forms                testcluster.CodingReport
}

// TestSimPowerCutsWhileCoding cuts the power of one node or of all while content changes its form or its place. Each
// simulation goes through all stages, and checks that no content is lost (invariants I1, I13, I17). By default there is
// one, with one cut in each stage. RINGBIN_POWER_CUTS sets the least number of cuts.
func TestSimPowerCutsWhileCoding(t *testing.T) {
	testenv.Long(t)
	wanted, err := strconv.Atoi(cmp.Or(os.Getenv("RINGBIN_POWER_CUTS"), "1"))
	if err != nil {
		t.Fatalf("RINGBIN_POWER_CUTS: %v", err)
	}
	total, started := cutTotals{byStage: map[string]int{}}, time.Now()
	for seed := simSeed(t); total.cuts < wanted && !t.Failed(); seed++ {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			testcluster.Simulate(t, seed, func(t *testing.T) {
				t.Helper()
				startCutRig(t, &total, min(wanted, cutsPerStage)).runStages(seed)
			})
			t.Logf("%d cuts so far", total.cuts)
		})
	}
	t.Logf("%d power cuts in %v: %d of all nodes, %d at a write to a drive; by stage: %v", total.cuts, time.Since(started).Round(time.Second), total.ofAll, total.atWrite, total.byStage)
	f := total.forms
	t.Logf("%d contents coded, %d recoded and %d decoded; %d replaced blobs erased", f.Coded, f.Recoded, f.Decoded, f.Erased)
}

// cutRig is one simulation with power cuts.
type cutRig struct {
	*codedRig

	total    *cutTotals
	watch    testcluster.FormWatch
	perStage int
}

func startCutRig(t *testing.T, total *cutTotals, perStage int) *cutRig {
	t.Helper()
	cluster := testcluster.Start(t, 3, testcluster.Options{
		Later:  1,
		Drives: func(int) []int64 { return []int64{driveBytes, driveBytes} },
		Configure: func(i int, cfg *node.Config) {
			cfg.RebalanceRate, cfg.CacheBytes = cutRate, 64<<10 // no cache hides a loss
			if i == cutSpare {
				cfg.RebalanceRate = 1 << 20 // so that growing outlasts a cut
			}
		},
	})
	c := &cutRig{codedRig: &codedRig{driveRig: &driveRig{Cluster: cluster, t: t}, contents: map[storage.CID][]byte{}}, total: total, perStage: perStage}
	_, c.key = c.Account(simOpening)
	for range cutContents {
		c.upload(content(uint64(c.Sim().Rand(1<<30)), codedBytes))
	}
	c.WaitConverged()
	return c
}

func (c *cutRig) runStages(seed uint64) {
	first, second := storage.Scheme42, storage.Scheme33
	if seed%2 == 0 {
		first, second = second, first
	}
	c.convert("coding", first, &c.total.forms.Coded)
	for range (c.perStage + 1) / 2 { // a repair rarely outlasts one cut
		c.repair()
	}
	c.grow()
	c.convert("recoding", second, &c.total.forms.Recoded)
	c.shrink()
	c.audit()
	c.convert("decoding", storage.Replicated, &c.total.forms.Decoded)
}

// convert cuts the power while the content gets a new form, and then while the old one is erased.
func (c *cutRig) convert(stage string, to storage.Scheme, converted *int) {
	c.t.Helper()
	before, erased := *converted, c.total.forms.Erased
	c.Configure(fmt.Sprintf(`{"erasure_coding":%q,"deletion_grace_seconds":2}`, to))
	c.cutUntil(stage, func() bool {
		return !slices.ContainsFunc(c.cids, func(cid storage.CID) bool {
			form, err := c.Node(0).Form(cid)
			return err != nil || form.Scheme != to
		})
	})
	c.cutUntil("erasing", func() bool { return !c.HasOtherForms(to) })
	if *converted-before < cutContents || c.total.forms.Erased == erased {
		c.t.Errorf("%s: %d contents were converted, and %d replaced blobs erased", stage, *converted-before, c.total.forms.Erased-erased)
	}
}

// repair destroys a drive, or both of one node.
func (c *cutRig) repair() {
	c.t.Helper()
	c.audit()
	i := c.Sim().Rand(3)
	c.Stop(i)
	for d := range 1 + c.Sim().Rand(2) {
		c.ReplaceDrive(i, d)
	}
	c.Restart(i)
	c.cutUntil("repair", func() bool {
		files := slices.Concat(c.BlobsOnDrive(i, 0), c.BlobsOnDrive(i, 1))
		return len(slices.DeleteFunc(files, func(name storage.CID) bool { return !name.IsShard() })) >= 2*cutContents
	})
}

func (c *cutRig) grow() {
	c.t.Helper()
	c.Join(cutSpare)
	c.WaitReady()
	c.cutUntil("growing", c.hasRebalancedTo(4))
}

func (c *cutRig) shrink() {
	c.t.Helper()
	c.WaitConverged()
	c.AskToLeave(cutSpare, 0, false)
	c.cutUntil("shrinking", c.hasRebalancedTo(3))
	c.Gone(cutSpare)
}

// hasRebalancedTo returns the condition that a rebalance to n members has finished.
func (c *cutRig) hasRebalancedTo(n int) func() bool {
	return func() bool {
		ring, _ := c.Node(0).Rings()
		return len(ring.Nodes) == n && c.Node(0).Placed()
	}
}

// audit checks the places of the shards.
func (c *cutRig) audit() {
	c.t.Helper()
	c.WaitConverged()
	if shards := c.AuditShards(); shards != cutContents*storage.ShardCount {
		c.t.Errorf("the audit has found %d shards", shards)
	}
}

// cutUntil cuts the power repeatedly while a stage is unfinished. Then it waits for its end, and reads all content.
func (c *cutRig) cutUntil(stage string, done func() bool) {
	c.t.Helper()
	c.watch.Look(c.Cluster, &c.total.forms)
	for n := 0; n < c.perStage && !done(); n++ {
		c.cut(done)
		c.total.cuts++
		c.total.byStage[stage]++
		c.watch.Look(c.Cluster, &c.total.forms)
	}
	c.WaitFor("the end of "+stage, done)
	c.watch.Look(c.Cluster, &c.total.forms)
	c.readAll(c.Sim().Rand(3))
}

// cut cuts the power just before a write to a drive, or soon after the nodes have made progress, and restarts them.
func (c *cutRig) cut(done func() bool) {
	c.t.Helper()
	sim, victims := c.Sim(), c.running()
	i := victims[sim.Rand(len(victims))]
	reached := c.BlockWritesAfter(i, sim.Rand(1+sim.Rand(cutWritesMax))) // an erasure has few writes
	if c.awaitMoment(reached, done) {
		c.total.atWrite++
	}
	if sim.Rand(3) == 0 {
		c.total.ofAll++
	} else {
		victims = []int{i}
	}
	c.watch.Look(c.Cluster, &c.total.forms)
	c.PowerLossOf(victims...)
	for _, i := range victims {
		if i != cutSpare {
			c.Restart(i)
		}
	}
	if slices.Contains(victims, cutSpare) {
		if err := c.TryRestart(cutSpare); err != nil {
			c.t.Logf("the spare node does not start, so it must have left: %v", err)
			c.WaitFor("the departure of the spare node", c.hasRebalancedTo(3))
		}
	}
	for i := range cutSpare {
		c.WaitFor("a ready node", func() bool { return c.CatchUp(c.t.Context(), i) == nil })
	}
}

// awaitMoment returns true when the write is reached, or false a random time after the first sign of progress.
func (c *cutRig) awaitMoment(reached <-chan struct{}, done func() bool) bool {
	progress := func() (sum int64) {
		for _, i := range c.running() {
			sum += c.Node(i).StoreStats().Bytes + c.Node(i).Coding().BytesRead
		}
		return sum
	}
	before, deadline := progress(), time.Now().Add(time.Minute)
	for progressed := false; time.Now().Before(deadline); {
		select {
		case <-reached:
			return true
		case <-time.After(cutPoll):
		}
		if !progressed && (progress() != before || done()) {
			progressed, deadline = true, time.Now().Add(time.Duration(c.Sim().Rand(cutDelayMax))*time.Millisecond)
		}
	}
	return false
}
