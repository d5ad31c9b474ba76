package replica

import (
	"bytes"
	"context"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
)

// leftoverRig is a node that runs garbage collection, and whose copies have all moved to the other three nodes.
type leftoverRig struct {
	*testCluster

	mu  sync.Mutex // protects now
	now Conditions

	vulnerable atomic.Bool
}

const dayMillis = 24 * 60 * 60 * 1000

func withLeftovers(t *testing.T, test func(c *leftoverRig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &leftoverRig{testCluster: newCluster(t, 4), now: Conditions{Now: testNow, Grace: dayMillis, RingChanged: testNow}}
		c.r.o.Conditions = func() Conditions {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.now
		}
		c.r.o.Standings = c.standings
		c.r.o.CollectEvery = time.Hour

		ctx, stop := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { c.r.RunGarbageCollection(ctx) })
		defer wg.Wait()
		defer stop()
		test(c)
	})
}

func (c *leftoverRig) standings(cids []storage.CID) ([]storage.Standing, error) {
	now := c.r.conditions()
	all := make([]storage.Standing, len(cids))
	for i, cid := range cids {
		s := movedTo(cid, owners()...)
		s.Now, s.Grace, s.Unclaimed = now.Now, now.Grace, dayMillis
		s.Changed, s.Fence = now.RingChanged, now.RingChanged
		s.Settled = !now.Rebalancing && now.Now-now.RingChanged >= now.Grace
		s.Vulnerable = c.vulnerable.Load()
		all[i] = s
	}
	return all, nil
}

// after changes the conditions, and gives the node ten seconds.
func (c *leftoverRig) after(change func(*Conditions)) {
	c.mu.Lock()
	change(&c.now)
	c.mu.Unlock()
	time.Sleep(10 * time.Second)
}

func (c *leftoverRig) mustHaveLeftovers(when string, blobs, size int64) {
	c.t.Helper()
	if got := c.r.Leftovers(); got.Blobs != blobs || got.Bytes != size || c.self.store.Stats().Blobs != blobs {
		c.t.Errorf("%s: %+v are counted, and %d stored; want %d blobs of %d bytes", when, got, c.self.store.Stats().Blobs, blobs, size)
	}
}

func TestShortageErasesOnlyConfirmedLeftovers(t *testing.T) {
	t.Parallel()
	withLeftovers(t, func(c *leftoverRig) {
		c.keep(content(1, 1000), "n1", "n2", "n3", "n4")
		c.keep(content(2, largeBytes), "n1", "n2", "n3", "n4")
		c.keep(content(3, 3000), "n1", "n2", "n3")
		c.after(func(*Conditions) {})
		c.mustHaveLeftovers("with enough space", 3, 4000+largeBytes)

		c.set("n2", fault{down: true})
		c.after(func(now *Conditions) { now.ShortOfSpace = true })
		c.mustHaveLeftovers("while an owner is down", 3, 4000+largeBytes)

		c.set("n2", fault{})
		time.Sleep(time.Minute)
		c.mustHaveLeftovers("while an owner lacks one", 1, 3000)

		c.keep(content(3, 3000), "n4")
		time.Sleep(retryLeftoversFirst<<retryDoublingsMax + conditionsEvery)
		c.mustHaveLeftovers("when all have confirmed", 0, 0)
	})
}

func TestLeftoversOfAWeakRingAreCountedAsVulnerable(t *testing.T) {
	t.Parallel()
	withLeftovers(t, func(c *leftoverRig) {
		c.vulnerable.Store(true)
		c.keep(content(1, 1000), "n1", "n2", "n3", "n4")
		c.after(func(now *Conditions) { now.ShortOfSpace = true })
		c.mustHaveLeftovers("with a weak ring", 1, 1000)
		if got := c.r.Leftovers(); !got.Vulnerable {
			t.Errorf("%+v are not vulnerable", got)
		}

		c.vulnerable.Store(false)
		c.after(func(now *Conditions) { now.RingChanged++ })
		c.mustHaveLeftovers("with a strong ring", 0, 0)
	})
}

func TestShortageLastsUntilTheRebalanceHasFinished(t *testing.T) {
	t.Parallel()
	withLeftovers(t, func(c *leftoverRig) {
		c.after(func(now *Conditions) { now.ShortOfSpace, now.Rebalancing = true, true })
		c.keep(content(1, 1000), "n1", "n2", "n3", "n4")
		c.after(func(now *Conditions) { *now = Conditions{Now: now.Now + 1, Grace: now.Grace, RingChanged: now.Now + 1} })
		c.mustHaveLeftovers("after that rebalance", 0, 0)

		c.keep(content(2, 1000), "n1", "n2", "n3", "n4")
		c.after(func(now *Conditions) { now.RingChanged++ })
		c.mustHaveLeftovers("after the next one", 1, 1000)
	})
}

func TestLeftoversFollowTheGracePeriod(t *testing.T) {
	t.Parallel()
	withLeftovers(t, func(c *leftoverRig) {
		c.keep(content(1, 1000), "n1", "n2", "n3", "n4")
		c.after(func(now *Conditions) { now.Now += 1000 })
		c.after(func(now *Conditions) { now.Grace = 2000 })
		c.mustHaveLeftovers("within the shorter grace period", 1, 1000)

		c.after(func(now *Conditions) { now.Now += 999 })
		c.mustHaveLeftovers("just before it is over", 1, 1000)

		c.after(func(now *Conditions) { now.Now++ })
		c.mustHaveLeftovers("when it is over", 0, 0)
	})
}

func TestPauseBeforeTheNextCollection(t *testing.T) {
	t.Parallel()
	var listing listingTime
	listing.nanoseconds.Store(int64(time.Second))
	const never, urgent, pending = -1, urgentPauseFactor * time.Second, pendingPauseFactor * time.Second

	var last collection
	var now Conditions
	var left Leftovers
	for name, tt := range map[string]struct {
		change func()
		want   time.Duration
	}{
		"nothing has changed":            {func() {}, never},
		"partitions have moved":          {func() { now.RingChanged++ }, pending},
		"a shorter grace period":         {func() { now.Grace-- }, urgent},
		"a longer grace period":          {func() { now.Grace++ }, never},
		"half a grace period later":      {func() { now.Now += 50 }, pending},
		"the same without leftovers":     {func() { now.Now, left = now.Now+50, Leftovers{} }, never},
		"short of space":                 {func() { now.ShortOfSpace = true }, urgent},
		"short of space, no leftovers":   {func() { now.ShortOfSpace, left = true, Leftovers{} }, never},
		"short of space, none confirmed": {func() { now.ShortOfSpace, last.hurried = true, true }, pending},
		"short of space for long":        {func() { now.ShortOfSpace, last.hurried, last.retries = true, true, 99 }, 64 * time.Second},
		"the same, and partitions moved": {func() { now.ShortOfSpace, last.hurried, now.RingChanged = true, true, 1 }, urgent},
		"there has been no collection":   {func() { now.ShortOfSpace, last = true, collection{} }, never},
	} {
		now = Conditions{Now: 1000, Grace: 100}
		last = collection{Conditions: now, began: time.Now(), ended: time.Now()}
		left = Leftovers{Blobs: 1, Bytes: 1, Since: 990}
		tt.change()

		got, isNeeded := last.pauseFor(now, left, &listing)
		if !isNeeded {
			got = never
		}
		if got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

func TestLongReadFindsTheNewOwners(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		b := content(1, 4*largeBytes)
		cid := c.keep(b, "n2", "n3")
		c.setRings(ringOf(1, "n2"), nil)
		c.set("n2", fault{stallAt: largeBytes})
		r, err := c.r.OpenBlob(t.Context(), cid, 0, -1)
		c.must(err)
		defer func() { c.must(r.Close()) }()

		c.setRings(ringOf(2, "n3"), nil)
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, b) {
			t.Errorf("%d of %d bytes: %v", len(got), len(b), err)
		}
	})
}

// TestLongReadFindsTheCopyThatMovedHere: with one replica, no other node has it once the former owner has erased it.
func TestLongReadFindsTheCopyThatMovedHere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		b := content(1, 4*largeBytes)
		cid := c.keep(b, "n2")
		c.setRings(ringOf(1, "n2"), nil)
		c.set("n2", fault{breakAt: largeBytes})
		r, err := c.r.OpenBlob(t.Context(), cid, 0, -1)
		c.must(err)
		defer func() { c.must(r.Close()) }()

		c.keep(b, "n1")
		c.setRings(ringOf(2, "n1"), nil)
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, b) {
			t.Errorf("%d of %d bytes: %v", len(got), len(b), err)
		}
	})
}
