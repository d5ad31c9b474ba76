package replica

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestWitnessReadsItsBlobAgain: other nodes erase their copies on a witness's word, so a check that has passed
// must not hide later damage for longer than checkedFor.
func TestWitnessReadsItsBlobAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		b := content(1, 5000)
		cid := c.keep(b, "n1")
		c.flush("n1")
		if err := c.r.CheckBlob(t.Context(), cid); err != nil {
			t.Fatal(err)
		}
		read := c.r.checks.bytes.Load()
		time.Sleep(checkedFor - time.Second)
		if err := c.r.CheckBlob(t.Context(), cid); err != nil || read == 0 || c.r.checks.bytes.Load() != read {
			t.Errorf("the first check read %d bytes, and both %d: %v", read, c.r.checks.bytes.Load(), err)
		}

		c.rotBlob("n1", b)
		time.Sleep(time.Second)
		if c.r.CheckBlob(t.Context(), cid) == nil {
			t.Error("a damaged blob passes on the strength of an old check")
		}
	})
}
