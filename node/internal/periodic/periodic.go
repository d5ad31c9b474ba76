// Package periodic repeats the background work of a node.
package periodic

import (
	"context"
	"time"
)

// Repeat calls work at once, then after each change, and at least once per interval `every`.
// It returns when ctx ends. The argument `watch` subscribes to changes, like the Watch methods
// of the metadata and of Raft. If it is nil, only the interval triggers work.
func Repeat(ctx context.Context, every time.Duration, watch func() (ticks <-chan struct{}, stop func()), work func(ctx context.Context)) {
	var changes <-chan struct{}
	if watch != nil {
		ticks, stop := watch()
		defer stop()
		changes = ticks
	}
	timer := time.NewTicker(every)
	defer timer.Stop()
	for {
		work(ctx)
		select {
		case <-ctx.Done():
			return
		case <-changes:
		case <-timer.C:
		}
	}
}

// Sleep waits for d or until ctx ends, and returns the cause if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return context.Cause(ctx)
}

// SleepWatching is like Sleep for a duration that depends on a setting. It calls `length` again after each change that
// `watch` reports, so that a sleep in progress follows the setting. A signal on `early`, which may be nil, also ends it.
func SleepWatching(ctx context.Context, length func() time.Duration, watch func() (<-chan struct{}, func()), early <-chan struct{}) error {
	changes, stop := watch()
	defer stop()

	began := time.Now()
	for {
		select {
		case <-changes:
			continue
		case <-ctx.Done():
		case <-early:
		case <-time.After(length() - time.Since(began)):
		}
		return context.Cause(ctx)
	}
}

// pauseFactor keeps a [Pace] at a thousandth of the time. pauseMax applies after work that was stalled.
const pauseFactor, pauseMax = 1000, 30 * 24 * time.Hour

// Pace spaces routine work whose cost grows with the state, so that its share of the time does not. The zero value is due.
type Pace struct{ next time.Time }

// IsDue reports whether the pause after the last work has passed.
func (p *Pace) IsDue() bool { return !time.Now().Before(p.next) }

// Rest begins the pause after work that began at the given time.
func (p *Pace) Rest(began time.Time) {
	p.next = time.Now().Add(min(pauseFactor*time.Since(began), pauseMax))
}
