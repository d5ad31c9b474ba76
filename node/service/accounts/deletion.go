package accounts

import (
	"context"

	"ringbin/node/service/state"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Contents counts what an account has, and therefore what its deletion removes. Only the operator may call it.
func (s *Service) Contents(ctx context.Context, c Caller, id string) (meta.AccountContents, error) {
	if err := RequireOperator("accounts.Contents", c); err != nil {
		return meta.AccountContents{}, err
	}
	return s.state.Applied.AccountContents(ctx, id)
}

// Delete disables an account, and schedules the removal of its contents after the deletion grace period. Repeating
// it changes nothing. Only the operator may call it.
func (s *Service) Delete(ctx context.Context, c Caller, id string) (meta.Account, error) {
	if err := RequireOperator("accounts.Delete", c); err != nil {
		return meta.Account{}, err
	}
	return state.Submit[meta.Account](ctx, s.state, c, meta.DeleteAccount{ID: id})
}

// Deletion returns the progress of an account's deletion, with the current deadline for undoing it.
func (s *Service) Deletion(a meta.Account) meta.AccountDeletion {
	a.Deletion.UndoUntil, _ = s.state.Applied.UndoDeadline(a) // after an error it is the stored one, and the node halts
	return a.Deletion
}

// restoreTexts explains the refusals of [meta.RestoreAccount].
var restoreTexts = map[string]string{
	errcode.NotDeleted:     "The account is not being deleted, so there is nothing to undo",
	errcode.AccountDeleted: "The account has been deleted completely. Only a backup can restore it",
	errcode.RemovalStarted: "The grace period is over, and the removal of the account's data has begun. " +
		`To stop it and keep what remains, run "ringbin account delete --undo --keep-remaining" or send keep_remaining`,
}

// Restore cancels the deletion of an account. Once the removal has begun, it returns KindConflict (removal_started)
// unless keepRemaining is true. Only the operator may call it.
func (s *Service) Restore(ctx context.Context, c Caller, id string, keepRemaining bool) (meta.Account, error) {
	const op = "accounts.Restore"
	if err := RequireOperator(op, c); err != nil {
		return meta.Account{}, err
	}
	a, err := state.Submit[meta.Account](ctx, s.state, c, meta.RestoreAccount{ID: id, Partly: keepRemaining})
	return a, state.Explain(err, restoreTexts)
}
