//go:build !quick

package testcluster_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/cluster/layout"
	"ringbin/node"
	nodehealth "ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/testcluster"
)

// waitHeld waits until every running node reports a held ring with the given texts, and checks that none is proposed.
func (c *codedRig) waitHeld(texts ...string) {
	c.t.Helper()
	for _, i := range c.running() {
		var found string
		c.WaitFor("a held ring", func() bool {
			reasons := c.Node(i).Service().Health().Reasons
			at := slices.IndexFunc(reasons, func(r nodehealth.Reason) bool { return r.Code == nodehealth.CodeRingHeld })
			if at >= 0 {
				found = reasons[at].Text
			}
			return at >= 0
		})
		for _, text := range texts {
			if !strings.Contains(found, text) {
				c.t.Errorf("no %q in: %s", text, found)
			}
		}
	}
	before := c.ring().Version
	time.Sleep(time.Minute)
	if cur, next := c.Node(0).Rings(); cur.Version != before || next != nil {
		c.t.Fatalf("the held ring was proposed")
	}
}

func (c *codedRig) ring() *storage.Ring {
	ring, _ := c.Node(0).Rings()
	return ring
}

// waitRing waits for a finished ring that meets a condition.
func (c *codedRig) waitRing(what string, holds func(*storage.Ring) bool) {
	c.t.Helper()
	c.WaitFor(what, func() bool { cur, next := c.Node(0).Rings(); return next == nil && holds(cur) })
}

func (c *codedRig) mustSurviveNodes(want int) {
	c.t.Helper()
	if got := layout.ComputeTolerance(c.ring(), storage.Scheme42, nil).Nodes; got != want || c.countCoded() != len(c.cids) {
		c.t.Errorf("%d of %d contents are coded, and survive the loss of %d nodes instead of %d", c.countCoded(), len(c.cids), got, want)
	}
}

func (c *codedRig) forceRebalance(through int, want string) {
	c.t.Helper()
	accepted, err := c.Node(through).Service().Operations.ForceRebalance(c.t.Context(), accounts.Caller{Operator: true})
	if err != nil || !strings.Contains(accepted, want) {
		c.t.Fatalf("forcing accepts %q: %v", accepted, err)
	}
}

// labelTwoOfThree gives the first two nodes the same zone in a rolling restart.
func (c *codedRig) labelTwoOfThree() {
	c.t.Helper()
	inRack := func(cfg *node.Config) { cfg.Zone = "rack1" }
	c.restartWith(0, inRack)
	c.waitRing("the first zone", func(r *storage.Ring) bool { n, _ := r.Node(c.ID(0)); return n.Zone != "" })
	c.restartWith(1, inRack)
	c.waitHeld("n1 moves to the zone rack1", "4+2 can lose only 2", "restart n1 without --zone")
}

func TestSimZoneLabelIsHeldUntilTheSchemeAllowsIt(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		c.labelTwoOfThree()
		c.mustSurviveNodes(1)
		c.Configure(`{"erasure_coding":"3+3","deletion_grace_seconds":2}`)
		c.waitRing("both zones", func(r *storage.Ring) bool { n, _ := r.Node(c.ID(1)); return n.Zone != "" })
		c.WaitCoded(storage.Scheme33)
		c.readEverywhere()
	})
}

func TestSimForcedZoneLabelPutsTwoShardsOnEachNode(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		c.labelTwoOfThree()
		c.Stop(2) // so that nothing is decoded
		c.WaitLeader()
		time.Sleep(10 * time.Second) // virtual time, in which the coders learn of that from the health checks
		c.forceRebalance(1, "one zone would hold")
		c.waitRing("both zones", func(r *storage.Ring) bool { n, _ := r.Node(c.ID(1)); return n.Zone != "" })
		c.mustSurviveNodes(1)
		c.readEverywhere()
	})
}

func TestSimReplacementPassesAHeldZoneLabel(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{Later: 1}, func(c *codedRig) {
		c.labelTwoOfThree()
		c.Lose(2)
		c.WaitLeader()
		c.Reconfigure(3, func(cfg *node.Config) { cfg.Replace = "n2" })
		c.Join(3)
		c.waitRing("the replacement", func(r *storage.Ring) bool { return r.Stores(c.ID(3)) && len(r.Nodes) == 3 })
		c.waitHeld("n1 moves to the zone rack1")
		c.mustSurviveNodes(1)
		c.Stop(1)
		c.WaitLeader()
		c.readEverywhere()
	})
}

// withSmallNode returns options for one more node after the founders, whose drive is too small for its share.
func withSmallNode(founders, later int) testcluster.Options {
	return testcluster.Options{Later: later, Drives: func(i int) []int64 {
		if i == founders {
			return []int64{2 << 20}
		}
		return []int64{driveBytes}
	}}
}

func TestSimSmallSixthNodeIsHeldAndBlocksNoReplacement(t *testing.T) {
	withCoded(t, 5, storage.Scheme42, withSmallNode(5, 2), func(c *codedRig) {
		c.Reconfigure(5, func(cfg *node.Config) { cfg.Capacity = 10 })
		c.Join(5)
		c.waitHeld("n5 joins", "n5 needs 3.0 MiB and has ", `"ringbin cluster leave n5"`)

		c.Lose(4)
		c.WaitLeader()
		c.Reconfigure(6, func(cfg *node.Config) { cfg.Replace = "n4" })
		c.Join(6)
		c.waitRing("the replacement alone", func(r *storage.Ring) bool { return r.Stores(c.ID(6)) && len(r.Nodes) == 5 })
		c.waitHeld("n5 joins")

		c.mountDriveWithFloor(5, driveBytes, 1<<20)
		c.waitRing("six nodes", func(r *storage.Ring) bool { return r.Stores(c.ID(5)) })
		c.mustSurviveNodes(2)
		c.readEverywhere()
	})
}

func TestSimReplicasThatDoNotFitAreHeldAndAStuckRebalanceIsExplained(t *testing.T) {
	withCoded(t, 3, storage.Replicated, withSmallNode(3, 1), func(c *codedRig) {
		c.Join(3)
		c.waitHeld("n3 needs 9.0 MiB and has ")
		c.forceRebalance(2, "n3 needs")
		c.WaitFor("the cause", func() bool {
			move := c.Status(0).Rebalance
			return move.Blobs > 0 && strings.HasPrefix(move.Obstacle, "n3 cannot fetch ") && strings.HasSuffix(move.Obstacle, "there is not enough free space")
		})
		c.readEverywhere()
		c.mountDriveWithFloor(3, driveBytes, 1<<20)
		c.waitRing("the end of the rebalance", func(r *storage.Ring) bool { return r.Stores(c.ID(3)) })
	})
}

func TestSimCapacityThatLowersTheToleranceIsHeld(t *testing.T) {
	o := testcluster.Options{Drives: func(int) []int64 { return []int64{driveBytes} }}
	withCoded(t, 5, storage.Scheme33, o, func(c *codedRig) {
		c.restartWith(4, func(cfg *node.Config) { cfg.Capacity = 10 })
		c.waitHeld("n4 has the capacity 10", "(now: any two nodes)", "restart n4 with --capacity 100")
	})
}
