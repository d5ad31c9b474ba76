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
