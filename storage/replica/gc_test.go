package replica

import (
	"bytes"
	"context"
	"errors"
	"io"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/testcluster/testenv"
)

// ledger is the metadata about copies in these tests.
type ledger struct {
	mu     sync.Mutex // protects stands
	stands map[storage.CID]storage.Standing
	asked  func(storage.CID) // if not nil, called for each CID that is asked for by itself
}

func (l *ledger) set(cid storage.CID, st storage.Standing) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stands[cid] = st
}

func (l *ledger) standings(cids []storage.CID) ([]storage.Standing, error) {
	if l.asked != nil && len(cids) == 1 {
		l.asked(cids[0])
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]storage.Standing, len(cids))
	for i, cid := range cids {
		all[i] = l.stands[cid]
		if all[i].Witnesses == nil && !all[i].Replaced { // as for any replicated content
			for _, id := range all[i].Owners {
				all[i].Witnesses = append(all[i].Witnesses, storage.Witness{Node: id, CID: cid})
			}
		}
	}
	return all, nil
}

const (
	testNow       = int64(1_000_000)
	testGrace     = int64(10_000)
	testUnclaimed = int64(2_500)
)

// newCollecting returns four nodes, of which n2, n3 and n4 own everything. So
// this node, n1, may erase its copies.
func newCollecting(t *testing.T) (*testCluster, *ledger) {
	t.Helper()
	c := newCluster(t, 4)
	c.setRings(ringOf(1, "n2", "n3", "n4"), nil)
	l := &ledger{stands: map[storage.CID]storage.Standing{}}
	c.r.o.Standings = l.standings
	return c, l
}

// holdAt stores content on this node with a mark.
func (c *testCluster) holdAt(b []byte, m blob.Mark) storage.CID {
	c.t.Helper()
	cid := storage.SumCID(b)
	if _, err := c.self.store.Put(c.t.Context(), cid, bytes.NewReader(b), m); err != nil {
		c.t.Fatal(err)
	}
	return cid
}

func (c *testCluster) mustCollect() {
	c.t.Helper()
	if err := c.r.CollectGarbage(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

func owners() []storage.NodeID { return []storage.NodeID{"n2", "n3", "n4"} }

// TestCollect (invariant I13): each copy is erased or kept according to its standing.
func TestCollect(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	old, fresh := testNow-testGrace, testNow-testGrace+1
	unclaimed, claimable := testNow-testUnclaimed, testNow-testUnclaimed+1
	base := storage.Standing{Now: testNow, Grace: testGrace, Unclaimed: testUnclaimed, Settled: true, Owners: owners()}
	with := func(change func(*storage.Standing)) storage.Standing {
		st := base
		change(&st)
		return st
	}
	for i, c := range []struct {
		name  string
		mark  blob.Mark
		st    storage.Standing
		fate  storage.Fate
		shown []storage.NodeID // owners that show a copy
	}{
		{"live and owned", blob.Mark{Time: 0}, with(func(s *storage.Standing) { s.Referenced, s.Owned, s.Condemned = true, true, 99 }), storage.FateKeep, nil},
		{"dead, in its grace", blob.Mark{Time: 0}, with(func(s *storage.Standing) { s.Waiting = true }), storage.FateKeep, nil},
		{"dead again, condemned before", blob.Mark{Generation: 5, Time: 0}, with(func(s *storage.Standing) { s.Waiting, s.Condemned = true, 9 }), storage.FateKeep, nil},
		{"taken down", blob.Mark{Time: 0}, with(func(s *storage.Standing) { s.Referenced, s.Waiting = true, true }), storage.FateKeep, owners()[:2]},
		{"condemned", blob.Mark{Generation: 8, Time: testNow}, with(func(s *storage.Standing) { s.Condemned = 9 }), storage.FateCondemned, nil},
		{"at its Condemn", blob.Mark{Generation: 9, Time: claimable}, with(func(s *storage.Standing) { s.Condemned = 9 }), storage.FateKeep, nil},
		{"behind its Condemn", blob.Mark{Generation: 10, Time: claimable}, with(func(s *storage.Standing) { s.Condemned = 9 }), storage.FateKeep, nil},
		{"behind it, left alone", blob.Mark{Generation: 10, Time: unclaimed}, with(func(s *storage.Standing) { s.Condemned = 9 }), storage.FateOrphan, nil},
		{"unknown", blob.Mark{Time: claimable}, base, storage.FateKeep, nil},
		{"unknown, left alone", blob.Mark{Time: unclaimed}, base, storage.FateOrphan, nil},
		{"unknown, from before the epoch", blob.Mark{Time: fresh}, with(func(s *storage.Standing) { s.Epoch = fresh }), storage.FateKeep, nil},
		{"unknown, from before it, after the grace", blob.Mark{Time: old}, with(func(s *storage.Standing) { s.Epoch = fresh }), storage.FateOrphan, nil},
		{"unknown, from after the epoch", blob.Mark{Time: unclaimed}, with(func(s *storage.Standing) { s.Epoch = fresh }), storage.FateOrphan, nil},
		{"moved", blob.Mark{Time: old}, with(func(s *storage.Standing) { s.Referenced = true }), storage.FateMoved, owners()},
		{"moved, one owner lacks it", blob.Mark{Time: old}, with(func(s *storage.Standing) { s.Referenced = true }), storage.FateKeep, owners()[1:]},
		{"moved just now", blob.Mark{Time: old}, with(func(s *storage.Standing) { s.Referenced, s.Settled = true, false }), storage.FateKeep, owners()},
		{"moved, touched", blob.Mark{Time: fresh}, with(func(s *storage.Standing) { s.Referenced = true }), storage.FateKeep, owners()},
		{"moved, and nobody owns it", blob.Mark{Time: old}, with(func(s *storage.Standing) { s.Referenced, s.Owners = true, nil }), storage.FateKeep, owners()},
	} {
		for _, size := range []int{1000, 700_000} {
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					cl, l := newCollecting(t)
					b := content(uint64(i), size)
					cid := cl.holdAt(b, c.mark)
					cl.keep(b, c.shown...)
					l.set(cid, c.st)
					cl.mustCollect()
					_, held, err := cl.self.store.Stat(cid)
					if err != nil || held != (c.fate == storage.FateKeep) {
						t.Errorf("held %t, %v", held, err)
					}
					for _, f := range []storage.Fate{storage.FateCondemned, storage.FateOrphan, storage.FateMoved} {
						want := Erased{}
						if f == c.fate {
							want = Erased{Blobs: 1, Bytes: int64(size)}
						}
						if got := cl.r.ErasedTotals(f); got != want {
							t.Errorf("%s: counted %+v, want %+v", f, got, want)
						}
					}
				})
			})
		}
	}
}

// TestMovedNeedsGoodCopies: an owner with a corrupt copy, or one that does not
// answer, does not count as having a good copy.
func TestMovedNeedsGoodCopies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, l := newCollecting(t)
		b := content(1, 3000)
		cid := c.keep(b, "n1", "n2", "n3", "n4")
		l.set(cid, storage.Standing{Now: testNow, Grace: testGrace, Unclaimed: testUnclaimed, Settled: true, Owners: owners(), Referenced: true})
		c.set("n3", fault{down: true})
		c.mustCollect()
		c.mustHold(cid, "n1", "n2", "n3", "n4")
		c.set("n3", fault{})
		time.Sleep(silentFor)
		if err := c.nodes["n4"].store.Close(); err != nil {
			t.Fatal(err)
		}
		c.openStore(c.nodes["n4"]) // its tables are on disk now
		c.rot("n4")
		if _, err := c.nodes["n4"].store.Open(t.Context(), cid, 0, -1); err == nil {
			if r, err := c.nodes["n4"].store.Open(t.Context(), cid, 0, -1); err == nil {
				_, _ = r.Read(make([]byte, 10)) // finds the corrupt chunk
				_ = r.Close()
			}
		}
		c.mustCollect()
		c.mustHold(cid, "n1", "n2", "n3")
		if _, err := c.nodes["n4"].store.Put(t.Context(), cid, bytes.NewReader(b), blob.Mark{}); err != nil {
			t.Fatal(err)
		}
		c.mustCollect()
		c.mustHold(cid, "n2", "n3", "n4")
	})
}

// TestCollectChecksAgainUnderTheLock: a copy is kept if a new reference, a new
// ring or a newer mark came between the first check and the lock.
func TestCollectChecksAgainUnderTheLock(t *testing.T) {
	t.Parallel()
	orphan := storage.Standing{Now: testNow, Grace: testGrace, Unclaimed: testUnclaimed, Settled: true, Owners: owners()}
	moved := orphan
	moved.Referenced = true
	for name, c := range map[string]struct {
		before storage.Standing
		change func(cl *testCluster, l *ledger, cid storage.CID)
	}{
		"referenced": {orphan, func(_ *testCluster, l *ledger, cid storage.CID) {
			now := orphan
			now.Referenced, now.Owned = true, true
			l.set(cid, now)
		}},
		"other owners": {moved, func(_ *testCluster, l *ledger, cid storage.CID) {
			now := moved
			now.Owners = []storage.NodeID{"n2", "n3"}
			l.set(cid, now)
		}},
		"confirmed": {orphan, func(cl *testCluster, _ *ledger, cid storage.CID) {
			if _, ok, err := cl.self.store.Confirm(cid, blob.Mark{Time: testNow}); !ok || err != nil {
				cl.t.Error(ok, err)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				cl, l := newCollecting(t)
				cid := cl.keep(content(1, 1000), "n1", "n2", "n3", "n4")
				l.set(cid, c.before)
				looks := 0
				l.asked = func(storage.CID) {
					if looks++; looks == 3 && name != "confirmed" { // the first is for the page, the second for the copy, the third under the lock
						c.change(cl, l, cid)
					}
				}
				if name == "confirmed" {
					c.change(cl, l, cid)
				}
				cl.mustCollect()
				cl.mustHold(cid, "n1", "n2", "n3", "n4")
			})
		})
	}
}

// TestUploadKeepsCondemnedCopy: the store discards the body of a blob that it has, so the copy must outlast the upload.
func TestUploadKeepsCondemnedCopy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, l := newCollecting(t)
		b := content(1, 1000)
		cid := c.holdAt(b, blob.Mark{Generation: 1})
		body, sender := io.Pipe()
		var upload sync.WaitGroup
		upload.Go(func() {
			if _, err := c.r.o.Owner.Receive(t.Context(), cid, body); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		l.set(cid, storage.Standing{Now: testNow, Grace: testGrace, Unclaimed: testUnclaimed, Condemned: 5})
		c.mustCollect()
		_, err := sender.Write(b)
		sender.CloseWithError(err)
		upload.Wait()
		c.mustHold(cid, "n1")
	})
}

// TestCondemnedGoesAtOnce: condemned copies are erased without a full collection.
// If there are too many, one is scheduled.
func TestCondemnedGoesAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, l := newCollecting(t)
		live := c.holdAt(content(1, 1000), blob.Mark{Generation: 1})
		l.set(live, storage.Standing{Now: testNow, Grace: testGrace, Unclaimed: testUnclaimed, Referenced: true, Owned: true})
		var dead []storage.CID
		for i := range uint64(queueBatch + 10) {
			cid := c.holdAt(content(2+i, 100), blob.Mark{Generation: 1})
			dead = append(dead, cid)
			l.set(cid, storage.Standing{Now: testNow, Grace: testGrace, Unclaimed: testUnclaimed, Waiting: true})
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			c.r.RunGarbageCollection(t.Context())
		}()
		synctest.Wait()
		condemn := func(cids []storage.CID) {
			for _, cid := range cids {
				l.set(cid, storage.Standing{Now: testNow, Grace: testGrace, Unclaimed: testUnclaimed, Condemned: 5})
			}
		}
		condemn(dead)
		c.r.OnCondemn(dead[1:])
		time.Sleep(time.Second)
		if got := c.r.ErasedTotals(storage.FateCondemned).Blobs; got != int64(len(dead)-1) {
			t.Errorf("%d erased, want %d", got, len(dead)-1)
		}
		c.mustHold(dead[0], "n1")
		c.r.OnCondemn(nil)
		time.Sleep(time.Second)
		c.mustHold(dead[0])
		c.mustHold(live, "n1")
		last := c.holdAt(content(1_000_000, 100), blob.Mark{Generation: 1})
		condemn([]storage.CID{last})
		c.r.OnCondemn(slices.Repeat([]storage.CID{last}, queueMax+1))
		time.Sleep(time.Second)
		c.mustHold(last)
		orphan := c.holdAt(content(1_000_001, 100), blob.Mark{Generation: 1})
		l.set(orphan, storage.Standing{Now: testNow, Grace: testGrace, Unclaimed: testUnclaimed})
		time.Sleep(collectEvery + time.Second)
		c.mustHold(orphan)
		t.Cleanup(func() { <-done })
	})
}

// TestRebalanceAwaitsErasing: before a node checks what it holds under a ring, it
// waits for erasures that were decided earlier.
func TestRebalanceAwaitsErasing(t *testing.T) {
	t.Parallel()
	c, l := newCollecting(t)
	cid := c.keep(content(1, 1000), "n1", "n2", "n3", "n4")
	l.set(cid, storage.Standing{Now: testNow, Grace: testGrace, Unclaimed: testUnclaimed, Settled: true, Owners: owners(), Referenced: true})
	gate, reached := make(chan struct{}), make(chan struct{})
	looks := 0
	l.asked = func(storage.CID) {
		if looks++; looks == 3 { // under the lock
			close(reached)
			<-gate
		}
	}
	erased := make(chan error, 1)
	go func() { erased <- c.r.CollectGarbage(t.Context()) }()
	<-reached
	c.setRings(ringOf(1, "n2", "n3", "n4"), ringOf(2, "n1", "n2", "n3"))
	c.r.o.RingChanges = &oneRebalance{partition: cid.Partition()}
	synced := make(chan error, 1)
	go func() { synced <- c.r.rebalancer.rebalance(t.Context()) }()
	for c.r.collector.running.TryAcquire(1) { // until somebody waits for the exclusive lock
		c.r.collector.running.Release(1)
		select {
		case err := <-synced:
			t.Fatal("the look was over while a copy was on its way out", err)
		default:
			runtime.Gosched()
		}
	}
	close(gate)
	if err := errors.Join(<-erased, <-synced); err != nil {
		t.Error(err)
	}
	c.mustHold(cid, "n1", "n2", "n3", "n4") // erased first, and then fetched again
	if got := c.r.ErasedTotals(storage.FateMoved).Blobs; got != 1 {
		t.Errorf("%d erased", got)
	}
}

// oneRebalance is a ring change that assigns one partition to this node.
type oneRebalance struct {
	partition int
	said      atomic.Bool
}

func (m *oneRebalance) PartitionsToFetch() (uint64, []int, error) {
	if m.said.Load() {
		return 0, nil, nil
	}
	return 2, []int{m.partition}, nil
}

func (m *oneRebalance) ReportComplete(context.Context, uint64, []int) error {
	m.said.Store(true)
	return nil
}

// TestDeadIsNotFetched: copies of dead content are not fetched again.
func TestDeadIsNotFetched(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		l := &ledger{stands: map[storage.CID]storage.Standing{}}
		c.r.o.Standings = l.standings
		dead, live := c.keep(content(1, 1000), "n2", "n3"), c.keep(content(2, 1000), "n2", "n3")
		c.alive = nil // so that no pass finds it
		l.set(live, storage.Standing{Referenced: true, Owned: true})
		c.run()
		synctest.Wait()
		c.r.OnCommit([]storage.CID{dead, live})
		c.r.OnCorrupt(dead)
		time.Sleep(2 * settleFor)
		c.mustHold(dead, "n2", "n3")
		c.mustHold(live, "n1", "n2", "n3")
	})
}
