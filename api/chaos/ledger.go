package chaos

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// The types of ledger entries that pay for content.
const (
	UploadPayment = "upload_payment"
	Extension     = "cid_extension"
)

// Entry is one ledger entry, as an account's history shows it.
type Entry struct {
	ID     string
	Type   string
	Amount int64  `json:"amount_cents"`
	After  int64  `json:"balance_after_cents"`
	CID    string `json:"cid"`
}

// IsDeposit reports whether an entry records a deposit or its reversal.
func (e Entry) IsDeposit() bool { return e.Type == "deposit" || e.Type == "deposit_reversal" }

// LedgerPage is a response of /api/balance/history.
type LedgerPage struct {
	Entries []Entry
	Next    *string `json:"next_cursor"`
}

// ReadLedger returns all entries of an account, the oldest first. The function `get` requests a path with the account's key.
func ReadLedger(get func(path string, into *LedgerPage) error) ([]Entry, error) {
	var all []Entry
	for cursor := ""; ; {
		var page LedgerPage
		if err := get("/api/balance/history?limit=100&cursor="+url.QueryEscape(cursor), &page); err != nil {
			return nil, err
		}

		all = append(all, page.Entries...)
		if page.Next == nil {
			slices.Reverse(all)
			return all, nil
		}
		cursor = *page.Next
	}
}

// Charge is a payment for content, as a client knows it.
type Charge struct {
	Type, CID string
	Cents     int64
}

// Bill sums up the charges of one type for one CID.
type Bill struct {
	Type, CID string

	paid, owed, unknown  int // entries in the ledger, acknowledged charges, and attempts with an unknown outcome
	paidCents, owedCents int64
}

// Excess returns the number of ledger entries that no request explains.
func (b Bill) Excess() int { return max(0, b.paid-b.owed-b.unknown) }

// Missing returns the number of acknowledged charges that the ledger lacks.
func (b Bill) Missing() int { return max(0, b.owed-b.paid) }

func (b Bill) isWrong() bool {
	hasOtherAmount := b.paid == b.owed && b.paidCents != b.owedCents
	return b.Excess() > 0 || b.Missing() > 0 || hasOtherAmount
}

func (b Bill) String() string {
	return fmt.Sprintf("%s for %s: charged %d times (%d cents), acknowledged %d times (%d cents)",
		b.Type, b.CID, b.paid, b.paidCents, b.owed, b.owedCents)
}

// WrongBills compares a ledger with what clients saw (invariants I7, I8). Each acknowledged charge above 0 must have
// exactly one entry with its amount, and each attempt with an unknown outcome may have one. Only deposits may have others.
func WrongBills(entries []Entry, acknowledged, unknown []Charge) []Bill {
	bills := map[[2]string]*Bill{}
	billFor := func(kind, cid string) *Bill {
		key := [2]string{kind, cid}
		if bills[key] == nil {
			bills[key] = &Bill{Type: kind, CID: cid}
		}
		return bills[key]
	}

	for _, e := range entries {
		if !e.IsDeposit() {
			b := billFor(e.Type, e.CID)
			b.paid++
			b.paidCents -= e.Amount
		}
	}
	for _, c := range acknowledged {
		if c.Cents > 0 {
			b := billFor(c.Type, c.CID)
			b.owed++
			b.owedCents += c.Cents
		}
	}
	for _, c := range unknown {
		billFor(c.Type, c.CID).unknown++
	}

	var wrong []Bill
	for _, b := range bills {
		if b.isWrong() {
			wrong = append(wrong, *b)
		}
	}
	slices.SortFunc(wrong, func(a, b Bill) int { return strings.Compare(a.Type+a.CID, b.Type+b.CID) })
	return wrong
}
