package meta

import (
	"fmt"
	"strings"

	"ringbin/storage/table"
)

// forEachPayment calls `each` with every deposit or every reversal of a state, and with the id of its account.
func forEachPayment(r table.Reader, kind string, each func(account string, e Entry)) {
	table.Scan(r, key(tableDeposits).str(kind), func(_, id []byte) bool {
		e := readIndexedPayment(r, string(id))
		customer := e.Credit
		if kind == EntryReversal {
			customer = e.Debit
		}
		each(strings.TrimPrefix(customer, customerLedgerAccount("")), e)
		return true
	})
}

// hasPayment reports whether a state has a deposit or reversal of another history.
func hasPayment(r table.Reader, kind string, e Entry) bool {
	own, _ := findPayment(r, e.paymentKey())
	if kind == EntryReversal {
		return own.Debit == e.Debit // its amount can depend on the balance
	}
	return own.Credit == e.Credit && own.AmountCents == e.AmountCents
}

// Payment is a deposit, or a reversal if Cents is negative.
type Payment struct {
	Account   string `json:"account"`
	Cents     int64  `json:"amount_cents"`
	Reference string `json:"reference"`
	RefundID  string `json:"refund_id,omitempty"` // as its request gave it

	Entry Entry `json:"-"`
}

// PaymentsMissingFrom returns the deposits, and then the reversals, that another state lacks.
func (f *FSM) PaymentsMissingFrom(other *FSM) (missing []Payment, err error) {
	const op = "PaymentsMissingFrom"
	err = f.viewSnapshot(op, func(own table.Reader) {
		table.AbortOnError(other.viewSnapshot(op, func(r table.Reader) {
			collect := func(kind string, sign int64) {
				forEachPayment(own, kind, func(account string, e Entry) {
					if !hasPayment(r, kind, e) {
						missing = append(missing, Payment{account, sign * e.AmountCents, e.Reference, e.GivenRefundID(), e})
					}
				})
			}
			collect(kindDeposit, 1)
			collect(EntryReversal, -1)
		}))
	})
	return missing, err
}

// warnOfLostPayments reports the sums of the payments that only the later state has. It compares their references and
// not the accounts' totals, because the later state may be of another history, in which the operator has repeated them.
func (a *amendment) warnOfLostPayments() {
	deposits := accountTallies{}
	forEachPayment(a.later, kindDeposit, func(account string, e Entry) {
		if hasPayment(a, kindDeposit, e) {
			return
		}

		form := "its balance lacks %d cents that were deposited later"
		if _, exists := a.getAccount(account); !exists {
			form = "it was created later, and is missing with its deposits of %d cents"
		}
		id := fmt.Sprint(e.Reference, "\x00", e.AmountCents) // with another amount, it is another payment
		deposits.add(account, form, id, e.AmountCents)
	})
	a.warnOfTallies(deposits)

	reversals := accountTallies{}
	forEachPayment(a.later, EntryReversal, func(account string, e Entry) {
		if !hasPayment(a, EntryReversal, e) {
			reversals.add(account, "later reversals of %d cents are undone", string(e.paymentKey()), e.AmountCents)
		}
	})
	a.warnOfTallies(reversals)
}

// PaymentReferences returns the references of an account's deposits and reversals, by the id of their ledger entry.
func (f *FSM) PaymentReferences(account string) (map[string]string, error) {
	references := map[string]string{}
	err := f.viewSnapshot("PaymentReferences", func(r table.Reader) {
		for _, kind := range []string{kindDeposit, EntryReversal} {
			forEachPayment(r, kind, func(owner string, e Entry) {
				if owner == account {
					references[e.ID] = e.Reference
				}
			})
		}
	})
	return references, err
}
