package meta

import (
	"cmp"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// ReverseDeposit takes a deposit back, at most once. The deposit stays in the ledger, so its Reference is never
// credited again. Applying it returns a [Reversal].
type ReverseDeposit struct {
	EntryID     string   `cbor:"1,keyasint"`
	Account     string   `cbor:"2,keyasint"`
	Reference   string   `cbor:"3,keyasint"`           // of the deposit
	AmountCents int64    `cbor:"4,keyasint,omitempty"` // 0: the whole deposit
	UpToBalance bool     `cbor:"5,keyasint,omitempty"` // take less if the balance is lower, instead of refusing
	Token       [32]byte `cbor:"6,keyasint,omitzero"`  // Hash of the sender's [PaymentToken]; zero for the operator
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
	deposit, found := findPayment(t, kindDeposit, c.Reference)
	refuseMissingIf(!found || deposit.Credit != customerLedgerAccount(c.Account))

	cents := cmp.Or(c.AmountCents, deposit.AmountCents)
	refuseInvalidIf(cents < 1 || cents > deposit.AmountCents, "amount_cents", "at most the amount of the deposit")

	if first, reversed := findPayment(t, EntryReversal, c.Reference); reversed {
		satisfiesRequest := first.AmountCents == cents || c.UpToBalance && first.RequestedCents == cents
		if !satisfiesRequest {
			refuse(storage.KindMismatch, errcode.IdempotencyConflict, map[string]any{"field": "reference", "reversed_cents": first.AmountCents})
		}
		return newReversal(c.Account, deposit, first)
	}

	// The account may be deleted: its balance stays in the ledger, and a chargeback can arrive months later.
	a, found := t.getAccount(c.Account)
	abortDamagedIf(!found, "deposit of account "+c.Account+", which is not there")
	requested := cents
	if c.UpToBalance && a.BalanceCents > 0 {
		cents = min(cents, a.BalanceCents)
	}
	if cents > a.BalanceCents {
		refuse(storage.KindConflict, errcode.DepositSpent, shortfallDetails(a, cents))
	}

	e := Entry{
		ID: c.EntryID, Debit: deposit.Credit, Credit: ledgerCash, Kind: EntryReversal,
		AmountCents: cents, RequestedCents: requested, Reference: c.Reference, Token: sender,
	}
	e = t.postLedgerEntry(&a, e)
	t.putAccount(a)
	return newReversal(a.ID, deposit, e)
}

func newReversal(account string, deposit, e Entry) Reversal {
	return Reversal{
		EntryID: e.ID, Account: account, AmountCents: e.AmountCents, DepositCents: deposit.AmountCents,
		BalanceAfterCents: e.Balance, Reference: e.Reference, Created: e.Time,
	}
}
