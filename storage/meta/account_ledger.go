package meta

import (
	"fmt"
	"math"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Entry is a double-entry ledger record: it moves AmountCents from the account Debit to the account Credit. Entries
// never change. An account's balance is the sum of its entries (invariant I5).
type Entry struct {
	ID          string       `cbor:"1,keyasint"`
	Debit       string       `cbor:"2,keyasint"`
	Credit      string       `cbor:"3,keyasint"`
	Kind        string       `cbor:"4,keyasint"`
	AmountCents int64        `cbor:"5,keyasint"`           // always above 0
	Reference   string       `cbor:"6,keyasint"`           // with RefundID, unique among the entries of this kind
	CID         *storage.CID `cbor:"7,keyasint,omitempty"` // content that was paid for
	Days        int64        `cbor:"8,keyasint,omitempty"`
	PriceCents  int64        `cbor:"9,keyasint,omitempty"` // price of one GiB for a month at that time
	Index       uint64       `cbor:"10,keyasint"`
	Time        int64        `cbor:"11,keyasint"`
	Balance     int64        `cbor:"12,keyasint"` // balance of the client's account after this entry, in cents

	// Token is the name of the [PaymentToken] that recorded a deposit or a reversal, if any. From Level7 on.
	Token string `cbor:"20,keyasint,omitempty"`
	// RequestedCents is what a reversal asked for, which exceeds AmountCents if the balance or its MaxCents was lower.
	RequestedCents int64 `cbor:"21,keyasint,omitempty"`
	// Renewal marks an extension that an automatic renewal made. From Level8 on.
	Renewal bool `cbor:"22,keyasint,omitempty"`
	// RefundID tells the reversals of one deposit apart, and Remainder marks one that asked for no amount. From Level8 on.
	RefundID  string `cbor:"23,keyasint,omitempty"`
	Remainder bool   `cbor:"24,keyasint,omitempty"`
}

// Kinds of entries. Clients see these names in the history of their account.
const (
	kindDeposit   = "deposit"
	kindUpload    = "upload_payment"
	kindExtension = "cid_extension"
)

// EntryReversal is the kind of the entry that takes a deposit back. It has the Reference of that deposit.
const EntryReversal = "deposit_reversal"

// Ledger accounts of the operator. Deposits are debited to cash, and charges are
// credited to revenue.
const (
	ledgerCash    = "cash"
	ledgerRevenue = "revenue"
)

func customerLedgerAccount(account string) string { return "customer:" + account }

// BalanceMax is the highest balance of an account in cents. It is the largest integer
// that every JSON reader represents exactly.
const BalanceMax = 1<<53 - 1

// postLedgerEntry writes a ledger entry and updates a.BalanceCents. The caller must write the account. postLedgerEntry
// refuses an entry whose id is taken; all other checks are up to the caller. It returns the entry as stored.
func (t *tx) postLedgerEntry(a *Account, e Entry) Entry {
	switch customerLedgerAccount(a.ID) {
	case e.Credit:
		a.BalanceCents += e.AmountCents
	case e.Debit:
		a.BalanceCents -= e.AmountCents
	default:
		table.AbortOnError(fmt.Errorf("entry %s moves nothing of %s", e.ID, a.ID))
	}
	if e.AmountCents <= 0 || a.BalanceCents < 0 || a.BalanceCents > BalanceMax {
		table.AbortOnError(fmt.Errorf("entry %s of %d cents leaves %d", e.ID, e.AmountCents, a.BalanceCents)) // I6
	}
	id := key(tableEntries).str(e.ID)
	unique := [][]byte{id}
	if e.isPayment() {
		unique = append(unique, e.paymentKey())
	}
	for _, k := range unique {
		if table.Has(t, k) {
			table.AbortOnError(setRefusalOp(opPost, refusalError(storage.KindConflict, errcode.IDTaken, nil)))
		}
	}
	if e.Kind == kindDeposit && t.level() >= Level2 {
		a.DepositedCents += e.AmountCents
		t.appendActivity(Activity{Kind: ActivityDeposit, Subject: a.ID, Text: e.Reference, Amount: e.AmountCents, Token: e.Token})
	}
	if e.Kind == EntryReversal {
		a.ReversedCents += e.AmountCents
		t.appendActivity(Activity{Kind: ActivityReversal, Subject: a.ID, Text: e.Reference, Amount: e.AmountCents, Token: e.Token})
	}
	e.Index, e.Time, e.Balance = t.index, t.now.Date, a.BalanceCents
	t.counts.Entries++
	table.Put(t, id, e)
	for _, k := range unique[1:] {
		t.Set(k, []byte(e.ID))
	}
	t.ordinal++
	t.Add(key(tableEntriesOf).str(a.ID).u64(t.index).u64(uint64(t.ordinal)), []byte(e.ID))
	return e
}

// isPayment reports whether a ledger entry is a deposit or a reversal. Only they need the index tableDeposits to keep their
// Reference unique, because it comes from the request. Other entries use their own id as the Reference.
func (e Entry) isPayment() bool { return e.Kind == kindDeposit || e.Kind == EntryReversal }

func depositKey(kind, reference string) []byte { return key(tableDeposits).str(kind).str(reference) }

// paymentKey returns the key of a deposit or a reversal in tableDeposits.
func (e Entry) paymentKey() []byte {
	if e.RefundID == "" {
		return depositKey(e.Kind, e.Reference)
	}
	return key(tableDeposits).str(e.Kind).str(e.Reference).str(e.RefundID)
}

// findDeposit returns the deposit with a reference.
func findDeposit(r table.Reader, reference string) (Entry, bool) {
	return findPayment(r, depositKey(kindDeposit, reference))
}

// findPayment returns the deposit or the reversal with a key in tableDeposits.
func findPayment(r table.Reader, k []byte) (Entry, bool) {
	id, used := readString(r, k)
	if !used {
		return Entry{}, false
	}
	return readIndexedPayment(r, id), true
}

// readIndexedPayment returns the entry whose id is a value of tableDeposits.
func readIndexedPayment(r table.Reader, id string) Entry {
	e, ok := table.Get[Entry](r, key(tableEntries).str(id))
	abortDamagedIf(!ok, "the index of deposits names an entry that does not exist: "+id)
	return e
}

// Deposit adds money to an account's balance. Reference identifies the payment, which is only ever credited once.
// Repeating the same deposit returns the first result, and a different deposit with the same Reference is refused.
// Applying it returns a [DepositResult].
type Deposit struct {
	EntryID     string `cbor:"1,keyasint"`
	Account     string `cbor:"2,keyasint"`
	AmountCents int64  `cbor:"3,keyasint"`
	Reference   string `cbor:"4,keyasint"`

	// Token is the Hash of the sender's [PaymentToken], and zero for the operator. From Level7 on.
	Token [32]byte `cbor:"5,keyasint,omitzero"`
}

// DepositResult is the result of Deposit.
type DepositResult struct {
	EntryID           string `cbor:"1,keyasint"`
	Account           string `cbor:"2,keyasint"`
	AmountCents       int64  `cbor:"3,keyasint"`
	BalanceAfterCents int64  `cbor:"4,keyasint"`
	Reference         string `cbor:"5,keyasint"`
	Created           int64  `cbor:"6,keyasint"`
}

func (c Deposit) requiredLevel() Level {
	if c.Token != [32]byte{} {
		return Level7
	}
	return LevelReleased
}

func (t *tx) deposit(_ Header, c Deposit) DepositResult {
	sender := t.requirePaymentToken(c.Token)
	refuseInvalidIf(c.AmountCents < 1, "amount_cents", "a positive integer")
	if first, used := findDeposit(t, c.Reference); used {
		return handleDuplicateDeposit(c, first)
	}
	a := t.requireLiveAccount(c.Account)
	refuseInvalidIf(c.AmountCents > BalanceMax-a.BalanceCents, "amount_cents", "a balance is at most 2^53-1 cents")
	if t.level() >= Level7 { // reversals make room in the balance, but not in the total
		refuseInvalidIf(c.AmountCents > math.MaxInt64-a.DepositedCents, "amount_cents", "an account's deposits add up to at most 2^63-1 cents")
	}

	e := Entry{ID: c.EntryID, Debit: ledgerCash, Credit: customerLedgerAccount(a.ID), Kind: kindDeposit, AmountCents: c.AmountCents, Reference: c.Reference, Token: sender}
	t.postLedgerEntry(&a, e)
	t.putAccount(a)
	return DepositResult{
		EntryID: c.EntryID, Account: a.ID, AmountCents: c.AmountCents, BalanceAfterCents: a.BalanceCents,
		Reference: c.Reference, Created: t.now.Date,
	}
}

// handleDuplicateDeposit handles a deposit whose payment reference (c.Reference) was used before. If account and amount
// are the same, it returns the result of the first deposit. Otherwise it refuses the command.
func handleDuplicateDeposit(c Deposit, e Entry) DepositResult {
	if e.Credit != customerLedgerAccount(c.Account) || e.AmountCents != c.AmountCents {
		refuse(storage.KindMismatch, errcode.IdempotencyConflict, map[string]any{"field": "reference"})
	}
	return DepositResult{
		EntryID: e.ID, Account: c.Account, AmountCents: e.AmountCents, BalanceAfterCents: e.Balance, Reference: e.Reference, Created: e.Time,
	}
}

// charge debits an account for storing some content. It runs in the same log entry that creates or
// extends the account's reference to the content (invariant I7). For 0 cents it writes nothing.
func (t *tx) charge(a *Account, e Entry) {
	if e.AmountCents == 0 {
		return
	}
	e.Debit, e.Credit, e.Reference = customerLedgerAccount(a.ID), ledgerRevenue, e.ID
	e.PriceCents = t.cache.settings.PriceCentsPerGiB
	t.postLedgerEntry(a, e)
}

// requireAffordable refuses a command that costs more than the account's balance. The refusal
// contains the amounts.
func requireAffordable(a Account, cost int64) {
	if a.BalanceCents >= cost {
		return
	}
	refuse(storage.KindPayment, errcode.InsufficientBalance, shortfallDetails(a, cost))
}

func shortfallDetails(a Account, cents int64) map[string]any {
	return map[string]any{"required_cents": cents, "balance_cents": a.BalanceCents, "shortfall_cents": cents - a.BalanceCents}
}
