package backup

import (
	"cmp"
	"slices"
	"time"

	"ringbin/storage/meta"
)

// LaterPayment is a request that repeats a deposit or a reversal which a state lacks. It has the terms of the original
// request and not its result, so that the cluster recognizes that request if a payment script sends it again.
type LaterPayment struct {
	Account     string    `json:"account"`
	Reversal    bool      `json:"reversal,omitempty"`
	Reference   string    `json:"reference"`
	AmountCents int64     `json:"amount_cents,omitempty"` // 0: what remains of the deposit
	RefundID    string    `json:"refund_id,omitempty"`
	UpToBalance bool      `json:"up_to_balance,omitempty"`
	MaxCents    int64     `json:"max_cents,omitempty"` // what UpToBalance took; the restored balance lacks later charges
	Time        time.Time `json:"time"`
	// MissingAccount is set if the account was created after the Point.
	MissingAccount *MissingAccount `json:"missing_account,omitempty"`

	index uint64 // of its log entry
}

// MissingAccount says who has paid into an account that a state lacks.
type MissingAccount struct {
	Email           string `json:"email,omitempty"`
	UnverifiedEmail string `json:"unverified_email,omitempty"`
	Name            string `json:"name,omitempty"`
	Deleted         bool   `json:"deleted,omitempty"` // its deletion was requested later, or is finished
}

// findMissingAccount returns nil if the state has the account.
func (p *pastState) findMissingAccount(id string, later *meta.FSM) (*MissingAccount, error) {
	if _, exists, err := p.fsm.Account(id); err != nil || exists {
		return nil, err
	}

	a, _, err := later.Account(id) // an account with a ledger always keeps its record
	if err != nil {
		return nil, err
	}
	return &MissingAccount{Email: a.Email, UnverifiedEmail: a.UnverifiedEmail, Name: a.Name, Deleted: a.IsBeingDeleted() || a.IsDeleted()}, nil
}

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

	for _, payment := range RequestsFor(missing) {
		if payment.MissingAccount, err = p.findMissingAccount(payment.Account, later); err != nil {
			return err
		}
		if !listed[payment.identity()] {
			p.point.Payments = append(p.point.Payments, payment)
		}
	}

	slices.SortStableFunc(p.point.Payments, compareOriginalOrder)
	return nil
}

// RequestsFor returns the requests that repeat payments, in their original order.
func RequestsFor(payments []meta.Payment) []LaterPayment {
	requests := make([]LaterPayment, len(payments))
	for i, m := range payments {
		requests[i] = requestFor(m)
	}
	slices.SortStableFunc(requests, compareOriginalOrder)
	return requests
}

// requestFor returns the request that has made a deposit or a reversal.
func requestFor(m meta.Payment) LaterPayment {
	e := m.Entry
	r := LaterPayment{Account: m.Account, Reversal: m.Cents < 0, Reference: m.Reference, RefundID: m.RefundID, Time: toTime(e.Time), index: e.Index}
	if !e.Remainder {
		r.AmountCents = max(e.RequestedCents, e.AmountCents)
	}
	if e.RequestedCents > e.AmountCents {
		r.UpToBalance, r.MaxCents = true, e.AmountCents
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
