package accounts

import (
	"context"

	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// Balance is an account's money in cents. Deposited and Spent are totals since the account was
// created, and reversals reduce Deposited.
type Balance struct {
	Cents     int64
	Deposited int64
	Spent     int64
}

// IsBillingOn reports whether uploads cost money.
func (s *Service) IsBillingOn() bool { return s.state.Settings().PriceCentsPerGiB != 0 }

// Balance returns the newest balance of the caller's account. It returns KindNotFound
// (not_found) if the caller has no account.
func (s *Service) Balance(ctx context.Context, c Caller) (Balance, error) {
	if err := RequirePermission("accounts.Balance", c, Spend); err != nil {
		return Balance{}, err
	}
	a, err := s.Account(ctx, c)
	if err != nil {
		return Balance{}, err
	}
	deposited := a.DepositedCents - a.ReversedCents
	return Balance{Cents: a.BalanceCents, Deposited: deposited, Spent: deposited - a.BalanceCents}, nil
}

// History returns the ledger entries of the caller's account, newest first. It returns
// KindInvalid (field cursor) if the cursor is not valid.
func (s *Service) History(ctx context.Context, c Caller, limit int, cursor string) (state.Page[meta.HistoryEntry], error) {
	if err := RequirePermission("accounts.History", c, Spend); err != nil {
		return state.Page[meta.HistoryEntry]{}, err
	}
	return state.ReadPage(ctx, s.state, limit, func(limit int) ([]meta.HistoryEntry, string, error) {
		return s.state.Applied.LedgerHistory(c.Account, cursor, limit)
	})
}

// Months returns the monthly deposits and spending of the caller's account, newest first. It covers the
// current month and `before` earlier months.
func (s *Service) Months(ctx context.Context, c Caller, before int) ([]meta.Month, error) {
	if err := RequirePermission("accounts.Months", c, Spend); err != nil {
		return nil, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	return s.state.Applied.AccountMonths(c.Account, s.state.ClusterTime(), before)
}
