package accounts

import (
	"context"

	"ringbin/storage/meta"
)

// Totals counts the items of the caller's account. The kinds that the caller may not list count as 0.
func (s *Service) Totals(ctx context.Context, c Caller) (meta.AccountTotals, error) {
	if err := s.catchUpFor(ctx, "accounts.Totals", c); err != nil {
		return meta.AccountTotals{}, err
	}
	n, err := s.state.Applied.AccountTotals(c.Account)

	if !c.May(See) {
		n.Pastes, n.Notes, n.Links = 0, 0, 0
	}
	if !c.May(Spend) {
		n.Uploads, n.LedgerEntries = 0, 0
	}
	if !c.May(UseBins) {
		n.Bins = 0
	}
	return n, err
}

// NewestItems returns up to `limit` of the newest items of each kind that the caller may list.
func (s *Service) NewestItems(ctx context.Context, c Caller, limit int) (meta.AccountItems, error) {
	if err := s.catchUpFor(ctx, "accounts.NewestItems", c); err != nil {
		return meta.AccountItems{}, err
	}
	all, err := s.state.Applied.NewestItems(c.Account, s.state.Now(), limit)

	if !c.May(See) {
		all.Pastes, all.Notes, all.Links = nil, nil, nil
	}
	if !c.May(UseBins) {
		all.Bins = nil
	}
	return all, err
}

// ExpiringItems counts the caller's pastes, notes and short links that expire by `until`, and returns the first `limit`.
func (s *Service) ExpiringItems(ctx context.Context, c Caller, until int64, limit int) (first meta.AccountItems, total int64, err error) {
	if err := RequireViewPermission("accounts.ExpiringItems", c); err != nil {
		return first, 0, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return first, 0, err
	}
	return s.state.Applied.ExpiringItems(c.Account, s.state.Now(), until, limit)
}

// Clicks returns the clicks on all short links of the caller, for each day from `from` through `to`.
func (s *Service) Clicks(ctx context.Context, c Caller, from, to int32) ([]int64, error) {
	if err := RequireViewPermission("accounts.Clicks", c); err != nil {
		return nil, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	return s.state.Applied.AccountClicks(c.Account, from, to)
}

// catchUpFor waits for the newest state, unless the caller has no account.
func (s *Service) catchUpFor(ctx context.Context, op string, c Caller) error {
	if err := RequireAccount(op, c); err != nil {
		return err
	}
	return s.state.CatchUp(ctx)
}
