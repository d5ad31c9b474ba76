package fairshare

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestTimeoutWakesTheNextRequest: a small request that queues behind a large one gets its memory as soon as
// the large one gives up, although nothing is released.
func TestTimeoutWakesTheNextRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p, start := New(64*mib, 32*mib), time.Now()
		first, _ := newRequest(t, p, "a")
		mustRequire(first, t, mib)
		var waiting sync.WaitGroup
		defer waiting.Wait()
		waiting.Go(func() {
			large, _ := newRequest(t, p, "a")
			if _, err := p.Acquire(large, "test", 32*mib, time.Second); err == nil {
				t.Error("the large request exceeds the account's share")
			}
		})
		synctest.Wait()
		small, _ := newRequest(t, p, "a")
		if _, err := p.Acquire(small, "test", mib, time.Minute); err != nil || time.Since(start) != time.Second {
			t.Errorf("the small request has waited for %v, want 1s: %v", time.Since(start), err)
		}
	})
}
