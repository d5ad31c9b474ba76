package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// formTest runs nodes that send hellos to each other in memory. It keeps a
// node's promise across restarts.
type formTest struct {
	t *testing.T
	// crowded: there are more nodes than founders, so a node may promise a set
	// that never becomes a cluster.
	crowded bool

	mu       sync.Mutex // protects the fields below
	rng      *rand.Rand // nil: hellos take no time
	formers  map[string]*Formation
	cut      map[[2]string]bool
	promises map[storage.NodeID][]storage.NodeID
	found    map[storage.NodeID]FormResult
}

func newFormTest(t *testing.T) *formTest {
	t.Helper()
	return &formTest{
		t: t, formers: map[string]*Formation{}, cut: map[[2]string]bool{},
		promises: map[storage.NodeID][]storage.NodeID{}, found: map[storage.NodeID]FormResult{},
	}
}

func nodeID(i int) storage.NodeID { return storage.NodeID(fmt.Sprintf("node-%02d", i)) }

func addrOf(i int) string { return fmt.Sprintf("addr-%02d", i) }

func addrsOf(n int) []string {
	addrs := make([]string, n)
	for i := range addrs {
		addrs[i] = addrOf(i)
	}
	return addrs
}

// former makes node i with the promise of its earlier runs.
func (w *formTest) former(i, expect int, join []string) *Formation {
	w.mu.Lock()
	defer w.mu.Unlock()
	id, addr := nodeID(i), addrOf(i)
	f := NewFormation(FormOptions{
		Self: Candidate{ID: id, RPC: addr}, Expect: expect, Join: join,
		Hello: func(ctx context.Context, to string, q HelloRequest) (HelloReply, error) {
			return w.hello(ctx, addr, to, q)
		},
		Promised: w.promises[id],
		Promise:  func(ids []storage.NodeID) error { return w.promise(id, ids) },
		Logger:   slog.New(slog.DiscardHandler), Every: time.Second,
	})
	w.formers[addr] = f
	return f
}

func (w *formTest) hello(ctx context.Context, from, to string, q HelloRequest) (HelloReply, error) {
	if err := w.pause(ctx); err != nil {
		return HelloReply{}, err
	}
	w.mu.Lock()
	f := w.formers[to]
	cut := w.cut[[2]string{from, to}]
	w.mu.Unlock()
	if f == nil || cut {
		return HelloReply{}, errors.New("unreachable")
	}
	r := f.ReplyToHello(q)
	return r, w.pause(ctx)
}

func (w *formTest) pause(ctx context.Context) error {
	w.mu.Lock()
	if w.rng == nil {
		w.mu.Unlock()
		return nil
	}
	d := time.Duration(w.rng.Int64N(int64(2 * time.Second)))
	w.mu.Unlock()
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (w *formTest) promise(id storage.NodeID, ids []storage.NodeID) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if had, ok := w.promises[id]; ok && !slices.Equal(had, ids) {
		w.t.Errorf("node %s promises %v after %v", id, ids, had)
	}
	if !slices.IsSorted(ids) || !slices.Contains(ids, id) {
		w.t.Errorf("node %s promises %v", id, ids)
	}
	w.promises[id] = slices.Clone(ids)
	return nil
}

// form runs node i until it can bootstrap or join, or until ctx ends.
func (w *formTest) form(ctx context.Context, i int, f *Formation) {
	res, err := f.Run(ctx)
	if err != nil {
		if ctx.Err() == nil && (!w.crowded || storage.KindOf(err) != storage.KindConflict) {
			w.t.Errorf("node %d: %v", i, err)
		}
		return
	}
	if res.Member != nil {
		f.MarkAsMember(res.Member.ClusterID)
	} else {
		f.MarkAsMember(DeriveID(foundersOf(res)))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.found[nodeID(i)] = res
}

func foundersOf(res FormResult) []storage.NodeID {
	var ids []storage.NodeID
	for _, c := range res.Bootstrap {
		ids = append(ids, c.ID)
	}
	return ids
}

// runFor runs nodes for a while in virtual time.
func (w *formTest) runFor(d time.Duration, formers ...*Formation) {
	ctx, cancel := context.WithTimeout(w.t.Context(), d)
	defer cancel()
	var wg sync.WaitGroup
	for i, f := range formers {
		if f != nil {
			wg.Go(func() { w.form(ctx, i, f) })
		}
	}
	wg.Wait()
}

// mustFind fails the test unless the first n nodes bootstrap with exactly each
// other.
func (w *formTest) mustFind(n int) {
	w.t.Helper()
	var want []Candidate
	for i := range n {
		want = append(want, Candidate{ID: nodeID(i), RPC: addrOf(i)})
	}
	for i := range n {
		if res := w.found[nodeID(i)]; !slices.Equal(res.Bootstrap, want) {
			w.t.Errorf("node %d shall %+v, want to bootstrap with %v", i, res, want)
		}
	}
}

func TestFormExactlyTheExpected(t *testing.T) {
	t.Parallel()
	for n := 2; n <= 5; n++ {
		synctest.Test(t, func(t *testing.T) {
			w := newFormTest(t)
			var formers []*Formation
			for i := range n {
				formers = append(formers, w.former(i, n, addrsOf(n)))
			}
			w.runFor(time.Minute, formers...)
			w.mustFind(n)
		})
	}
}

func TestFormNobody(t *testing.T) {
	t.Parallel()
	for name, expects := range map[string][]int{
		"too many":          {3, 3, 3, 3},
		"too few":           {3, 3},
		"differing expects": {3, 3, 2},
		"nobody expects":    {0, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newFormTest(t)
				var formers []*Formation
				for i, expect := range expects {
					formers = append(formers, w.former(i, expect, addrsOf(4)))
				}
				w.runFor(time.Minute, formers...)
				if len(w.found) > 0 || len(w.promises) > 0 {
					t.Errorf("%v, promised %v", w.found, w.promises)
				}
			})
		})
	}
}

func TestFormAlone(t *testing.T) {
	t.Parallel()
	w := newFormTest(t)
	res, err := w.former(0, 1, nil).Run(t.Context())
	if err != nil || !slices.Equal(foundersOf(res), []storage.NodeID{nodeID(0)}) || len(w.promises) != 1 {
		t.Errorf("%+v, %v, promised %v", res, err, w.promises)
	}
	if _, err := w.former(1, 3, nil).Run(t.Context()); storage.KindOf(err) != storage.KindInvalid {
		t.Error(err)
	}
}

// A blank node that finds a member joins its cluster, however many founders it
// expects.
func TestFormMeetsAMember(t *testing.T) {
	t.Parallel()
	for _, expect := range []int{0, 2, 3} {
		synctest.Test(t, func(t *testing.T) {
			w := newFormTest(t)
			w.former(0, 0, nil).MarkAsMember("there")
			w.former(1, 3, nil)
			w.runFor(time.Minute, nil, nil, w.former(2, expect, addrsOf(3)))
			res := w.found[nodeID(2)]
			if res.Member == nil || *res.Member != (JoinableCluster{Via: addrOf(0), ClusterID: "there"}) || res.Bootstrap != nil {
				t.Errorf("%+v", res)
			}
			if len(w.promises) > 0 {
				t.Errorf("promised %v", w.promises)
			}
		})
	}
}

// A blank node joins neither of two clusters. Once one of them is gone, it
// joins the other.
func TestFormMeetsTwoClusters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFormTest(t)
		w.former(0, 0, nil).MarkAsMember("one")
		w.former(1, 0, nil).MarkAsMember("other")
		blank := w.former(2, 3, addrsOf(3))
		w.runFor(time.Minute, nil, nil, blank)
		if len(w.found)+len(w.promises) > 0 {
			t.Fatalf("%v, promised %v", w.found, w.promises)
		}
		w.former(1, 3, nil) // wiped
		w.runFor(time.Minute, nil, nil, blank)
		if res := w.found[nodeID(2)]; res.Member == nil || res.Member.ClusterID != "one" {
			t.Errorf("%+v", res)
		}
	})
}

// A promise survives a restart. The node waits for the founders that it has
// promised. It promises no other set, and does not join a cluster of other
// founders.
func TestFormPromiseSurvivesRestart(t *testing.T) {
	t.Parallel()
	abc := []storage.NodeID{nodeID(0), nodeID(1), nodeID(2)}
	synctest.Test(t, func(t *testing.T) {
		w := newFormTest(t)
		w.promises[nodeID(0)] = abc
		// Three other blank nodes would form a set with this one.
		a := w.former(0, 3, addrsOf(5))
		w.runFor(time.Minute, a, nil, nil, w.former(3, 3, addrsOf(5)), w.former(4, 3, addrsOf(5)))
		if len(w.found) > 0 || len(w.promises) != 1 {
			t.Errorf("%v, promised %v", w.found, w.promises)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		w := newFormTest(t)
		w.promises[nodeID(0)] = abc
		w.runFor(time.Minute, w.former(0, 3, addrsOf(3)), w.former(1, 3, addrsOf(3)), w.former(2, 3, addrsOf(3)))
		w.mustFind(3)
	})
	for id, ok := range map[string]bool{DeriveID(abc): true, "another": false} {
		synctest.Test(t, func(t *testing.T) {
			w := newFormTest(t)
			w.promises[nodeID(0)] = abc
			w.former(1, 3, nil).MarkAsMember(id)
			res, err := w.former(0, 3, addrsOf(3)).Run(t.Context())
			if ok && (err != nil || !slices.Equal(foundersOf(res), abc)) || !ok && storage.KindOf(err) != storage.KindConflict {
				t.Errorf("meets cluster %s: %+v, %v", id, res, err)
			}
		})
	}
}

// A node promises only when all founders see the same set. It is not enough
// that it reaches all of them itself while one of them reaches nobody.
func TestFormOneWay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFormTest(t)
		a, b := w.former(0, 2, addrsOf(2)), w.former(1, 2, addrsOf(2))
		w.cut[[2]string{addrOf(1), addrOf(0)}] = true
		w.runFor(time.Minute, a, b)
		if len(w.found) > 0 || len(w.promises) > 0 {
			t.Errorf("%v, promised %v", w.found, w.promises)
		}
		clear(w.cut)
		w.runFor(time.Minute, a, b)
		w.mustFind(2)
	})
}

// A promise that can't be stored durably does not count.
func TestFormPromiseFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFormTest(t)
		errDisk := errors.New("disk is full")
		bad := w.former(0, 2, addrsOf(2))
		bad.o.Promise = func([]storage.NodeID) error { return errDisk }
		good := w.former(1, 2, addrsOf(2))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		go w.form(ctx, 1, good)
		if _, err := bad.Run(ctx); !errors.Is(err, errDisk) {
			t.Error(err)
		}
		<-ctx.Done()
		synctest.Wait()
		if len(w.found) > 0 || bad.ReplyToHello(HelloRequest{}).Promise != nil {
			t.Errorf("%v", w.found)
		}
	})
}

// Nodes are cut off, restarted and delayed at random. Two clusters never form
// from fewer than two full sets of founders. Once the network works, exactly
// the expected nodes found one.
func TestFormProperty(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		expect := rapid.IntRange(1, 4).Draw(rt, "expect")
		n := rapid.IntRange(expect, 2*expect-1).Draw(rt, "nodes")
		seed := rapid.Uint64().Draw(rt, "seed")
		calm := rapid.Bool().Draw(rt, "all is well in the end")
		var w *formTest
		synctest.Test(t, func(t *testing.T) {
			w = newFormTest(t)
			w.rng, w.crowded = rand.New(rand.NewPCG(seed, 1)), n > expect
			trouble := rand.New(rand.NewPCG(seed, 2))
			for range 30 {
				w.cutSome(trouble, n)
				w.runFor(time.Duration(trouble.IntN(20))*time.Second, w.missing(trouble, n, expect)...)
			}
			clear(w.cut)
			if calm {
				all := rand.New(rand.NewPCG(0, 0))
				w.runFor(time.Hour, w.missing(all, n, expect)...)
			}
		})
		w.mustBeOne(rt, n, expect, calm)
	})
}

// cutSome cuts about a quarter of the one-way links between nodes.
func (w *formTest) cutSome(rng *rand.Rand, n int) {
	clear(w.cut)
	for i := range n {
		for j := range n {
			w.cut[[2]string{addrOf(i), addrOf(j)}] = i != j && rng.IntN(4) == 0
		}
	}
}

// missing restarts the nodes that can neither bootstrap nor join yet. Now and
// then it leaves one of them down.
func (w *formTest) missing(rng *rand.Rand, n, expect int) []*Formation {
	formers := make([]*Formation, n)
	for i := range formers {
		if _, ok := w.found[nodeID(i)]; ok {
			continue
		}
		w.former(i, expect, addrsOf(n))
		if rng.IntN(5) == 4 {
			delete(w.formers, addrOf(i))
			continue
		}
		formers[i] = w.formers[addrOf(i)]
	}
	return formers
}

func (w *formTest) mustBeOne(rt *rapid.T, n, expect int, calm bool) {
	rt.Helper()
	var founders []storage.NodeID
	for id, res := range w.found {
		if res.Member != nil {
			continue
		}
		if founders == nil {
			founders = foundersOf(res)
		}
		if !slices.Equal(founders, foundersOf(res)) || len(founders) != expect {
			rt.Fatalf("node %s founds with %v, others with %v", id, foundersOf(res), founders)
		}
	}
	for id, res := range w.found {
		if res.Member != nil && res.Member.ClusterID != DeriveID(founders) {
			rt.Fatalf("node %s joins %s, founded is %s", id, res.Member.ClusterID, DeriveID(founders))
		}
	}
	for _, id := range founders {
		if !slices.Equal(w.promises[id], founders) {
			rt.Fatalf("node %s has promised %v, the founders are %v", id, w.promises[id], founders)
		}
	}
	if calm && n == expect && len(w.found) != n {
		rt.Fatalf("all is well, and only %v know what to do", w.found)
	}
}

// TestWhoMayFound runs the two rounds in which a node promises to found a cluster with "b", and then founds it.
func TestWhoMayFound(t *testing.T) {
	t.Parallel()
	founders, others := []storage.NodeID{"a", "b"}, []storage.NodeID{"b", "c"}
	var o FormOptions
	var b HelloReply
	for name, c := range map[string]struct {
		change           func()
		promises, founds bool
	}{
		"both agree":             {func() {}, true, true},
		"b has not promised yet": {func() { b.Promise = nil }, true, false},
		"b has promised others":  {func() { b.Promise = others }, false, false},
		"b sees others":          {func() { b.Seen = others }, false, false},
		"b expects more":         {func() { b.Expect = 3 }, false, false},
		"both expect more":       {func() { o.Expect, b.Expect = 3, 3 }, false, false},
		"both expect fewer":      {func() { o.Expect, b.Expect = 1, 1 }, false, false},
		"b is a member":          {func() { b.ClusterID = "other" }, false, false},
		"a has promised others":  {func() { o.Promised = []storage.NodeID{"a", "c"} }, false, false},
	} {
		b = HelloReply{Self: Candidate{ID: "b"}, Expect: 2, Seen: founders, Promise: founders}
		o = FormOptions{
			Self: Candidate{ID: "a"}, Expect: 2, Join: []string{"b"}, Logger: slog.New(slog.DiscardHandler),
			Hello:   func(context.Context, string, HelloRequest) (HelloReply, error) { return b, nil },
			Promise: func([]storage.NodeID) error { return nil },
		}
		c.change()

		f := NewFormation(o)
		_, _, err := f.runRound(t.Context())
		requireNoError(t, err)
		result, _, err := f.runRound(t.Context())
		requireNoError(t, err)
		if slices.Equal(f.promise, founders) != c.promises || (len(result.Bootstrap) > 0) != c.founds {
			t.Errorf("%s: promised %v, founded with %v", name, f.promise, result.Bootstrap)
		}
	}
}
