// Package progress judges a transfer by its progress instead of by a deadline. The code that moves the bytes calls
// [Report], and the context takes that to every caller that watches the transfer.
package progress

import (
	"context"
	"fmt"
	"io"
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

// WatchReads returns a body that calls cancel with the cause if a read blocks for longer than idle, and with nil when it
// is closed. Unlike with [WithTimeout], the time between reads does not count, because a slow consumer is no stall.
func WatchReads(body io.ReadCloser, idle time.Duration, cancel context.CancelCauseFunc, cause error) io.ReadCloser {
	return watchedBody{body, idle, cancel, cause}
}

type watchedBody struct {
	body   io.ReadCloser
	idle   time.Duration
	cancel context.CancelCauseFunc
	cause  error
}

// Read implements io.Reader.
func (b watchedBody) Read(p []byte) (int, error) {
	defer time.AfterFunc(b.idle, func() { b.cancel(b.cause) }).Stop()
	return b.body.Read(p)
}

// Close implements io.Closer.
func (b watchedBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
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

type idleObserverKey struct{}

// WithIdleObserver returns a context whose reports of idle time call observe.
func WithIdleObserver(ctx context.Context, observe func(time.Duration)) context.Context {
	return context.WithValue(ctx, idleObserverKey{}, observe)
}

// ReportIdle records that the receiver of a transfer has just waited for its sender. A sender cannot see that, because
// socket buffers make a receiver that barely keeps up look like one that has nothing to do.
func ReportIdle(ctx context.Context, waited time.Duration) {
	if observe, ok := ctx.Value(idleObserverKey{}).(func(time.Duration)); ok {
		observe(waited)
	}
}
