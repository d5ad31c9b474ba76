package accounts

import (
	"context"

	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// Deposits returns a page of an account's deposits for the operator, newest first, and their total number.
func (s *Service) Deposits(ctx context.Context, c Caller, account string, limit int, cursor string) (page state.Page[meta.PastDeposit], total int64, err error) {
	if err := RequireOperator("accounts.Deposits", c); err != nil {
		return page, 0, err
	}
	page, err = state.ReadPage(ctx, s.state, limit, func(limit int) (items []meta.PastDeposit, next string, err error) {
		items, next, total, err = s.state.Applied.Deposits(account, cursor, limit)
		return items, next, err
	})
	return page, total, err
}
