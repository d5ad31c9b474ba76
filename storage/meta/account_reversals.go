package meta

import (
	"cmp"
	"fmt"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// refundsMax limits the reversals of one deposit, because each reads the earlier ones. What remains can always be taken.
const refundsMax = 1000

// remainderID is the RefundID of a reversal that has none, and takes what an earlier one without an id has left.
const remainderID = "remainder"

// GivenRefundID returns the RefundID of the command that made a reversal, which is "" if the ledger chose the entry's.
func (e Entry) GivenRefundID() string {
	if e.Remainder && e.RefundID == remainderID {
		return ""
	}
	return e.RefundID
}

// ReverseDeposit takes back a deposit or a part of it, once for each RefundID, and never more than the deposit in all. The
// deposit stays in the ledger, so its Reference is never credited again. Applying it returns a [Reversal].
type ReverseDeposit struct {
	EntryID     string   `cbor:"1,keyasint"`
	Account     string   `cbor:"2,keyasint"`
	Reference   string   `cbor:"3,keyasint"`           // of the deposit
	AmountCents int64    `cbor:"4,keyasint,omitempty"` // 0: what remains of the deposit
	UpToBalance bool     `cbor:"5,keyasint,omitempty"` // take less if the balance is lower, instead of refusing
	Token       [32]byte `cbor:"6,keyasint,omitzero"`  // Hash of the sender's [PaymentToken]; zero for the operator
	RefundID    string   `cbor:"7,keyasint,omitempty"` // tells the parts of one deposit apart. From Level8 on
	// MaxCents makes UpToBalance take no more than this, whatever the balance is. 0: no limit. From Level8 on.
	MaxCents int64 `cbor:"8,keyasint,omitempty"`
}

func (c ReverseDeposit) requiredLevel() Level {
	if c.RefundID != "" || c.MaxCents != 0 {
		return Level8
	}
	return Level7
}

// Reversal is the result of [ReverseDeposit].
type Reversal struct {
	EntryID           string `cbor:"1,keyasint"`
	Account           string `cbor:"2,keyasint"`
	AmountCents       int64  `cbor:"3,keyasint"` // taken from the balance
	DepositCents      int64  `cbor:"4,keyasint"`
	BalanceAfterCents int64  `cbor:"5,keyasint"`
	Reference         string `cbor:"6,keyasint"`
	Created           int64  `cbor:"7,keyasint"`
}

func (t *tx) reverseDeposit(_ Header, c ReverseDeposit) Reversal {
	sender := t.requirePaymentToken(c.Token)
	deposit, found := findDeposit(t, c.Reference)
	refuseMissingIf(!found || deposit.Credit != customerLedgerAccount(c.Account))

	refuseInvalidIf(c.AmountCents < 0 || c.AmountCents > deposit.AmountCents, "amount_cents", "at most the amount of the deposit")
	refuseInvalidIf(c.MaxCents < 0 || c.MaxCents > 0 && !c.UpToBalance, "max_cents", "positive, and only together with up_to_balance")

	earlier := readReversals(t, c.Reference)
	first, id := t.matchReversal(c, deposit, earlier)
	if first != nil {
		return newReversal(c.Account, deposit, *first)
	}

	remaining := deposit.AmountCents - sumCents(earlier)
	cents := cmp.Or(c.AmountCents, remaining)
	if remaining == 0 || cents > remaining {
		refuse(storage.KindMismatch, errcode.IdempotencyConflict, map[string]any{"field": "reference", "reversed_cents": sumCents(earlier), "remaining_cents": remaining})
	}
	refuseInvalidIf(len(earlier) >= refundsMax && cents < remaining, "refund_id", fmt.Sprintf("at most %d for one deposit; omit the amount to take what remains", refundsMax))

	// The account may be deleted: its balance stays in the ledger, and a chargeback can arrive months later.
	a, found := t.getAccount(c.Account)
	abortDamagedIf(!found, "deposit of account "+c.Account+", which is not there")
	requested := cents
	if c.UpToBalance && a.BalanceCents > 0 {
		cents = min(cents, a.BalanceCents)
	}
	if c.MaxCents > 0 {
		cents = min(cents, c.MaxCents)
	}
	if cents > a.BalanceCents {
		refuse(storage.KindConflict, errcode.DepositSpent, shortfallDetails(a, cents))
	}

	e := Entry{
		ID: c.EntryID, Debit: deposit.Credit, Credit: ledgerCash, Kind: EntryReversal,
		AmountCents: cents, RequestedCents: requested, Reference: c.Reference, Token: sender,
		RefundID: id, Remainder: c.AmountCents == 0 && t.level() >= Level8,
	}
	e = t.postLedgerEntry(&a, e)
	t.putAccount(a)
	return newReversal(a.ID, deposit, e)
}

// matchReversal returns the earlier reversal that a command repeats, or else the RefundID of its new entry. It refuses
// a command whose id was used for another amount.
func (t *tx) matchReversal(c ReverseDeposit, deposit Entry, earlier []Entry) (repeated *Entry, id string) {
	ids := []string{c.RefundID}
	if c.RefundID == "" && c.AmountCents == 0 && t.level() >= Level8 {
		ids = append(ids, remainderID)
	}

	for _, id := range ids {
		at := slices.IndexFunc(earlier, func(e Entry) bool { return e.RefundID == id })
		if at < 0 {
			return nil, id
		}
		if c.isSatisfiedBy(earlier[at], deposit) {
			return &earlier[at], id
		}
	}

	details := map[string]any{"field": "reference", "reversed_cents": sumCents(earlier)}
	if c.RefundID != "" {
		details["field"] = "refund_id"
	}
	refuse(storage.KindMismatch, errcode.IdempotencyConflict, details)
	return nil, ""
}

// isSatisfiedBy reports whether a reversal of a deposit has done what the command asks for.
func (c ReverseDeposit) isSatisfiedBy(e, deposit Entry) bool {
	cents := cmp.Or(c.AmountCents, deposit.AmountCents)
	if c.AmountCents == 0 && e.Remainder {
		cents = e.RequestedCents
	}
	return e.AmountCents == cents || c.UpToBalance && e.RequestedCents == cents
}

// readReversals returns the reversals of the deposit with a reference, in the order of their RefundID.
func readReversals(r table.Reader, reference string) (all []Entry) {
	table.Scan(r, depositKey(EntryReversal, reference), func(_, id []byte) bool {
		all = append(all, readIndexedPayment(r, string(id)))
		return true
	})
	return all
}

func sumCents(entries []Entry) (cents int64) {
	for _, e := range entries {
		cents += e.AmountCents
	}
	return cents
}

func newReversal(account string, deposit, e Entry) Reversal {
	return Reversal{
		EntryID: e.ID, Account: account, AmountCents: e.AmountCents, DepositCents: deposit.AmountCents,
		BalanceAfterCents: e.Balance, Reference: e.Reference, Created: e.Time,
	}
}
