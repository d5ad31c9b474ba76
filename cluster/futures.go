package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// futuresTimeout is how long Close waits for pending requests to Raft. It is long enough even for a
// leader without a majority, which steps down within its lease and then fails the requests.
const futuresTimeout = 3 * time.Second

var errClosing = errors.New("raft is closing")

// futures tracks the requests that Raft has not answered yet. While Raft runs, it answers each of
// them. When it shuts down, it drops the requests that still wait in its queues. So Close waits for
// the answers before it shuts Raft down.
type futures struct {
	mu      sync.Mutex // protects closing, so that asked.Add never follows asked.Wait
	closing bool
	asked   sync.WaitGroup
}

// submitAndWait sends a request to Raft and waits for the answer or for ctx. A future
// can't be cancelled, so its goroutine may outlive the call.
func (f *futures) submitAndWait(ctx context.Context, ask func() raft.Future) error {
	f.mu.Lock()
	if f.closing {
		f.mu.Unlock()
		return errClosing
	}
	f.asked.Add(1)
	f.mu.Unlock()
	done := make(chan error, 1)
	go func() {
		defer f.asked.Done()
		done <- ask().Error()
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// close refuses new requests and waits for the pending answers. It returns after timeout at the
// latest, because a Raft whose disk hangs does not answer.
func (f *futures) close(timeout time.Duration) {
	f.mu.Lock()
	f.closing = true
	f.mu.Unlock()
	answered := make(chan struct{})
	go func() {
		f.asked.Wait()
		close(answered)
	}()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-answered:
	case <-timer.C:
	}
}
