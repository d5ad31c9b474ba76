package replica

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
)

// startSmall starts puts of n small blobs.
func (c *testCluster) startSmall(from, n int) (contents [][]byte, outcomes []<-chan outcome) {
	for i := range n {
		b := content(uint64(from+i), 100+i)
		contents = append(contents, b)
		outcomes = append(outcomes, c.start(c.t.Context(), storage.SumCID(b), bytes.NewReader(b)))
		synctest.Wait() // so that their order is fixed
	}
	return contents, outcomes
}

func mustPut(t *testing.T, outcomes ...<-chan outcome) {
	t.Helper()
	for _, done := range outcomes {
		if o := <-done; o.err != nil {
			t.Error(o.err)
		}
	}
}

func (c *testCluster) takeBundles(id storage.NodeID) []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.nodes[id].bundles
	c.nodes[id].bundles = nil
	return b
}

// TestSmallPutsShareTheirWay: a single put is sent at once. Puts that come while
// its bundle is on its way wait and are sent together. Each owner has its own
// pace.
func TestSmallPutsShareTheirWay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		gate := make(chan struct{})
		c.set("n2", fault{gate: gate})
		contents, outcomes := c.startSmall(0, 6)
		if got := c.takeBundles("n2"); !slices.Equal(got, []int{1}) {
			t.Errorf("bundles of %v went to n2", got)
		}
		if got := c.takeBundles("n3"); !slices.Equal(got, []int{1, 1, 1, 1, 1, 1}) {
			t.Errorf("bundles of %v went to n3", got)
		}
		mustPut(t, outcomes...) // n1 and n3 are enough
		close(gate)
		synctest.Wait()
		if got := c.takeBundles("n2"); !slices.Equal(got, []int{5}) {
			t.Errorf("then bundles of %v", got)
		}
		for _, b := range contents {
			c.mustHold(storage.SumCID(b), "n1", "n2", "n3")
		}
		if len(c.r.bundles.queues) > 0 {
			t.Errorf("%d lanes are left", len(c.r.bundles.queues))
		}
	})
}

// TestConcurrentPutsShareTheFirstBundle: once puts have overlapped, the first of them waits for the others. A put whose
// body has stalled is not one of those.
func TestConcurrentPutsShareTheFirstBundle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for _, id := range []storage.NodeID{"n2", "n3"} {
			c.set(id, fault{delay: 8 * time.Millisecond})
		}
		body, client := io.Pipe()
		stalled := c.start(t.Context(), storage.SumCID(content(999, 100)), body)

		for round := range 5 {
			c.takeBundles("n2")
			began := time.Now()
			_, outcomes := c.startSmall(10*round, 4)
			mustPut(t, outcomes...)
			if round < 3 {
				continue
			}
			if got := c.takeBundles("n2"); !slices.Equal(got, []int{4}) || time.Since(began) != 8*time.Millisecond {
				t.Errorf("bundles of %v took %v of virtual time", got, time.Since(began))
			}
		}
		_ = client.Close()
		<-stalled
	})
}

// TestBundlesAreBounded: the number of blobs and of bytes in a bundle is limited.
func TestBundlesAreBounded(t *testing.T) {
	t.Parallel()
	const large = storage.BundledMax
	for name, c := range map[string]struct {
		size, puts int
		want       []int
	}{
		"blobs": {65, storage.BundleBlobsMax + 2, []int{1, storage.BundleBlobsMax, 2}},
		"bytes": {large, storage.BundleBytesMax/large + 1, []int{1, storage.BundleBytesMax / large, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				cluster := newCluster(t, 3)
				gate := make(chan struct{})
				cluster.set("n2", fault{gate: gate})
				cluster.set("n3", fault{down: true}) // so that the put needs n2
				_, outcomes := cluster.startSmall(0, 1)
				for i := range c.puts {
					b := content(uint64(1000+i), c.size)
					outcomes = append(outcomes, cluster.start(t.Context(), storage.SumCID(b), bytes.NewReader(b)))
				}
				synctest.Wait()
				close(gate)
				mustPut(t, outcomes...)
				if got := cluster.takeBundles("n2"); !slices.Equal(got, c.want) {
					t.Errorf("bundles of %v, want %v", got, c.want)
				}
			})
		})
	}
}

// TestLateBundles: an owner that answers late still gets the next bundles, up to
// a limit. Each bundle has its own timeout, and blobs that nobody waits for are
// not sent.
func TestLateBundles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.set("n2", fault{gate: make(chan struct{})}) // for ever
		var outcomes []<-chan outcome
		for i := range bundlesInFlightMax + 2 {
			_, o := c.startSmall(10*i, 2)
			outcomes = append(outcomes, o...)
			time.Sleep(2 * bundlePatience) // in the bubble's time
			synctest.Wait()
		}
		mustPut(t, outcomes...)
		if got := c.takeBundles("n2"); len(got) != bundlesInFlightMax {
			t.Errorf("bundles of %v are on their way", got)
		}
		time.Sleep(bundleTimeout)
		synctest.Wait()
		if got := c.takeBundles("n2"); len(got) == 0 {
			t.Error("no bundle follows those that were given up")
		}
		time.Sleep(lateTimeout + 2*bundleTimeout)
		synctest.Wait()
		if len(c.r.bundles.queues) > 0 {
			t.Errorf("%d lanes are left", len(c.r.bundles.queues))
		}
		c.set("n2", fault{})
		b := content(1000, 100)
		if _, err := c.r.Put(t.Context(), storage.SumCID(b), bytes.NewReader(b)); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		c.mustHold(storage.SumCID(b), "n1", "n2", "n3")
	})
}

// TestSmallPutGivenUpWhileItWaits: a put that is cancelled while it waits for a
// bundle is not sent. The others are.
func TestSmallPutGivenUpWhileItWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		gate := make(chan struct{})
		for _, id := range c.ids() {
			c.set(id, fault{gate: gate})
		}
		c.setRings(ringOf(1, "n2", "n3", "n4"), nil)
		first, one := c.startSmall(0, 1)
		rest, two := c.startSmall(10, 2)
		ctx, cancel := context.WithCancelCause(t.Context())
		b := content(99, 500)
		errGone := errors.New("the client is gone")
		gone := c.start(ctx, storage.SumCID(b), bytes.NewReader(b))
		synctest.Wait()
		cancel(errGone)
		if o := <-gone; !errors.Is(o.err, errGone) {
			t.Error(o.err)
		}
		close(gate)
		mustPut(t, append(one, two...)...)
		synctest.Wait()
		for _, b := range append(first, rest...) {
			c.mustHold(storage.SumCID(b), "n2", "n3", "n4")
		}
		c.mustHold(storage.SumCID(b)) // it was still waiting when its client left
		for _, id := range []storage.NodeID{"n2", "n3", "n4"} {
			if got := c.takeBundles(id); !slices.Equal(got, []int{1, 2}) {
				t.Errorf("bundles of %v went to %s", got, id)
			}
		}
	})
}

// TestSmallPutsTooFew (invariant I12): small puts need W receipts, too, and report why they did not
// get them.
func TestSmallPutsTooFew(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		c.setRings(ringOf(1, "n2", "n3", "n4"), nil)
		c.set("n3", fault{gate: make(chan struct{})})
		c.set("n4", fault{down: true})
		b := content(1, 100)
		o := <-c.start(t.Context(), storage.SumCID(b), bytes.NewReader(b))
		if storage.CodeOf(o.err) != "not_enough_replicas" || o.took != decideTimeout {
			t.Errorf("after %v: %v", o.took, o.err)
		}
		c.r.Close() // ends what is still being sent
	})
}

// TestWaitingBlobsAreBounded: if too many blobs wait for an owner that does not
// answer, those that nobody waits for are dropped. If that is not enough, the
// owner counts as failed.
func TestWaitingBlobsAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		done := make(chan *send, 2*bundleWaitingMax)
		c.r.bundles.deliver = func(ctx context.Context, _ storage.NodeID, _ []storage.VerifiedBlob) ([]storage.PutReply, error) {
			return nil, waitFor(ctx, nil)
		}
		blob, err := storage.VerifyBlob(storage.SumCID([]byte("b")), []byte("b"))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		add := func(ctx context.Context) {
			c.r.bundles.enqueue([]parcel{{ctx: ctx, blob: blob, send: &send{to: "n2", done: done}}})
		}
		add(ctx)
		synctest.Wait() // it is on its way
		for range bundleWaitingMax {
			add(ctx)
		}
		if len(done) != 0 {
			t.Fatalf("%d have an outcome", len(done))
		}
		add(t.Context())
		if s := <-done; !errors.Is(s.err, errWaiting) {
			t.Error(s.err)
		}
		cancel()
		add(t.Context())
		if len(done) != bundleWaitingMax {
			t.Errorf("%d are dropped", len(done))
		}
		for range bundleWaitingMax {
			if s := <-done; !errors.Is(s.err, context.Canceled) {
				t.Fatal(s.err)
			}
		}
	})
}
