package replica

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
)

func (c *testCluster) keepMany(count, size int, on ...storage.NodeID) (cids []storage.CID) {
	c.t.Helper()
	for i := range count {
		cids = append(cids, c.keep(content(uint64(i), size), on...))
	}
	return cids
}

func (c *testCluster) mustHaveScanned(want int64) {
	c.t.Helper()
	if synctest.Wait(); c.r.CatalogueScans() != want {
		c.t.Errorf("%d scans of the catalogue, want %d", c.r.CatalogueScans(), want)
	}
}

// TestRebalanceScansOnce fetches more blobs than fit into memory, from a node that is down at first.
func TestRebalanceScansOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const count = 3*windowMax + 7
		c := newCluster(t, 2)
		c.setRings(ringOf(1, "n2"), ringOf(2, "n1", "n2"))
		c.r.rebalancer.memoryMax = windowMax
		s, cids := c.ringChanges(), c.keepMany(count, 70, "n2")
		s.before = func(partitions []int) {
			for _, cid := range cids {
				if _, held, _ := c.self.store.Stat(cid); !held && slices.Contains(partitions, cid.Partition()) {
					t.Errorf("I12: partition %d is reported without one of its blobs", cid.Partition())
				}
			}
		}
		c.set("n2", fault{down: true})
		c.run()
		time.Sleep(3 * retryMax)
		if left := c.r.RebalanceLeft(); left.Blobs != count || left.Bytes != 70*count || left.Fault == "" {
			t.Errorf("left: %+v", left)
		}
		c.called("n2", func(n *testNode) { n.fault, n.bundles = fault{}, nil })
		time.Sleep(2 * retryMax)
		c.mustHaveScanned(1)
		if bundles := c.nodes["n2"].bundles; s.count() != storage.Partitions || len(bundles) != 4 || c.takeOpens() != nil {
			t.Errorf("%d partitions are complete, after bundles of %d", s.count(), bundles)
		}
		if names, err := c.self.fs.List("blobs/staging"); err != nil || len(names) > 0 {
			t.Errorf("temporary files: %q, %v", names, err)
		}
	})
}

func TestRebalanceKeepsItsProgressOverRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const count = 300
		c := newCluster(t, 2)
		c.setRings(ringOf(1, "n2"), ringOf(2, "n1", "n2"))
		s := c.ringChanges()
		c.keepMany(count, 4000, "n2")
		c.r.pulls = newPulls(RateMin)
		stop := c.runUntil()
		time.Sleep(5 * time.Second)
		stop()
		before := c.r.FetchedTotals().Blobs
		c.reopen("n1")
		c.r = c.newReplicator()
		c.r.o.RingChanges = s
		err := c.r.rebalancer.rebalance(t.Context())
		if after := c.r.FetchedTotals().Blobs; err != nil || before == 0 || after == 0 || before+after != count || s.count() != storage.Partitions {
			t.Errorf("%d and %d of %d blobs fetched, %d partitions complete: %v", before, after, count, s.count(), err)
		}
	})
}

// TestDriveChangeOutdatesThePlan (invariant I12): a copy that the scan found is lost before its partition is reported.
func TestDriveChangeOutdatesThePlan(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.setRings(ringOf(1, "n2"), ringOf(2, "n1", "n2"))
		s, cid := c.ringChanges(), c.keep(content(1, 1000), "n1", "n2")
		s.fail = errBroke
		if c.r.rebalancer.rebalance(t.Context()) == nil {
			t.Fatal("the report did not fail")
		}
		if _, err := c.self.store.Erase(cid, ^uint64(0)); err != nil {
			t.Fatal(err)
		}
		c.r.OnDriveChange()
		s.fail, s.before = nil, func(partitions []int) {
			if slices.Contains(partitions, cid.Partition()) {
				c.mustHold(cid, "n1", "n2")
			}
		}
		if err := c.r.rebalancer.rebalance(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestDamagedBacklogIsNotTrusted(t *testing.T) {
	t.Parallel()
	b := &backlog{store: newCluster(t, 1).self.store, memoryMax: windowMax}
	defer b.close()
	for i := range uint64(windowMax + 1) {
		if err := b.add(storage.SumCID(content(i, 70))); err != nil {
			t.Fatal(err)
		}
	}
	b.sums[0]++
	if err := b.forEachWindow(func([]storage.CID) error { return nil }); err == nil || !strings.Contains(err.Error(), "checksum") {
		t.Errorf("got %v", err)
	}
}

func TestRetriesDoNotScan(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.keepMany(10, 70, "n1")
		missing := c.keep(content(1, 1000), "n2")
		c.keep(content(2, 1000))
		c.set("n2", fault{down: true})
		c.run()
		time.Sleep(reconcileEvery - retryMax)
		if st := c.r.Status(); st.Missing != 2 {
			t.Errorf("while the owner is down: %+v", st)
		}
		c.set("n2", fault{})
		c.r.RetryUnrestored()
		c.mustHaveScanned(1)
		c.mustHold(missing, "n1", "n2")
		if st := c.r.Status(); st.Missing != 0 || st.Lost != 1 || st.Checked != 12 {
			t.Errorf("afterwards: %+v", st)
		}
	})
}

func TestRoutinePassWaitsForRebalance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.run()
		c.mustHaveScanned(1)
		c.r.rebalancer.left.blobs.Store(1)
		time.Sleep(3 * reconcileEvery)
		c.mustHaveScanned(1)
		c.r.OnCommit(nil)
		time.Sleep(time.Second)
		c.mustHaveScanned(2)
		c.r.rebalancer.left.finishPass(errBroke)
		time.Sleep(reconcileEvery)
		c.mustHaveScanned(3)
	})
}

// TestLongReplayCausesOnePass overflows the queue of commits for as long as the node is behind.
func TestLongReplayCausesOnePass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		behind := time.Now().Add(time.Second)
		current := behind.Add(5 * time.Minute)
		c.self.owner.vouch = func() HolderState { return HolderState{Generation: uint64(time.Now().Unix())} }
		c.r.o.CatchUp = func(context.Context) error {
			if time.Now().After(behind) && time.Now().Before(current) {
				return errBroke
			}
			return nil
		}
		c.run()
		for time.Sleep(2 * time.Second); time.Now().Before(current); time.Sleep(time.Second) {
			c.r.OnCommit(nil)
		}
		time.Sleep(time.Second)
		c.mustHaveScanned(2)
	})
}

// TestBundlesComeFromGoodHolders (invariant I2): whatever the first owner does, the second one sends a single bundle.
func TestBundlesComeFromGoodHolders(t *testing.T) {
	t.Parallel()
	for name, f := range map[string]fault{
		"down": {down: true}, "corrupt": {corrupt: true}, "wrong bytes": {flipAt: 1}, "stalls": {stallOpen: true}, "older release": {old: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3)
				cids := c.keepMany(20, 1000, "n2", "n3")
				c.set("n2", f)
				c.mustReconcile(Status{Checked: 20})
				for _, cid := range cids {
					c.mustHold(cid, "n1", "n2", "n3")
				}
				if bundles := c.nodes["n3"].bundles; !slices.Equal(bundles, []int{20}) {
					t.Errorf("bundles of %d", bundles)
				}
			})
		})
	}
}
