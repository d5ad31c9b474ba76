package operations

import (
	"context"

	"ringbin/node/service/accounts"
)

// IsDigestPaused reports whether the expiry digest waits for [Service.ResumeEvents]. Only the operator may call it.
func (s *Service) IsDigestPaused(ctx context.Context, c accounts.Caller) (bool, error) {
	if err := accounts.RequireOperator("operations.IsDigestPaused", c); err != nil {
		return false, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return false, err
	}
	return s.state.Applied.IsDigestPaused()
}
