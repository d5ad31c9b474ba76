package replica

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// said is the cluster's side of a move: what a node must report, and what it has
// reported.
type said struct {
	c *testCluster

	mu    sync.Mutex // protects the fields below
	whole map[int]bool
	calls int
	// before is called with the partitions that are about to be reported.
	before func(partitions []int)
	fail   error
}

func (c *testCluster) ringChanges() *said {
	s := &said{c: c, whole: map[int]bool{}}
	c.r.o.RingChanges = s
	return s
}

func (s *said) PartitionsToFetch() (uint64, []int, error) {
	_, next := s.c.Rings()
	if next == nil {
		return 0, nil, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var left []int
	for p := range storage.Partitions {
		if !s.whole[p] && next.OwnsPartition(p, "n1", 1) {
			left = append(left, p)
		}
	}
	return next.Version, left, nil
}

func (s *said) ReportComplete(_ context.Context, version uint64, partitions []int) error {
	if s.before != nil {
		s.before(partitions)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls++
	if _, next := s.c.Rings(); next == nil || next.Version != version {
		return errBroke // refused, as the metadata would do
	}
	if s.fail != nil {
		return s.fail
	}
	for _, p := range partitions {
		s.whole[p] = true
	}
	return nil
}

func (s *said) has(p int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.whole[p]
}

func (s *said) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.whole)
}

// TestRebalanceByPartition: a new owner fetches from the owners in the current ring,
// and reports a partition only when it is complete. A copy that can't be fetched
// blocks no other partition.
func TestRebalanceByPartition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n2", "n3", "n4"), nil)
		s := c.ringChanges()
		s.before = func(partitions []int) {
			for _, p := range partitions {
				for _, cid := range c.alive {
					if cid.Partition() == p && !slices.Contains(c.holders(cid), "n1") {
						t.Errorf("partition %d is said to be whole without %s", p, cid)
					}
				}
			}
		}
		var cids []storage.CID
		for i := range 20 {
			cids = append(cids, c.keep(content(uint64(i), 1000+i), "n3"))
		}
		lost := c.keep(content(99, 500), "n4")
		c.set("n4", fault{down: true})
		c.run()
		synctest.Wait()
		c.mustHold(cids[0], "n3")
		c.setRings(ringOf(1, "n2", "n3", "n4"), ringOf(2, "n1", "n3", "n4"))
		c.r.OnRingChange()
		time.Sleep(10 * time.Second)
		synctest.Wait()
		for _, cid := range cids {
			c.mustHold(cid, "n1", "n3")
		}
		if got := s.count(); got != storage.Partitions-1 || s.has(lost.Partition()) {
			t.Errorf("%d partitions are whole, that of the lost one: %t", got, s.has(lost.Partition()))
		}
		if left := c.r.FetchedTotals(); left.Blobs != 20 {
			t.Errorf("%d blobs were fetched, want each of 20 once", left.Blobs)
		}
		c.set("n4", fault{})
		time.Sleep(time.Minute)
		synctest.Wait()
		c.mustHold(lost, "n1", "n4")
		if got := s.count(); got != storage.Partitions {
			t.Errorf("%d partitions are whole", got)
		}
		if left := c.r.RebalanceLeft(); left != (RingChangeBacklog{}) {
			t.Errorf("left: %+v", left)
		}
	})
}

// TestLostHoldsUpNothing: a blob that every owner has lost blocks nothing. While
// an owner does not answer, it does.
func TestLostHoldsUpNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n2", "n3", "n4"), ringOf(2, "n1", "n3", "n4"))
		s := c.ringChanges()
		kept, lost := c.keep(content(1, 1000), "n2"), c.keep(content(2, 1000))
		c.set("n3", fault{down: true})
		c.run()
		time.Sleep(time.Minute)
		synctest.Wait()
		c.mustHold(kept, "n1", "n2")
		if got := s.count(); got != storage.Partitions-1 || s.has(lost.Partition()) {
			t.Errorf("%d partitions are whole, that of the lost one: %t", got, s.has(lost.Partition()))
		}
		c.set("n3", fault{})
		time.Sleep(2 * retryMax)
		synctest.Wait()
		if got := s.count(); got != storage.Partitions {
			t.Errorf("%d partitions are whole", got)
		}
	})
}

// TestDeletedDuringRebalanceIsNotLost: the owners have erased a blob that this node's metadata still lists,
// as happens when a paste is burned. Only the blob that is still referenced is reported as lost.
func TestDeletedDuringRebalanceIsNotLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n2", "n3", "n4"), ringOf(2, "n1", "n3", "n4"))
		s := c.ringChanges()
		deleted, lost := c.keep(content(1, 1000)), c.keep(content(2, 1000))
		var log bytes.Buffer
		c.r.o.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
		var current atomic.Bool
		c.r.o.CatchUp = func(context.Context) error { current.Store(true); return nil }
		c.r.o.Standings = func(cids []storage.CID) ([]storage.Standing, error) {
			return []storage.Standing{{Referenced: !current.Load() || cids[0] == lost}}, nil
		}
		if err := c.r.rebalancer.rebalance(t.Context()); err != nil || s.count() != storage.Partitions {
			t.Errorf("%d partitions are whole: %v", s.count(), err)
		}
		if text := log.String(); strings.Contains(text, deleted.LogValue().String()) || !strings.Contains(text, lost.LogValue().String()) {
			t.Errorf("want only %s reported as lost:\n%s", lost.LogValue(), text)
		}
	})
}

// TestRebalanceGoesOn: reports are permanent. After a restart a node checks only the
// other partitions, and repeats reports that failed.
func TestRebalanceGoesOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n2", "n3", "n4"), ringOf(2, "n1", "n3", "n4"))
		s := c.ringChanges()
		done, rest := c.keep(content(1, 1000), "n2"), c.keep(content(2, 1000), "n2")
		for p := range storage.Partitions {
			s.whole[p] = p != rest.Partition()
		}
		delete(s.whole, rest.Partition())
		s.fail = errBroke
		if err := c.r.rebalancer.rebalance(t.Context()); err == nil {
			t.Error("what was not said counts")
		}
		c.mustHold(done, "n2")
		c.mustHold(rest, "n1", "n2")
		s.fail = nil
		c.takeOpens()
		if err := c.r.rebalancer.rebalance(t.Context()); err != nil || s.count() != storage.Partitions {
			t.Errorf("%d partitions are whole: %v", s.count(), err)
		}
		if opens := c.takeOpens(); len(opens) != 0 {
			t.Errorf("fetched again: %v", opens)
		}
	})
}

// TestRebalanceIsDropped: if a ring change is cancelled, its fetching ends.
func TestRebalanceIsDropped(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n2", "n3", "n4"), ringOf(2, "n1", "n3", "n4"))
		s := c.ringChanges()
		for i := range 50 {
			c.keep(content(uint64(i), 300<<10), "n2")
		}
		c.r.pulls = newPulls(1 << 20)
		c.run()
		time.Sleep(5 * time.Second)
		c.setRings(ringOf(3, "n2", "n3", "n4"), nil)
		time.Sleep(time.Minute)
		got := c.r.FetchedTotals().Blobs
		if got < 5 || got > 30 || s.count() == 0 {
			t.Errorf("%d of 50 blobs fetched, %d partitions whole", got, s.count())
		}
	})
}

// TestRebalanceIsPaced: the rate limit applies to all pulls together.
func TestRebalanceIsPaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n2", "n3", "n4"), ringOf(2, "n1", "n3", "n4"))
		c.ringChanges()
		const blobs, size, perSecond = 40, 100 << 10, 256 << 10
		for i := range blobs {
			c.keep(content(uint64(i), size), "n2")
		}
		c.r.pulls = newPulls(perSecond)
		began := time.Now()
		if err := c.r.rebalancer.rebalance(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := c.r.FetchedTotals(); got.Bytes != blobs*size {
			t.Errorf("%d bytes counted of %d", got.Bytes, blobs*size)
		}
		took, want := time.Since(began), time.Duration(blobs*size-storage.PieceBytes)*time.Second/perSecond
		if took < want || took > want+2*time.Second {
			t.Errorf("took %v, want about %v", took, want)
		}
	})
}

// TestPullOnce: if a commit's check, a pass and a move want the same copy, it is
// fetched once.
func TestPullOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		cid := c.keep(content(1, 1<<20), "n2")
		c.r.pulls = newPulls(256 << 10)
		var wg sync.WaitGroup
		for range 5 {
			wg.Go(func() {
				if err := c.r.pullFromOwners(t.Context(), cid); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if got := c.r.FetchedTotals(); got != (Pulled{Blobs: 1, Bytes: 1 << 20}) {
			t.Errorf("fetched %+v", got)
		}
	})
}

// TestFetch: an owner that is asked for a receipt fetches a missing copy; other
// nodes do not.
func TestFetch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n2"), ringOf(2, "n1", "n2"))
		cid := c.keep(content(1, 1000), "n2")
		if !c.r.Fetch(t.Context(), cid) {
			t.Error("not fetched")
		}
		c.mustHold(cid, "n1", "n2")
		c.setRings(ringOf(3, "n2", "n3"), nil)
		other := c.keep(content(2, 1000), "n2")
		if c.r.Fetch(t.Context(), other) || c.r.Fetch(t.Context(), storage.SumCID([]byte("inline"))) {
			t.Error("fetched what it does not own")
		}
	})
}
