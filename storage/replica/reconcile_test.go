package replica

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
	"ringbin/storage/blob"
)

func (c *testCluster) mustReconcile(want Status) {
	c.t.Helper()
	st, err := c.r.Reconcile(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	for len(c.r.wants.queue) > 0 { // without Run nothing empties the queue
		c.r.wants.allowRequeue(<-c.r.wants.queue, true)
	}
	if st.Finished.IsZero() || c.r.Status() != st {
		c.t.Errorf("status %+v after %+v", c.r.Status(), st)
	}
	st.Finished, st.LostSince, st.LostFirst, st.Progress = time.Time{}, time.Time{}, 0, Progress{}
	if st != want {
		c.t.Errorf("reconciled: %+v, want %+v", st, want)
	}
}

// run runs the Replicator until the test ends.
func (c *testCluster) run() { c.t.Cleanup(c.runUntil()) }

// runUntil runs the Replicator until stop is called.
func (c *testCluster) runUntil() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.r.Run(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}

// TestReconcileRestores: a pass restores exactly the copies that this node owns
// and does not hold. It deletes nothing, and SyncedRingVersion then returns the ring's
// version.
func TestReconcileRestores(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		held := c.keep(content(1, 100), "n1", "n2")
		small := c.keep(content(2, 1000), "n2", "n3")
		large := c.keep(content(3, 2<<20), "n3")
		orphan := content(4, 500)
		c.keep(orphan, "n1")
		c.alive = slices.DeleteFunc(c.alive, func(cid storage.CID) bool { return cid == storage.SumCID(orphan) })
		if c.r.SyncedRingVersion() != 0 || c.r.Status().Settled() {
			t.Errorf("settled before the first pass: %+v", c.r.Status())
		}
		c.mustReconcile(Status{Checked: 3})
		c.mustHold(held, "n1", "n2")
		c.mustHold(small, "n1", "n2", "n3")
		c.mustHold(large, "n1", "n3")
		c.mustHold(storage.SumCID(orphan), "n1")
		if c.r.SyncedRingVersion() != 1 || !c.r.Status().Settled() {
			t.Errorf("synced for ring %d, %+v", c.r.SyncedRingVersion(), c.r.Status())
		}
		c.takeOpens()
		c.mustReconcile(Status{Checked: 3})
		if opens := c.takeOpens(); opens != nil {
			t.Errorf("a second pass fetches %v", opens)
		}
	})
}

// TestReconcileOwnsNothing: a node that is not in the ring fetches nothing and
// keeps its copies.
func TestReconcileOwnsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n2", "n3", "n4"), nil)
		a := c.keep(content(1, 100), "n1", "n2")
		b := c.keep(content(2, 1000), "n3")
		c.mustReconcile(Status{})
		c.mustHold(a, "n1", "n2")
		c.mustHold(b, "n3")
	})
}

// TestReconcileLeavesTheNextRing: a pass does not fetch what only the next ring
// assigns to this node.
func TestReconcileLeavesTheNextRing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n2", "n3", "n4"), ringOf(2, "n1", "n3", "n4"))
		cid := c.keep(content(1, 1000), "n2")
		c.mustReconcile(Status{})
		c.mustHold(cid, "n2")
		if c.r.SyncedRingVersion() != 1 {
			t.Errorf("synced for ring %d", c.r.SyncedRingVersion())
		}
	})
}

func TestReconcileWithoutARing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.setRings(nil, nil)
		c.keep(content(1, 1000))
		c.mustReconcile(Status{})
		if c.r.SyncedRingVersion() != 0 {
			t.Errorf("synced for ring %d", c.r.SyncedRingVersion())
		}
	})
}

// TestReconcileReplacesCorruptCopies: a corrupt copy stays until a good one
// replaces it.
func TestReconcileReplacesCorruptCopies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		b := content(1, 2<<20)
		cid := c.keep(b, "n1", "n3")
		c.rot("n1")
		c.mustRead(b, cid, 0, -1) // finds the corrupt chunk
		c.set("n3", fault{down: true})
		c.mustReconcile(Status{Checked: 1, Missing: 1, Corrupt: 1})
		if info, ok, err := c.self.store.Stat(cid); !ok || !info.Corrupt || err != nil {
			t.Errorf("%+v, %t, %v", info, ok, err)
		}
		c.set("n3", fault{})
		c.mustReconcile(Status{Checked: 1})
		c.mustHold(cid, "n1", "n3")
	})
}

// TestFailedPass: a pass that can't read the list of live content does not report that all is well.
func TestFailedPass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		b := content(1, 2<<20)
		cid := c.keep(b, "n1")
		catalogue := c.r.o.Catalogue
		fail := func() {
			t.Helper()
			c.r.o.Catalogue = func(*storage.CID, int) ([]storage.CID, error) { return nil, errors.New("can't be read") }
			if _, err := c.r.Reconcile(t.Context()); err == nil {
				t.Error("the pass does not fail")
			}
			c.r.o.Catalogue = catalogue
		}
		fail()
		if st := c.r.Status(); st.Settled() {
			t.Errorf("after a failed first pass: %+v", st)
		}
		c.rot("n1")
		if _, err := c.self.store.Verify(t.Context(), cid); storage.KindOf(err) != storage.KindCorrupt {
			t.Fatal(err)
		}
		c.mustReconcile(Status{Checked: 1, Corrupt: 1, Lost: 1})
		fail()
		if st := c.r.Status(); st.Corrupt != 1 || st.Lost != 1 {
			t.Errorf("a failed pass forgets what the last one found: %+v", st)
		}
	})
}

// TestReconcilePullsFromGoodHolders (invariant I2): a copy is verified when it is pulled. If a
// source is bad, the next one is used.
func TestReconcilePullsFromGoodHolders(t *testing.T) {
	t.Parallel()
	for name, f := range map[string]fault{
		"down": {down: true}, "corrupt": {corrupt: true}, "wrong byte": {flipAt: 7}, "short": {shortAt: 1000},
		"breaks": {breakAt: 1000}, "stalls": {stallAt: 1000}, "never answers": {stallOpen: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3)
				cid := c.keep(content(1, 1<<20), "n2", "n3")
				c.set("n2", f)
				c.set("n3", f)
				if f.corrupt { // on both, so there is no good copy
					c.mustReconcile(Status{Checked: 1, Lost: 1})
				} else {
					c.mustReconcile(Status{Checked: 1, Missing: 1})
				}
				c.mustHold(cid, "n2", "n3")
				c.set("n3", fault{})
				c.mustReconcile(Status{Checked: 1})
				c.mustHold(cid, "n1", "n2", "n3")
			})
		})
	}
}

// TestReconcilePages: the comparison continues over the borders of pages,
// whatever is missing in either list.
func TestReconcilePages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.setRings(ringOf(1, "n1", "n2"), nil)
		const n = 2*pageSize + 100
		for i := range n {
			on := []storage.NodeID{"n1", "n2"}
			b := content(uint64(i), 70)
			switch i % 5 {
			case 0:
				on = on[1:]
			case 1: // not alive: the store lists it, but the catalogue does not
				if _, err := c.self.store.Put(t.Context(), storage.SumCID(b), bytes.NewReader(b), blob.Mark{}); err != nil {
					t.Fatal(err)
				}
				continue
			}
			c.keep(b, on...)
		}
		c.mustReconcile(Status{Checked: n / 5 * 4})
		if bundles := c.nodes["n2"].bundles; !slices.Equal(bundles, []int{n / 5}) {
			t.Errorf("bundles of %d copies are fetched, want one of %d", bundles, n/5)
		}
		if stats := c.self.store.Stats(); stats.Blobs != n {
			t.Errorf("%d blobs are held, want %d", stats.Blobs, n)
		}
	})
}

// TestRunRepeatsUntilNothingIsMissing: Run repeats a pass that left something
// missing, with growing pauses, and stops when nothing is missing.
func TestRunRepeatsUntilNothingIsMissing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		cid := c.keep(content(1, 1000), "n2")
		c.set("n2", fault{down: true})
		c.run()
		synctest.Wait()
		for i, wait := range []time.Duration{0, retryFirst, 2 * retryFirst, 4 * retryFirst} {
			time.Sleep(wait)
			synctest.Wait()
			if asked := c.takeAsked(); len(asked) != 1 {
				t.Fatalf("pass %d: asked %v", i, asked)
			}
		}
		if c.r.Status().Settled() || c.r.SyncedRingVersion() != 0 {
			t.Errorf("settled: %+v", c.r.Status())
		}
		c.set("n2", fault{})
		time.Sleep(8 * retryFirst)
		synctest.Wait()
		c.mustHold(cid, "n1", "n2")
		if !c.r.Status().Settled() || c.r.SyncedRingVersion() != 1 {
			t.Errorf("not settled: %+v", c.r.Status())
		}
		before := c.r.Status().Finished
		time.Sleep(reconcileEvery - time.Minute) // the next routine pass counts from the first, which was the only whole one
		synctest.Wait()
		if got := c.r.Status().Finished; !got.Equal(before) {
			t.Errorf("a pass at %v, though all was there at %v", got, before)
		}
	})
}

// TestKick: Kick starts a pass at once.
func TestKick(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.run()
		synctest.Wait()
		cid := c.keep(content(1, 1000), "n2")
		synctest.Wait()
		c.mustHold(cid, "n2")
		c.r.ScheduleReconcile()
		c.r.ScheduleReconcile()
		synctest.Wait()
		c.mustHold(cid, "n1", "n2")
	})
}

// TestOnCorruptFetchesAgain: a copy that fails its check during a read is fetched
// again without a pass.
func TestOnCorruptFetchesAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		b := content(1, 2<<20)
		cid := c.keep(b, "n1", "n2")
		c.rot("n1")
		c.run()
		synctest.Wait()
		before := c.r.Status().Finished
		time.Sleep(time.Second)
		c.mustRead(b, cid, 0, -1)
		synctest.Wait()
		c.mustHold(cid, "n1", "n2")
		if got := c.r.Status().Finished; !got.Equal(before) {
			t.Error("it took a pass")
		}
		c.r.OnCorrupt(storage.CID{}) // it is not known which copy: a pass
		synctest.Wait()
		if got := c.r.Status().Finished; got.Equal(before) {
			t.Error("no pass for a copy that is not known")
		}
	})
}

// TestCommittedIsFetched: a commit is checked a moment later, without a pass.
func TestCommittedIsFetched(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.run()
		synctest.Wait()
		before := c.r.Status().Finished
		var cids []storage.CID
		for i := range 3 * queueBatch {
			cids = append(cids, c.keep(content(uint64(i), 100), "n2"))
		}
		c.r.OnCommit(cids)
		synctest.Wait()
		if st := c.r.Status(); st.Unsettled != int64(len(cids)) || st.Settled() {
			t.Errorf("%+v", st)
		}
		here := c.keep(content(9999, 100), "n1", "n2") // such a commit does not wait for settleFor
		c.r.OnCommit([]storage.CID{here})
		time.Sleep(settleFirst)
		synctest.Wait()
		if st := c.r.Status(); st.Unsettled != int64(len(cids)) || st.Settled() {
			t.Errorf("after the first look: %+v", st)
		}
		time.Sleep(settleFor)
		synctest.Wait()
		for _, cid := range cids {
			c.mustHold(cid, "n1", "n2")
		}
		if st := c.r.Status(); !st.Settled() || !st.Finished.Equal(before) {
			t.Errorf("%+v", st)
		}
	})
}

// TestCommittedIsNotForgotten: a pass fetches copies that could not be fetched
// after their commit. If too many commits wait, a pass takes their place.
func TestCommittedIsNotForgotten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.run()
		synctest.Wait()
		c.set("n2", fault{down: true})
		cid := c.keep(content(1, 1000), "n2")
		c.r.OnCommit([]storage.CID{cid})
		time.Sleep(settleFor)
		synctest.Wait()
		if st := c.r.Status(); st.Settled() || st.Missing == 0 {
			t.Errorf("%+v", st)
		}
		c.set("n2", fault{})
		time.Sleep(2 * retryMax)
		synctest.Wait()
		c.mustHold(cid, "n1", "n2")
		if st := c.r.Status(); !st.Settled() {
			t.Errorf("%+v", st)
		}
		for _, many := range [][]storage.CID{nil, make([]storage.CID, queueMax+1)} {
			cid := c.keep(content(uint64(2+len(many)), 1000), "n2")
			c.r.OnCommit(many)
			synctest.Wait()
			c.mustHold(cid, "n1", "n2")
		}
	})
}
