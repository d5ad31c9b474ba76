package dashboard

import (
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// monthsBefore is how many months the billing page adds up before the current one.
const monthsBefore = 11

type moneyPage struct {
	accounts.Balance

	History forms.List[transaction]
	Months  []meta.Month
	Prices  []price // nil: billing is off

	PaymentLink string // "": the operator has no payment page
}

type price struct {
	Size  int64
	Cents [3]int64 // the price for each period in extensionDays
}

// transaction is a row of the billing history.
type transaction struct {
	meta.HistoryEntry

	Upload *item // what was paid for; nil: nothing, or the account no longer has it
}

// Label names the kind of a transaction.
func (t transaction) Label() string {
	if t.Renewal {
		return "Automatic renewal"
	}
	return map[string]string{"deposit": "Deposit", meta.EntryReversal: "Deposit reversed", "upload_payment": "Upload", "cid_extension": "Extension"}[t.Type]
}

func (d *Dashboard) showBalance(v *forms.Visit) error {
	ctx := v.R.Context()
	balance, err := d.s.Accounts.Balance(ctx, v.Caller)
	if err != nil {
		return err
	}

	page := moneyPage{Balance: balance, Prices: d.samplePrices(), PaymentLink: accounts.PaymentLink(d.s.Settings(), v.Caller.Account)}
	if page.History, err = d.listTransactions(v); err != nil {
		return err
	}
	if page.Months, err = d.s.Accounts.Months(ctx, v.Caller, monthsBefore); err != nil {
		return err
	}
	return v.Show("money", "Billing", page)
}

func (d *Dashboard) listTransactions(v *forms.Visit) (list forms.List[transaction], err error) {
	ctx, at := v.R.Context(), v.Position("", perPage)
	totals, err := d.s.Accounts.Totals(ctx, v.Caller)
	if err != nil {
		return list, err
	}
	entries, err := d.s.Accounts.History(ctx, v.Caller, at.Size, at.Cursor)
	if err != nil {
		return list, err
	}

	all := make([]transaction, len(entries.Items))
	for i, e := range entries.Items {
		all[i].HistoryEntry = e
		if all[i].Upload, err = d.findPaidUpload(v, e); err != nil {
			return list, err
		}
	}
	return forms.NewList(at, all, entries.Next, totals.LedgerEntries), nil
}

// findPaidUpload returns the upload that a ledger entry has paid for, or nil.
func (d *Dashboard) findPaidUpload(v *forms.Visit, e meta.HistoryEntry) (*item, error) {
	if e.CID == nil {
		return nil, nil
	}
	r, err := d.s.Content.Retention().Upload(v.R.Context(), v.Caller, *e.CID)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return new(uploadItem(v, r)), nil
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
