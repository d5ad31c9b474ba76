package state

import (
	"context"
	"sync/atomic"
)

type barrierKey struct{}

// WithOneBarrier returns a context in which only the first successful CatchUp asks the leader. It is for a
// page that consists of many reads: each still sees every write that was acknowledged before the call. Don't use it
// for work that waits for a later change.
func WithOneBarrier(ctx context.Context) context.Context {
	return context.WithValue(ctx, barrierKey{}, new(atomic.Bool))
}

// shareBarrier returns a CatchUp that obeys [WithOneBarrier].
func shareBarrier(catchUp func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		passed, shared := ctx.Value(barrierKey{}).(*atomic.Bool)
		if shared && passed.Load() {
			return nil
		}
		err := catchUp(ctx)
		if shared && err == nil {
			passed.Store(true)
		}
		return err
	}
}
