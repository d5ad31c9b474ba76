package cluster

import (
	"context"
	"errors"
	"sync"
	"time"
)

// errAbandoned is the error that callers get when Abandon cancels their request.
var errAbandoned = errors.New("the question was abandoned: the leader changed")

// SharedRound lets many callers share one request to another node. A caller never joins a request that is
// already in flight, but waits for the next one. So no caller gets an answer from before its own call.
type SharedRound[T any] struct {
	ask     func(ctx context.Context) (T, error)
	timeout time.Duration
	start   func(func()) // starts the goroutine that calls ask

	mu      sync.Mutex // protects the fields below
	next    *round[T]
	running bool
	abandon context.CancelCauseFunc // cancels the request in flight; nil: there is none
}

type round[T any] struct {
	done  chan struct{}
	value T
	err   error
}

// NewSharedRound returns a SharedRound that sends each request by calling the function `ask`, with
// the given timeout. The function `start` starts the goroutine that calls `ask`, and owns it.
func NewSharedRound[T any](start func(func()), timeout time.Duration, ask func(ctx context.Context) (T, error)) *SharedRound[T] {
	return &SharedRound[T]{ask: ask, timeout: timeout, start: start}
}

// Get returns the answer to a request that started after Get was called.
func (s *SharedRound[T]) Get(ctx context.Context) (T, error) {
	s.mu.Lock()
	a := s.next
	if a == nil {
		a = &round[T]{done: make(chan struct{})}
		s.next = a
	}
	if !s.running {
		s.running = true
		s.start(s.sendWhileCallersWait)
	}
	s.mu.Unlock()
	select {
	case <-a.done:
		return a.value, a.err
	case <-ctx.Done():
		var zero T
		return zero, ctx.Err()
	}
}

// Abandon cancels the request in flight. Its callers get an error, and may then ask again or ask
// another node.
func (s *SharedRound[T]) Abandon() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.abandon != nil {
		s.abandon(errAbandoned)
	}
}

// sendWhileCallersWait sends requests until no caller waits.
func (s *SharedRound[T]) sendWhileCallersWait() {
	for {
		s.mu.Lock()
		a := s.next
		s.next = nil
		if a == nil {
			s.running = false
			s.mu.Unlock()
			return
		}
		// The request may outlive each of its callers, so it has its own context.
		ctx, abandon := context.WithCancelCause(context.Background())
		s.abandon = abandon
		s.mu.Unlock()
		ctx, cancel := context.WithTimeout(ctx, s.timeout)
		a.value, a.err = s.ask(ctx)
		cancel()
		s.mu.Lock()
		s.abandon = nil
		s.mu.Unlock()
		abandon(nil)
		close(a.done)
	}
}
