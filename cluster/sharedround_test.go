package cluster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestSharedRoundIsNewerThanItsReaders checks that a caller never gets an answer to a request that
// started before the call, and that waiting callers share one request (invariant I4).
func TestSharedRoundIsNewerThanItsReaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var owner sync.WaitGroup
		var asked atomic.Int64
		release := make(chan struct{})
		s := NewSharedRound(owner.Go, time.Minute, func(context.Context) (int64, error) {
			n := asked.Add(1)
			<-release
			return n, nil
		})
		var readers sync.WaitGroup
		read := func(want int64) {
			readers.Go(func() {
				if v, err := s.Get(t.Context()); v != want || err != nil {
					t.Errorf("answer %d, %v, want %d", v, err, want)
				}
			})
		}
		read(1)
		synctest.Wait() // the first request is in flight from here on
		for range 50 {
			read(2)
		}
		synctest.Wait()
		close(release)
		readers.Wait()
		owner.Wait()
		if n := asked.Load(); n != 2 {
			t.Errorf("%d questions, want 2", n)
		}
	})
}

// TestAbandonedRound checks that callers of an abandoned request get an error
// at once, and that the next request works.
func TestAbandonedRound(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var owner sync.WaitGroup
		var silent atomic.Bool
		silent.Store(true)
		s := NewSharedRound(owner.Go, time.Minute, func(ctx context.Context) (int64, error) {
			if silent.Load() {
				<-ctx.Done()
				return 0, context.Cause(ctx)
			}
			return 7, nil
		})
		s.Abandon() // nothing is in flight
		began := time.Now()
		time.AfterFunc(time.Second, func() {
			silent.Store(false)
			s.Abandon()
		})
		if _, err := s.Get(t.Context()); !errors.Is(err, errAbandoned) || time.Since(began) != time.Second {
			t.Errorf("%v after %s, want that it was abandoned after a second", err, time.Since(began))
		}
		if v, err := s.Get(t.Context()); v != 7 || err != nil {
			t.Errorf("the next question: %d, %v", v, err)
		}
		owner.Wait()
	})
}
