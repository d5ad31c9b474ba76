package periodic

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepFollowsItsSetting(t *testing.T) {
	t.Parallel()
	for _, changed := range []time.Duration{time.Second, time.Minute, 2 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			var length atomic.Int64
			length.Store(int64(time.Hour))
			changes := make(chan struct{}, 1)
			time.AfterFunc(10*time.Second, func() {
				length.Store(int64(changed))
				changes <- struct{}{}
			})

			began := time.Now()
			watch := func() (<-chan struct{}, func()) { return changes, func() {} }
			err := SleepWatching(t.Context(), func() time.Duration { return time.Duration(length.Load()) }, watch, nil)
			if took := time.Since(began); err != nil || took != max(changed, 10*time.Second) {
				t.Errorf("changed to %v after 10 s: slept for %v: %v", changed, took, err)
			}
		})
	}
}
