package replica

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
	"ringbin/storage/blob"
)

func TestFindLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n1", "n2", "n3"), ringOf(2, "n1", "n2", "n3"))
		c.cur.Nodes = append(c.cur.Nodes, storage.RingNode{ID: "n4"}) // a member that owns nothing
		here, onThird, onStray := c.keep(content(1, 900), "n1"), c.keep(content(2, 900), "n3"), c.keep(content(3, 900), "n4")
		lost := c.keep(content(4, 900))
		want := func(want map[storage.CID][]storage.NodeID) {
			t.Helper()
			got, err := c.r.FindLost(t.Context(), []storage.CID{lost, here, onThird, onStray, lost})
			if err != nil || !maps.EqualFunc(got, want, slices.Equal) {
				t.Errorf("found %v, want %v: %v", got, want, err)
			}
		}
		want(map[storage.CID][]storage.NodeID{lost: nil})

		c.set("n4", fault{down: true})
		want(map[storage.CID][]storage.NodeID{lost: {"n4"}, onStray: {"n4"}})

		c.set("n4", fault{})
		c.set("n2", fault{down: true})
		want(map[storage.CID][]storage.NodeID{lost: {"n2"}})

		// Without current metadata, a blob without copies may just be deleted.
		stale := errors.New("no leader")
		c.r.o.CatchUp = func(context.Context) error { return stale }
		if _, err := c.r.FindLost(t.Context(), []storage.CID{lost}); !errors.Is(err, stale) {
			t.Errorf("without a leader: %v", err)
		}
		c.r.o.CatchUp = nil
		c.r.o.Standings = func(cids []storage.CID) ([]storage.Standing, error) { return make([]storage.Standing, len(cids)), nil }
		want(nil)
	})
}

// TestLostBlobReturnsElsewhere checks that a node fetches a lost blob soon after it reappears on another node, and that
// it starts no extra pass until then.
func TestLostBlobReturnsElsewhere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		b := content(1, 900)
		cid := c.keep(b)
		c.keep(content(2, 900))
		c.run()
		synctest.Wait()
		first := c.r.Status()
		time.Sleep(3 * lostCheckEvery)
		synctest.Wait()
		if st := c.r.Status(); st.Lost != 2 || !st.Finished.Equal(first.Finished) {
			t.Errorf("while both are lost: %+v, after the first pass %+v", st, first)
		}

		if _, err := c.nodes["n2"].store.Put(t.Context(), cid, bytes.NewReader(b), blob.Mark{Generation: 9}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(lostCheckEvery + time.Second)
		synctest.Wait()
		c.mustHold(cid, "n1", "n2")
		if st := c.r.Status(); st.Lost != 1 {
			t.Errorf("after one has returned: %+v", st)
		}
	})
}

// TestRequestForReplacedReplicaStartsNoPass requests the whole replica of lost coded content, as a reader of it does.
func TestRequestForReplacedReplicaStartsNoPass(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, []int{3, 4, 5}, func(t *testing.T, c *codedCluster) {
		t.Helper()
		c.r.o.Standings = func(cids []storage.CID) ([]storage.Standing, error) {
			standings := make([]storage.Standing, len(cids))
			for i, cid := range cids {
				standings[i] = storage.Standing{Referenced: true, Replaced: !cid.IsShard()}
			}
			return standings, nil
		}
		c.run()
		synctest.Wait()
		first := c.r.Status()
		time.Sleep(time.Second)
		c.r.RequestRepair(c.form.Content)
		time.Sleep(retryMax)
		if st := c.r.Status(); st.Lost != 1 || !st.Finished.Equal(first.Finished) {
			t.Errorf("%+v, after the first pass %+v", st, first)
		}
	})
}

// TestSurveyOfLostContentStartsNoPass also covers lost content that does not fit into the list.
func TestSurveyOfLostContentStartsNoPass(t *testing.T) {
	t.Parallel()
	for _, count := range []int{1, lostListMax + 1} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3)
			for i := range count {
				c.keep(content(uint64(i), 900))
			}
			c.run()
			synctest.Wait()
			first := c.r.Status()
			for _, cid := range c.alive {
				c.r.OnReportedMissing(cid)
			}
			time.Sleep(retryMax)
			if st := c.r.Status(); st.Lost != int64(count) || !st.Finished.Equal(first.Finished) {
				t.Errorf("with %d lost: %+v, after the first pass %+v", count, st, first)
			}
		})
	}
}

func TestSurveyStartsRepairBesideLostContent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.keep(content(1, 900))
		c.run()
		synctest.Wait()
		missing := c.keep(content(2, 900), "n2")
		c.r.OnReportedMissing(missing)
		synctest.Wait()
		c.mustHold(missing, "n1", "n2")
	})
}

func TestRefillNeedsOneOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n2", "n3", "n4"), nil)
		for _, size := range []int{900, 2 << 20} {
			refill := func(seed uint64) (storage.CID, error) {
				b := content(seed, size)
				err := c.r.Refill(t.Context(), storage.SumCID(b), bytes.NewReader(b))
				synctest.Wait()
				return storage.SumCID(b), err
			}
			for _, step := range []struct {
				n2, n3, n4 fault
				holders    []storage.NodeID
			}{
				{holders: []storage.NodeID{"n2", "n3", "n4"}},
				{n2: fault{down: true}, n3: fault{full: true}, holders: []storage.NodeID{"n4"}},
				{n2: fault{down: true}, n3: fault{full: true}, n4: fault{full: true}},
			} {
				c.set("n2", step.n2)
				c.set("n3", step.n3)
				c.set("n4", step.n4)
				cid, err := refill(uint64(len(step.holders)))
				if (err == nil) != (len(step.holders) > 0) {
					t.Errorf("%d bytes for the owners %v: %v", size, step.holders, err)
				}
				c.mustHold(cid, step.holders...)
			}
		}
	})
}
