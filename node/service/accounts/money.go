package accounts

import (
	"context"
	"time"

	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// Balance is an account's money in cents. Deposited and Spent are totals since the account was
// created, and reversals reduce Deposited. Both are nil while the cluster has members of an older version, which do not count them.
type Balance struct {
	Cents     int64
	Deposited *int64
	Spent     *int64
}

// IsBillingOn reports whether uploads cost money.
func (s *Service) IsBillingOn() bool { return s.state.Settings().PriceCentsPerGiB != 0 }

// Balance returns the newest balance of the caller's account. It returns KindNotFound
// (not_found) if the caller has no account.
func (s *Service) Balance(ctx context.Context, c Caller) (Balance, error) {
	if err := RequirePermission("accounts.Balance", c, Spend); err != nil {
		return Balance{}, err
	}
	counted := s.state.Applied.Level() >= meta.Level2 // read before the account, or it may lack the totals
	a, err := s.Account(ctx, c)
	if err != nil || !counted {
		return Balance{Cents: a.BalanceCents}, err
	}
	deposited := a.DepositedCents - a.ReversedCents
	return Balance{Cents: a.BalanceCents, Deposited: &deposited, Spent: new(deposited - a.BalanceCents)}, nil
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

// Month is what an account deposited and spent in a calendar month, in cents. A reversal reduces Deposited in the
// month of the reversal, which can make it negative.
type Month struct {
	Start            int64 // of the month in UTC, in Unix milliseconds
	Deposited, Spent int64
}

// startOfMonth returns the start of the month in which a time lies, in Unix milliseconds and UTC.
func startOfMonth(millis int64) int64 {
	year, month, _ := time.UnixMilli(millis).UTC().Date()
	return time.Date(year, month, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
}

// Months returns the monthly deposits and spending of the caller's account, newest first. It covers the
// current month and `before` earlier months, but reads at most `limit` ledger entries. If that limit
// cuts the ledger short, `more` is true, and the sums of the oldest month returned may be too low.
func (s *Service) Months(ctx context.Context, c Caller, before, limit int) (all []Month, more bool, err error) {
	if err := RequirePermission("accounts.Months", c, Spend); err != nil {
		return nil, false, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, false, err
	}
	first := time.UnixMilli(startOfMonth(s.state.ClusterTime())).UTC().AddDate(0, -before, 0).UnixMilli()
	for cursor := ""; ; {
		page, next, err := s.state.Applied.LedgerHistory(c.Account, cursor, state.PageMax)
		if err != nil {
			return nil, false, err
		}
		for _, e := range page {
			start := startOfMonth(e.Created)
			if start < first {
				return all, false, nil
			}
			if limit--; limit < 0 {
				return all, true, nil
			}
			if len(all) == 0 || all[len(all)-1].Start != start {
				all = append(all, Month{Start: start})
			}
			if m := &all[len(all)-1]; e.AmountCents > 0 || e.Type == meta.EntryReversal {
				m.Deposited += e.AmountCents
			} else {
				m.Spent -= e.AmountCents
			}
		}
		if cursor = next; cursor == "" {
			return all, false, nil
		}
	}
}
