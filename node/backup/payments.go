package backup

import (
	"cmp"
	"slices"
	"time"

	"ringbin/storage/meta"
)

// LaterPayment is a request that repeats a deposit or a reversal which a Point lacks. It has the terms of the original
// request and not its result, so that the cluster recognizes that request if a payment script sends it again.
type LaterPayment struct {
	Account     string    `json:"account"`
	Reversal    bool      `json:"reversal,omitempty"`
	Reference   string    `json:"reference"`
	AmountCents int64     `json:"amount_cents,omitempty"` // 0: what remains of the deposit
	RefundID    string    `json:"refund_id,omitempty"`
	UpToBalance bool      `json:"up_to_balance,omitempty"`
	Time        time.Time `json:"time"`
	// AccountMissing is set if the account was created after the Point.
	AccountMissing bool `json:"account_missing,omitempty"`

	index uint64 // of its log entry
}

// implicitRefundID is what the ledger records for a reversal without an id and an amount that follows another one
// without an id.
const implicitRefundID = "remainder"

// addLaterPayments adds the payments that only a later state has to the point, in their original order.
func (p *pastState) addLaterPayments(later *meta.FSM) error {
	missing, err := later.PaymentsMissingFrom(p.fsm)
	if err != nil {
		return err
	}

	listed := map[LaterPayment]bool{}
	for _, payment := range p.point.Payments {
		listed[payment.identity()] = true
	}

	for _, m := range missing {
		deposit, _, err := later.DepositByReference(m.Account, m.Reference) // each reversal has a deposit
		if err != nil {
			return err
		}
		_, exists, err := p.fsm.Account(m.Account)
		if err != nil {
			return err
		}

		payment := requestFor(m, deposit)
		payment.AccountMissing = !exists
		if !listed[payment.identity()] {
			p.point.Payments = append(p.point.Payments, payment)
		}
	}

	slices.SortStableFunc(p.point.Payments, compareOriginalOrder)
	return nil
}

// requestFor returns the request that has made a deposit or one of its reversals.
func requestFor(m meta.Payment, deposit meta.PastDeposit) LaterPayment {
	r := LaterPayment{Account: m.Account, Reference: m.Reference, Reversal: m.Cents < 0}
	if !r.Reversal {
		r.AmountCents, r.Time, r.index = deposit.AmountCents, toTime(deposit.Time), deposit.Index
		return r
	}

	at := slices.IndexFunc(deposit.Reversals, func(e meta.Entry) bool { return e.RefundID == m.RefundID })
	e := deposit.Reversals[at]
	r.Time, r.index = toTime(e.Time), e.Index
	r.UpToBalance = e.RequestedCents > e.AmountCents
	if !e.Remainder {
		r.AmountCents = max(e.RequestedCents, e.AmountCents)
	}
	if hadNoID := e.Remainder && e.RefundID == implicitRefundID; !hadNoID {
		r.RefundID = e.RefundID
	}
	return r
}

// identity returns what a payment has in common with its repetition in another history.
func (p LaterPayment) identity() LaterPayment {
	return LaterPayment{Account: p.Account, Reversal: p.Reversal, Reference: p.Reference, AmountCents: p.AmountCents, RefundID: p.RefundID}
}

// compareOriginalOrder orders by time. Within one log entry, a reversal of what remains follows the other payments.
func compareOriginalOrder(a, b LaterPayment) int {
	return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.index, b.index), cmp.Compare(min(b.AmountCents, 1), min(a.AmountCents, 1)))
}
