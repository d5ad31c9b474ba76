package accounts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strings"

	"ringbin/node/internal/ids"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// FindID is [Service.Find] for a caller who may have only a payment token, and so learns nothing but the account's id.
func (s *Service) FindID(ctx context.Context, c Caller, idOrEmail string) (string, error) {
	const op = "accounts.FindID"
	if err := requirePaymentAccess(op, c); err != nil {
		return "", err
	}
	a, err := s.find(ctx, op, idOrEmail)
	return a.ID, err
}

// Deposit credits an account with an amount in cents. The reference identifies the
// payment: no reference is ever credited twice. The bool reports that an earlier request
// with the same reference credited the amount.
func (s *Service) Deposit(ctx context.Context, c Caller, account string, cents int64, reference string, idem *state.Idempotency) (meta.DepositResult, bool, error) {
	const op = "accounts.Deposit"
	if err := requirePaymentAccess(op, c); err != nil {
		return meta.DepositResult{}, false, err
	}
	if cents < 1 || cents > meta.BalanceMax {
		return meta.DepositResult{}, false, storage.Invalid(op, errcode.InvalidParameter, "amount_cents", "integer from 1 to 2^53-1")
	}
	reference, err := ValidateText(op, "reference", reference, referenceMax)
	if err != nil {
		return meta.DepositResult{}, false, err
	}
	entry := ids.NewLedgerEntryID(s.state.Now())
	got, again, err := state.SubmitExclusive[meta.DepositResult](ctx, s.state, c, meta.Deposit{
		EntryID: entry, Account: account, AmountCents: cents, Reference: reference, Token: c.paymentTokenHash(),
	}, idem)
	return got, again || err == nil && got.EntryID != entry, err
}

// NewReversal describes the reversal of a deposit.
type NewReversal struct {
	Account, Reference string  // of the deposit
	RefundID           *string // tells several reversals of one deposit apart; nil: none
	AmountCents        *int64  // nil: what remains of the deposit
	UpToBalance        bool    // take less if the balance is lower, instead of failing
	MaxCents           *int64  // with UpToBalance, the most to take; nil: no limit
}

// ReverseDeposit takes back a deposit or a part of it, once for each RefundID. The bool reports that an earlier request did so. It returns
// KindConflict (deposit_spent) if the balance is too low, and the deposit can then still be reversed later.
func (s *Service) ReverseDeposit(ctx context.Context, c Caller, r NewReversal, idem *state.Idempotency) (meta.Reversal, bool, error) {
	const op = "accounts.ReverseDeposit"
	if err := requirePaymentAccess(op, c); err != nil {
		return meta.Reversal{}, false, err
	}
	reference, err := ValidateText(op, "reference", r.Reference, referenceMax)
	if err != nil {
		return meta.Reversal{}, false, err
	}

	cmd := meta.ReverseDeposit{
		EntryID: ids.NewLedgerEntryID(s.state.Now()), Account: r.Account, Reference: reference, UpToBalance: r.UpToBalance, Token: c.paymentTokenHash(),
	}
	if r.RefundID != nil { // an empty one is refused, or a script's unset variable would take the money again
		if cmd.RefundID, err = ValidateText(op, "refund_id", *r.RefundID, referenceMax); err != nil {
			return meta.Reversal{}, false, err
		}
	}
	if r.AmountCents != nil {
		if *r.AmountCents < 1 {
			return meta.Reversal{}, false, storage.Invalid(op, errcode.InvalidParameter, "amount_cents", "positive, or omitted for what remains of the deposit")
		}
		cmd.AmountCents = *r.AmountCents
	}
	if r.MaxCents != nil {
		if *r.MaxCents < 1 {
			return meta.Reversal{}, false, storage.Invalid(op, errcode.InvalidParameter, "max_cents", "positive, or omitted for no limit")
		}
		cmd.MaxCents = *r.MaxCents
	}

	got, again, err := state.SubmitExclusive[meta.Reversal](ctx, s.state, c, cmd, idem)
	if err != nil {
		return meta.Reversal{}, false, explainRefusedReversal(err)
	}
	return got, again || got.EntryID != cmd.EntryID, nil
}

func explainRefusedReversal(err error) error {
	refusal, ok := errors.AsType[*storage.Error](err)
	if !ok {
		return err
	}

	explained := *refusal
	reversed, wasReversed := refusal.Details["reversed_cents"]
	remaining, exceedsRemainder := refusal.Details["remaining_cents"]
	switch {
	case refusal.Code == errcode.NotFound:
		explained.Text = noSuchDeposit
	case remaining == int64(0):
		explained.Text = "Nothing was reversed, because the whole deposit was already taken back"
	case exceedsRemainder:
		explained.Text = fmt.Sprintf("Nothing was reversed, because only %d cents of the deposit remain. Omit the amount to take those", remaining)
	case wasReversed && refusal.Details["field"] == "refund_id":
		explained.Text = "Nothing was reversed, because this refund id was already used for another amount. Give each part its own id"
	case wasReversed:
		explained.Text = fmt.Sprintf("Nothing was reversed, because %d cents of this deposit were already taken back. Give each further part its own refund id", reversed)
	case refusal.Code == errcode.DepositSpent && refusal.Details["balance_cents"] == int64(0):
		explained.Text = "Nothing was reversed, because the balance is empty. Try again after the account's next deposit"
	case refusal.Code == errcode.DepositSpent:
		explained.Text = fmt.Sprintf("Nothing was reversed, because the balance covers only %d of %d cents. Reverse up to the balance, "+
			"with a new refund id if you have done so before, or try again after the account's next deposit",
			refusal.Details["balance_cents"], refusal.Details["required_cents"])
	default:
		return err
	}
	return &explained
}

// accountPlaceholder stands for the id of the paying account in the setting payment_url.
const accountPlaceholder = "{account}"

// HasUnknownPlaceholder reports whether a value of payment_url has braces that [PaymentLink] would leave in the link.
func HasUnknownPlaceholder(paymentURL string) bool {
	return strings.ContainsAny(strings.ReplaceAll(paymentURL, accountPlaceholder, ""), "{}")
}

// PaymentLink returns the URL at which an account can add funds, or "" if the operator has no payment page.
func PaymentLink(settings meta.Settings, account string) string {
	id := url.QueryEscape(account)
	if settings.PaymentURL == "" || strings.Contains(settings.PaymentURL, accountPlaceholder) {
		return strings.ReplaceAll(settings.PaymentURL, accountPlaceholder, id)
	}

	page, _, _ := strings.Cut(settings.PaymentURL, "#")
	fragment := settings.PaymentURL[len(page):]
	separator := "?"
	if strings.Contains(page, "?") {
		separator = "&"
	}
	return page + separator + "account=" + id + fragment
}

// AddPaymentLink gives an error about the caller's low balance the detail payment_url, if the operator has a payment
// page. It returns other errors unchanged.
func (s *Service) AddPaymentLink(c Caller, err error) error {
	refusal, ok := errors.AsType[*storage.Error](err)
	if !ok || refusal.Kind != storage.KindPayment {
		return err
	}
	link := PaymentLink(s.state.Settings(), c.Account)
	if link == "" {
		return err
	}

	linked := *refusal
	linked.Details = map[string]any{"payment_url": link}
	maps.Copy(linked.Details, refusal.Details)
	return &linked
}
