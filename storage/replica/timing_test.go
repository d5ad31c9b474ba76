package replica

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
	"ringbin/storage/timing"
)

func expectWait(t *testing.T, waits *timing.Waits, node storage.NodeID, least, most time.Duration) {
	t.Helper()
	if got, total := waits.SlowestReplica(), waits.Total(timing.Replicas); got != node || total < least || total > most {
		t.Errorf("waited %s, longest for %q; want %s to %s for %q", total, got, least, most, node)
	}
}

// A put names the owner that its quorum has waited for, and not a slower one that it did not need.
func TestPutRecordsItsSlowestOwner(t *testing.T) {
	t.Parallel()
	const slow = 300 * time.Millisecond
	for _, size := range []int{1000, 300 << 10} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3)
			confirmed := make(chan struct{})
			time.AfterFunc(slow, func() { close(confirmed) })
			c.set("n2", fault{receipt: make(chan struct{})})
			c.set("n3", fault{receipt: confirmed})
			ctx, waits := timing.WithWaits(t.Context())
			b := content(1, size)

			if _, err := c.r.Put(ctx, storage.SumCID(b), bytes.NewReader(b)); err != nil {
				t.Fatal(err)
			}
			expectWait(t, waits, "n3", slow, slow)
		})
	}
}

func TestPutRecordsAnOwnerThatHoldsUpItsBody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.set("n2", fault{gate: make(chan struct{}), takes: 1 << 20})
		ctx, waits := timing.WithWaits(t.Context())
		b, began := content(1, 4<<20), time.Now()

		if _, err := c.r.Put(ctx, storage.SumCID(b), bytes.NewReader(b)); err != nil {
			t.Fatal(err)
		}
		expectWait(t, waits, "n2", heldUpAgainMax, time.Since(began))
	})
}

func TestReadRecordsItsSlowestHolder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		cid := c.keep(content(1, 1000), "n2", "n3")
		c.set("n2", fault{stallOpen: true})
		ctx, waits := timing.WithWaits(t.Context())

		r, err := c.r.Open(ctx, cid, 0, -1)
		if err != nil {
			t.Fatal(err)
		}
		_ = r.Close()
		expectWait(t, waits, "n2", othersAfter, othersAfter)
	})
}
