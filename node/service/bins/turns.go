package bins

import (
	"context"
	"sync"
	"time"
)

// turnWaitMax is how long an update waits for its turn. It then proceeds without one, because Apply checks its
// condition anyway.
const turnWaitMax = 2 * time.Second

// turns lets the conditional updates of each bin pass through this node one at a time. Of those that expect the same
// revision, only the first then stores its record.
type turns struct {
	mu    sync.Mutex
	taken map[string]chan struct{} // by bin; closed when the turn ends
}

// await waits for a bin's turn, and returns the function that ends it.
func (t *turns) await(ctx context.Context, bin string) (end func()) {
	ctx, cancel := context.WithTimeout(ctx, turnWaitMax)
	defer cancel()
	for {
		ended, isOwn := t.take(bin)
		if isOwn {
			return func() { t.end(bin) }
		}
		select {
		case <-ended:
		case <-ctx.Done():
			return func() {}
		}
	}
}

// take begins a bin's turn, unless one is under way.
func (t *turns) take(bin string) (ended <-chan struct{}, isOwn bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if other, found := t.taken[bin]; found {
		return other, false
	}
	if t.taken == nil {
		t.taken = map[string]chan struct{}{}
	}
	t.taken[bin] = make(chan struct{})
	return t.taken[bin], true
}

func (t *turns) end(bin string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.taken[bin])
	delete(t.taken, bin)
}
