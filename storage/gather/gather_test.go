package gather

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const slowFlush = 8 * time.Millisecond // all times are virtual

// disk does one flush at a time.
type disk struct {
	flushTakes time.Duration
	busy       chan struct{}
	flushes    atomic.Int64
}

func (d *disk) flush() {
	d.busy <- struct{}{}
	time.Sleep(d.flushTakes)
	d.flushes.Add(1)
	<-d.busy
}

// stage is a gate before a step that runs once at a time. As in Pebble and Raft, the groups that arrive during one
// run share the next.
type stage struct {
	gate   *Gate[chan struct{}]
	groups chan []chan struct{}
}

// write returns when the step has run. It counts a wait at the gate in waits.
func (s *stage) write(waits *atomic.Int64) {
	flushed, began := make(chan struct{}), time.Now()
	group, done := s.gate.Join(flushed)
	defer done()
	if time.Since(began) > 0 {
		waits.Add(1)
	}
	if group != nil {
		s.groups <- group
	}
	<-flushed
}

func (s *stage) run(step func()) {
	for writes := range s.groups {
		for len(s.groups) > 0 {
			writes = append(writes, <-s.groups...)
		}
		step()
		for _, flushed := range writes {
			close(flushed)
		}
	}
}

// cluster has the four gates of a write. Each node stores all content and the log on one disk.
type cluster struct {
	nodes  []*node
	stages []*stage
	waits  atomic.Int64
}

type node struct {
	disk                   disk
	bundle, store, propose *stage
}

func newCluster(t *testing.T, nodes int, flushTakes time.Duration) *cluster {
	t.Helper()
	c := new(cluster)
	newStage := func(kind Stage, step func()) *stage {
		s := &stage{gate: New[chan struct{}](kind), groups: make(chan []chan struct{}, 1024)}
		t.Cleanup(func() { close(s.groups) })
		go s.run(step)
		c.stages = append(c.stages, s)
		return s
	}
	onAllNodes := func(step func(*node)) {
		var wg sync.WaitGroup
		for i, n := range c.nodes {
			wg.Go(func() {
				time.Sleep(time.Duration(1+i) * flushTakes / 50) // the network
				step(n)
			})
		}
		wg.Wait()
	}
	leader := newStage(Log, func() { onAllNodes(func(n *node) { n.disk.flush() }) })
	for range nodes {
		n := &node{disk: disk{flushTakes: flushTakes, busy: make(chan struct{}, 1)}}
		n.bundle = newStage(Content, func() { onAllNodes(func(owner *node) { owner.store.write(&c.waits) }) })
		n.store = newStage(Content, n.disk.flush)
		n.propose = newStage(Log, func() { leader.write(&c.waits) })
		c.nodes = append(c.nodes, n)
	}
	return c
}

func (c *cluster) upload(via int) {
	c.nodes[via%len(c.nodes)].bundle.write(&c.waits)
	c.delete(via)
}

func (c *cluster) delete(via int) { c.nodes[via%len(c.nodes)].propose.write(&c.waits) }

// load is a number of clients that each send one request after the other.
type load struct {
	clients, requests int
	pause             func(*rand.Rand) time.Duration // before each request
}

func upTo(d time.Duration) func(*rand.Rand) time.Duration {
	return func(r *rand.Rand) time.Duration { return 1 + time.Duration(r.Int64N(int64(d))) }
}

// run returns the mean time of a request.
func (l load) run(request func(client int)) time.Duration {
	var total atomic.Int64
	var wg sync.WaitGroup
	for i := range l.clients {
		wg.Go(func() {
			r := rand.New(rand.NewPCG(uint64(i), 0))
			time.Sleep(time.Duration(i) * slowFlush / 2) // not in step at first
			for range l.requests {
				time.Sleep(l.pause(r))
				began := time.Now()
				request(i)
				total.Add(int64(time.Since(began)))
			}
		})
	}
	wg.Wait()
	return time.Duration(total.Load() / int64(l.clients*l.requests))
}

// request is what a client sends.
type request func(c *cluster, client int)

func uploadViaOne(c *cluster, _ int) { c.upload(0) }
func deleteViaOne(c *cluster, _ int) { c.delete(0) }

var (
	uploadViaAll request = (*cluster).upload
	deleteViaAll request = (*cluster).delete
)

// inFlushes returns the mean time of a request as a multiple of a flush's time.
func (c *cluster) inFlushes(l load, r request) float64 {
	return float64(l.run(func(client int) { r(c, client) })) / float64(slowFlush)
}

var (
	promptly      = upTo(slowFlush / 3)
	sometimesLate = func(r *rand.Rand) time.Duration {
		if r.IntN(50) == 0 {
			return upTo(3 * slowFlush)(r)
		}
		return promptly(r)
	}
	oneClient = load{1, 100, promptly}
)

// TestConcurrentWritersShareFlushes checks the time of a request. Without gates, an upload takes six flushes or more,
// and a delete two.
func TestConcurrentWritersShareFlushes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		load    load
		request request
		flushes float64
	}{
		"two uploads":               {load{2, 200, promptly}, uploadViaOne, 2.5},
		"four uploads":              {load{4, 200, promptly}, uploadViaOne, 2.5},
		"four uploads on all nodes": {load{4, 200, promptly}, uploadViaAll, 2.6},
		"unsteady uploads":          {load{4, 400, sometimesLate}, uploadViaOne, 3.3},
		"scattered uploads":         {load{4, 200, upTo(slowFlush)}, uploadViaOne, 3},
		"many uploads":              {load{32, 100, promptly}, uploadViaOne, 3},
		"deletes":                   {load{8, 200, promptly}, deleteViaOne, 1.3},
		"deletes on all nodes":      {load{8, 200, promptly}, deleteViaAll, 1.4},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				got := newCluster(t, 3, slowFlush).inFlushes(c.load, c.request)
				t.Logf("a request takes %.2f flushes", got)
				if got > c.flushes {
					t.Errorf("the writers do not share their flushes: want at most %v", c.flushes)
				}
			})
		})
	}
}

func TestSingleWriterNeverWaits(t *testing.T) {
	t.Parallel()
	for name, r := range map[string]request{"upload": uploadViaOne, "delete": deleteViaOne} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3, slowFlush)
				var background sync.WaitGroup
				background.Go(func() {
					for node := range 4 {
						time.Sleep(21 * slowFlush)
						c.delete(node)
					}
				})
				c.inFlushes(oneClient, r)
				background.Wait()
				if waits := c.waits.Load(); waits > 0 {
					t.Errorf("a single writer has waited %d times", waits)
				}
			})
		})
	}
}

func TestStalledWriteDelaysNoWriter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, slowFlush)
		c.upload(0)
		for _, s := range c.stages {
			_, done := s.gate.Join(nil)
			defer done()
		}
		c.inFlushes(oneClient, uploadViaOne)
		if waits := c.waits.Load(); waits > 0 {
			t.Errorf("%d writes have waited for a stalled one", waits)
		}
	})
}

func TestWritersThatHaveGone(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]struct {
		pause time.Duration
		waits int64
	}{"just now": {0, 1}, "a while ago": {time.Second, 0}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 1, slowFlush)
				var wg sync.WaitGroup
				end := time.Now().Add(time.Second)
				for range 4 {
					wg.Go(func() {
						for time.Now().Before(end) {
							c.delete(0)
						}
					})
				}
				wg.Wait()

				time.Sleep(want.pause)
				c.waits.Store(0)
				c.inFlushes(oneClient, deleteViaOne)
				if waits := c.waits.Load(); waits != want.waits {
					t.Errorf("%d writes have waited for writers that have gone, want %d", waits, want.waits)
				}
			})
		})
	}
}

// TestUnrelatedWritersLoseLittle compares writers that overlap by chance with the same at gates without patience.
func TestUnrelatedWritersLoseLittle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, l := range []load{{2, 300, upTo(10 * slowFlush)}, {4, 200, upTo(10 * slowFlush)}, {16, 100, upTo(40 * slowFlush)}} {
			with, without := newCluster(t, 3, slowFlush), newCluster(t, 3, slowFlush)
			for _, s := range without.stages {
				s.gate.stage.patience = 0
			}
			got, base := with.inFlushes(l, uploadViaAll), without.inFlushes(l, uploadViaAll)
			t.Logf("%d clients: a request takes %.2f flushes, and %.2f without waiting", l.clients, got, base)
			if got > 1.15*base {
				t.Error("waiting costs more than 15%")
			}
		}
	})
}

func TestGateRestsAfterManyTimeouts(t *testing.T) {
	t.Parallel()
	f := forecast{expected: 2}
	for range timeoutsOwedMax + 1 {
		if !f.isWorthWaiting(slowFlush) {
			t.Fatal("the gate rests too early")
		}
		f.recordTimeout()
	}
	f.recordWrites((timeoutsOwedMax+1)*writesPerTimeout - 1)
	if f.isWorthWaiting(slowFlush) {
		t.Error("the gate waits before its timeouts are paid for")
	}
	f.recordWrites(1)
	if !f.isWorthWaiting(slowFlush) {
		t.Error("the gate still rests")
	}
}

func TestOnlyManyWritersWaitForAFastDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const fastFlush = 50 * time.Microsecond
		for clients, wantWaits := range map[int]bool{4: false, 64: true} {
			c := newCluster(t, 1, fastFlush)
			end := time.Now().Add(500 * fastFlush)
			var wg sync.WaitGroup
			for range clients {
				wg.Go(func() {
					for time.Now().Before(end) {
						c.upload(0)
						time.Sleep(rand.N(fastFlush))
					}
				})
			}
			wg.Wait()
			if waits := c.waits.Load(); (waits > 0) != wantWaits {
				t.Errorf("%d clients have waited %d times", clients, waits)
			}
		}
	})
}

func TestEachItemIsInOneGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const writers, each = 2 * expectedMax, 20
		gate := New[int](Log)
		var mu sync.Mutex // protects got
		var got []int
		var wg sync.WaitGroup
		for w := range writers {
			wg.Go(func() {
				for i := range each {
					items, done := gate.Join(w*each + i)
					mu.Lock()
					got = append(got, items...)
					mu.Unlock()
					time.Sleep(time.Duration(1+w%7) * time.Millisecond)
					done()
				}
			})
		}
		wg.Wait()
		slices.Sort(got)
		if distinct := len(slices.Compact(slices.Clone(got))); len(got) != writers*each || distinct != len(got) {
			t.Errorf("%d items, of which %d differ, want %d", len(got), distinct, writers*each)
		}
		if gate.writes != 0 {
			t.Errorf("%d writes are still counted", gate.writes)
		}
	})
}
