package accounts

import (
	"context"

	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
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

const noSuchDeposit = "This account has no deposit with this reference. The cluster's events list the recent deposits"

// FindDeposit returns an account's deposit with all reversals that were committed before the call.
func (s *Service) FindDeposit(ctx context.Context, c Caller, account, reference string) (meta.PastDeposit, error) {
	const op = "accounts.FindDeposit"
	if err := RequireOperator(op, c); err != nil {
		return meta.PastDeposit{}, err
	}
	reference, err := ValidateText(op, "reference", reference, referenceMax)
	if err != nil {
		return meta.PastDeposit{}, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return meta.PastDeposit{}, err
	}

	deposit, found, err := s.state.Applied.DepositByReference(account, reference)
	if err == nil && !found {
		err = &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.NotFound, Text: noSuchDeposit}
	}
	return deposit, err
}
