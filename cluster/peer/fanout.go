package peer

import (
	"context"
	"sync"

	"ringbin/storage"
)

// NodeResult is the result of FanOut for one node.
type NodeResult[T any] struct {
	ID    storage.NodeID
	Value T
	Err   error
}

// FanOut calls f for each id, with at most `limit` calls at a time, and returns all answers in the order
// of ids. It waits for all of them, so ctx should have a deadline. It does not check for a majority.
func FanOut[T any](ctx context.Context, ids []storage.NodeID, limit int, f func(context.Context, storage.NodeID) (T, error)) []NodeResult[T] {
	results := make([]NodeResult[T], len(ids))
	slots := make(chan struct{}, max(1, limit))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			v, err := f(ctx, id)
			results[i] = NodeResult[T]{ID: id, Value: v, Err: err}
		})
	}
	wg.Wait()
	return results
}
