package dashboard

import (
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// The billing page adds up one year of ledger entries (movements), but at most movementsMax of them.
const (
	monthsBefore = 11 // months before the current one, which is also included
	movementsMax = 10_000
)

type moneyPage struct {
	accounts.Balance

	Entries []meta.HistoryEntry
	Cursor  string // of the next page; "": there is none
	Months  []meta.Month
	Cut     int64   // if Months omits ledger entries, the number that it includes; else 0
	Prices  []price // nil: billing is off

	PaymentLink string // "": the operator has no payment page
}

type price struct {
	Size  int64
	Cents [3]int64 // the price for each period in extensionDays
}

// EntryLabel returns the label for a kind of ledger entry.
func (moneyPage) EntryLabel(kind string) string {
	return map[string]string{"deposit": "Deposit", meta.EntryReversal: "Deposit reversed", "upload_payment": "Upload", "cid_extension": "Extension"}[kind]
}

func (d *Dashboard) showBalance(v *forms.Visit) error {
	ctx := v.R.Context()
	balance, err := d.s.Accounts.Balance(ctx, v.Caller)
	if err != nil {
		return err
	}
	entries, err := d.s.Accounts.History(ctx, v.Caller, state.PageMax, v.Field("cursor"))
	if err != nil {
		return err
	}
	page := moneyPage{Balance: balance, Entries: entries.Items, Cursor: entries.Next, Prices: d.samplePrices()}
	page.PaymentLink = accounts.PaymentLink(d.s.Settings(), v.Caller.Account)
	months, err := d.s.Accounts.Months(ctx, v.Caller, monthsBefore)
	if err != nil {
		return err
	}
	page.Months = months
	return v.Show("money", "Billing", page)
}

// isBillingOn reports whether uploads cost money.
func (d *Dashboard) isBillingOn() bool { return d.s.Accounts.IsBillingOn() }

// samplePrices returns what uploads of some sizes cost. It returns nil if they are free.
func (d *Dashboard) samplePrices() (all []price) {
	if !d.isBillingOn() {
		return nil
	}
	for _, size := range []int64{100 << 20, 1 << 30, 10 << 30, 100 << 30} {
		p := price{Size: size}
		for i, days := range extensionDays {
			p.Cents[i] = d.s.Content.Quote(size, days)
		}
		all = append(all, p)
	}
	return all
}
