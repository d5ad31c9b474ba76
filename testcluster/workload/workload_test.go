package workload

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPauseInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newClients(t, nil, nil, profile{})
		var done atomic.Int64
		w.startClient(func(*worker) error {
			time.Sleep(time.Second)
			done.Add(1)
			return nil
		})
		synctest.Wait()
		resume := w.Pause()
		atStart := done.Load()
		time.Sleep(time.Minute)
		atEnd := done.Load()
		resume()
		synctest.Wait() // Stop cancels a client that has not begun its operation
		if err := w.Stop(); err != nil || atStart != 1 || atEnd != 1 || done.Load() != 2 {
			t.Errorf("%d operations ended before the pause, %d by its end and %d in all; want 1, 1 and 2 (%v)", atStart, atEnd, done.Load(), err)
		}
	})
}
