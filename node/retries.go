package node

import (
	"context"

	"ringbin/node/service/content"
	"ringbin/node/service/state"
)

// Once runs a write at most once for the context's Idempotency-Key; see [state.State.Once].
func (s *Service) Once(ctx context.Context, q state.Request, write func() error) (*state.Replay, error) {
	first, err := s.state.Once(ctx, q, write)
	return first, content.ExplainQuotaError(err) // stored results count toward a quota, even if the write does not
}

// AppliesIdempotencyKeys reports whether the cluster's level allows [Service.Once] to do so.
func (s *Service) AppliesIdempotencyKeys() bool { return s.state.AppliesIdempotencyKeys() }
