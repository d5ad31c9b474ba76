package peer

import (
	"context"
	"sync"

	"ringbin/storage"
)

// Answer is the result of FanOut for one node.
type Answer[T any] struct {
	ID    storage.NodeID
	Value T
	Err   error
}

// FanOut calls f for each id, with at most `limit` calls at a time, and returns all answers in the order
// of ids. It waits for all of them, so ctx should have a deadline. It does not check for a majority.
func FanOut[T any](ctx context.Context, ids []storage.NodeID, limit int, f func(context.Context, storage.NodeID) (T, error)) []Answer[T] {
	answers := make([]Answer[T], len(ids))
	slots := make(chan struct{}, max(1, limit))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			v, err := f(ctx, id)
			answers[i] = Answer[T]{ID: id, Value: v, Err: err}
		})
	}
	wg.Wait()
	return answers
}
