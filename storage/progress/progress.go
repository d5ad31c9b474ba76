// Package progress judges a transfer by its progress instead of by a deadline. The code that moves the bytes calls
// [Report], and the context takes that to every caller that watches the transfer.
package progress

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

type observerKey struct{}

// WithObserver returns a context whose reports call observe, and also reach the observers of ctx. Several goroutines may
// call observe concurrently.
func WithObserver(ctx context.Context, observe func()) context.Context {
	return context.WithValue(ctx, observerKey{}, func() {
		observe()
		Report(ctx)
	})
}

// Report says that the work of ctx has advanced.
func Report(ctx context.Context) {
	if observe, ok := ctx.Value(observerKey{}).(func()); ok {
		observe()
	}
}

// ErrStalled is the cause of a context from [WithTimeout] that has timed out.
var ErrStalled = fmt.Errorf("no progress: %w", context.DeadlineExceeded)

// WithTimeout is like [context.WithTimeout], but each report restarts the timeout.
func WithTimeout(ctx context.Context, idle time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(idle, func() { cancel(ErrStalled) })
	return WithObserver(ctx, func() { timer.Reset(idle) }), func() {
		timer.Stop()
		cancel(nil)
	}
}

// Clock remembers the time of the last progress. The zero value has seen none.
type Clock struct{ last atomic.Pointer[time.Time] }

// Record notes progress at the current time.
func (c *Clock) Record() { c.last.Store(new(time.Now())) }

// Idle returns the time since the last progress, or since start if that is later.
func (c *Clock) Idle(start time.Time) time.Duration {
	if last := c.last.Load(); last != nil && last.After(start) {
		start = *last
	}
	return time.Since(start)
}
