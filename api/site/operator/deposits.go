package operator

import (
	"errors"
	"fmt"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

const depositsPerPage = 20

// depositRow is a deposit on its account's page.
type depositRow struct{ meta.PastDeposit }

// Terms tie a reversal to the earlier ones that its page showed.
func (d depositRow) Terms() forms.Terms {
	remaining := d.RemainingCents()
	statement := fmt.Sprintf("%s of “%s” has been taken back, and %s remains", site.FormatMoney(d.AmountCents-remaining), d.Reference, site.FormatMoney(remaining))
	return forms.Terms{{Name: "reversed", Statement: statement}}
}

func (p *Pages) listDeposits(v *forms.Visit, account string) (forms.List[depositRow], error) {
	at := v.Position("deposits", depositsPerPage)
	found, total, err := p.s.Accounts.Deposits(v.R.Context(), v.Caller, account, at.Size, at.Cursor)

	rows := make([]depositRow, len(found.Items))
	for i, deposit := range found.Items {
		rows[i] = depositRow{deposit}
	}
	return forms.NewList(at, rows, found.Next, total), err
}

// parseAmount reads the field "amount" in cents.
func parseAmount(v *forms.Visit) (int64, error) {
	cents, err := v.CentsField("amount")
	if err == nil && cents < 1 {
		return 0, storage.Invalid("operator.parseAmount", errcode.InvalidParameter, "amount", "at least $0.01")
	}
	return cents, err
}

// deposit credits the account. The field "reference" makes it idempotent, so a form that is sent twice counts once.
func (p *Pages) deposit(v *forms.Visit) error {
	cents, err := parseAmount(v)
	if err != nil {
		return err
	}

	got, repeated, err := p.s.Accounts.Deposit(v.R.Context(), v.Caller, v.Params.ByName("id"), cents, v.Field("reference"), nil)
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Field == "amount_cents" { // its text is for programs
		text := "The amount is too large for an account's balance, whose limit is " + site.FormatMoney(meta.BalanceMax) + ". Enter a smaller one"
		return &storage.Error{Op: "operator.deposit", Kind: storage.KindInvalid, Text: text, Err: err}
	}
	if err != nil {
		return err
	}

	if repeated {
		return v.Unchanged(got.Reference + " was used before; nothing was credited")
	}
	return v.Done(fmt.Sprintf("Deposited %s as %s. The balance is %s", site.FormatMoney(got.AmountCents), got.Reference, site.FormatMoney(got.BalanceAfterCents)))
}

// readReversal returns the reversal that a form asks for. Forms that show the same reversals have the same refund id,
// so that only one of them takes effect even if they pass the check of their terms concurrently. The first has none,
// which makes it the same reversal as that of a payment script without ids.
func readReversal(v *forms.Visit, deposit meta.PastDeposit) (accounts.NewReversal, error) {
	r := accounts.NewReversal{Account: v.Params.ByName("id"), Reference: deposit.Reference, UpToBalance: v.Field("up_to_balance") != ""}
	if id := v.Field("refund_id"); id != "" {
		r.RefundID = &id
	} else {
		r.AmountCents = &deposit.AmountCents // with neither, it would take what another first reversal has left
	}
	if strings.TrimSpace(v.Field("amount")) == "" {
		return r, nil
	}

	cents, err := parseAmount(v)
	r.AmountCents = &cents
	return r, err
}

func (p *Pages) reverseDeposit(v *forms.Visit) error {
	deposit, err := p.s.Accounts.FindDeposit(v.R.Context(), v.Caller, v.Params.ByName("id"), v.Field("reference"))
	if err != nil {
		return err
	}
	if deposit.RemainingCents() > 0 { // otherwise nothing can be taken, and there is no form to submit again
		if err := v.Check(depositRow{deposit}.Terms()); err != nil {
			return err
		}
	}
	r, err := readReversal(v, deposit)
	if err != nil {
		return err
	}

	got, repeated, err := p.s.Accounts.ReverseDeposit(v.R.Context(), v.Caller, r, nil)
	if err != nil {
		return explainReversalInDollars(err)
	}

	if repeated {
		return v.Unchanged(site.FormatMoney(got.AmountCents) + " of " + got.Reference + " was already reversed; nothing more was taken back")
	}
	return v.Done(fmt.Sprintf("Took back %s of the %s deposited as %s. The balance is %s",
		site.FormatMoney(got.AmountCents), site.FormatMoney(got.DepositCents), got.Reference, site.FormatMoney(got.BalanceAfterCents)))
}

// explainReversalInDollars rewords the refusals whose texts count cents, as the API does.
func explainReversalInDollars(err error) error {
	refusal, ok := errors.AsType[*storage.Error](err)
	if !ok {
		return err
	}
	reversed, _ := refusal.Details["reversed_cents"].(int64)
	balance, _ := refusal.Details["balance_cents"].(int64)
	required, _ := refusal.Details["required_cents"].(int64)

	explained := *refusal
	switch {
	case refusal.Field == "amount_cents":
		explained.Text = "Nothing was reversed, because the amount is larger than the deposit. Enter a smaller one"
	case reversed > 0:
		explained.Text = "Nothing was reversed, because " + site.FormatMoney(reversed) + " of this deposit was already taken back. Check what remains of it"
	case refusal.Code == errcode.DepositSpent && balance > 0:
		explained.Text = fmt.Sprintf("Nothing was reversed, because the balance covers only %s of %s. Reverse up to the balance, or try again after the account's next deposit",
			site.FormatMoney(balance), site.FormatMoney(required))
	}
	return &explained
}
