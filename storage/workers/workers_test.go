package workers

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitIncludesGoroutinesThatOthersStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var g Group
		g.Wait()

		var isDone atomic.Bool
		g.Go(func() {
			time.Sleep(time.Second)
			g.Go(func() {
				time.Sleep(time.Second)
				isDone.Store(true)
			})
		})
		g.Wait()
		if !isDone.Load() {
			t.Error("Wait returned before the second goroutine")
		}
	})
}

func TestGoDuringWait(t *testing.T) {
	t.Parallel()
	const rounds = 20_000
	var g Group
	var calls atomic.Int64
	var callers sync.WaitGroup
	callers.Go(func() {
		for range rounds {
			g.Go(func() { calls.Add(1) })
			g.Wait()
		}
	})
	callers.Go(func() {
		for calls.Load() < rounds {
			g.Wait()
		}
	})

	callers.Wait()
	if got := calls.Load(); got != rounds {
		t.Errorf("%d of %d functions were called", got, rounds)
	}
}
