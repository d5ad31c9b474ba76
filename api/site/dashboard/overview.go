package dashboard

import (
	"cmp"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/chart"
	"ringbin/api/site/forms"
	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

const (
	latestMax    = 6
	expiringMax  = 5
	dayMillis    = 24 * 60 * 60 * 1000
	weekMillis   = 7 * dayMillis
	clickDays    = 30
	keysShown    = 5
	bucketsShown = 5
)

type overviewPage struct {
	Billing       bool // billing is on
	Money         bool // the page shows the balance
	Balance       int64
	Spent         int64 // this month
	Stored        int64
	Old           int64 // bytes of Stored that are old versions of files in buckets
	Quotas        []meta.Quota
	UsesBuckets   bool
	Buckets       []bucket // the largest ones
	BucketCount   int64
	Objects       int64 // in all buckets
	Count         int64
	Kept          string // the number of items of each kind, such as "3 pastes, 1 link"
	Latest        []item
	Warnings      *warningsCard // nil: there are none
	Expiring      []item
	ExpiringRest  int64 // items that Expiring omits
	ExpiringTotal int64
	ExpiringMore  bool // ExpiringTotal may be too low: more items may expire soon
	Clicks        chart.Range
	ClickSum      int64
	Links         int64
	Keys          []keyRow
	ManagesKeys   bool
}

func (d *Dashboard) showOverview(v *forms.Visit) error {
	a, err := d.s.Accounts.Account(v.R.Context(), v.Caller)
	if err != nil {
		return err
	}
	page := overviewPage{
		Billing: d.isBillingOn(), Stored: a.UsedBytes, Quotas: d.s.Settings().Quotas(a),
		UsesBuckets: v.Caller.May(accounts.UseBuckets), ManagesKeys: v.Caller.ManagesKeys(a.ID),
	}
	if page.UsesBuckets {
		if err := d.addBuckets(v, &page); err != nil {
			return err
		}
	}
	if err := d.addItems(v, &page); err != nil {
		return err
	}
	if err := d.addExpiringItems(v, &page); err != nil {
		return err
	}
	if err := d.addWarnings(v, &page); err != nil {
		return err
	}
	if page.Money = v.Caller.May(accounts.Spend) && (page.Billing || a.BalanceCents != 0); page.Money {
		page.Balance = a.BalanceCents
		if page.Spent, err = d.spentThisMonth(v); err != nil {
			return err
		}
	}
	if page.Links > 0 {
		if page.Clicks, page.ClickSum, err = d.sumClicks(v); err != nil {
			return err
		}
	}
	if page.ManagesKeys {
		keys, err := d.pageOfCredentials(v, forms.Position{Page: 1, Size: keysShown}, isKey)
		if err != nil {
			return err
		}
		page.Keys = keys.Items
	}
	return v.Show("overview", "Dashboard", page)
}

// addBuckets adds the account's buckets to the overview, and their objects that expire within a week.
func (d *Dashboard) addBuckets(v *forms.Visit, page *overviewPage) error {
	defer fairshare.Mark(v.R.Context())()
	all, err := d.listBuckets(v)
	if err != nil {
		return err
	}
	var expiring []string
	for _, b := range all {
		if page.Objects += b.Objects; !b.IsOwn() {
			continue
		}
		if page.Old += b.OldBytes; b.HasExpiry() && b.Objects > 0 {
			expiring = append(expiring, b.Name)
		}
	}
	slices.SortStableFunc(all, func(a, b bucket) int { return cmp.Compare(b.UsedBytes(), a.UsedBytes()) })
	page.BucketCount, page.Buckets = int64(len(all)), slices.Clone(all[:min(bucketsShown, len(all))])
	found, err := d.findExpiringObjects(v, expiring, v.Now+weekMillis)
	page.Expiring, page.ExpiringTotal, page.ExpiringMore = found.first, int64(found.total), found.incomplete
	return err
}

// addItems adds the numbers of the account's pastes, uploads, links and bins to the overview, and the newest of them.
func (d *Dashboard) addItems(v *forms.Visit, page *overviewPage) error {
	ctx := v.R.Context()
	totals, err := d.s.Accounts.Totals(ctx, v.Caller)
	if err != nil {
		return err
	}
	page.Count, page.Kept = summarizeTotals(totals)
	page.Links = totals.Links

	newest, err := d.s.Accounts.NewestItems(ctx, v.Caller, latestMax)
	if err != nil {
		return err
	}
	all := accountItems(v, newest)
	if v.Caller.May(accounts.Spend) {
		uploads, err := d.s.Content.References(ctx, v.Caller, latestMax, "")
		if err != nil {
			return err
		}
		all = append(all, toItems(v, uploads.Items, uploadItem)...)
	}
	page.Latest = newestItems(all, latestMax)
	return nil
}

// addExpiringItems merges the pastes and links that expire within a week with the objects that addBuckets has found.
func (d *Dashboard) addExpiringItems(v *forms.Visit, page *overviewPage) error {
	until := v.Now + weekMillis
	if v.Caller.May(accounts.See) {
		first, total, err := d.s.Accounts.ExpiringItems(v.R.Context(), v.Caller, until, expiringMax)
		if err != nil {
			return err
		}
		page.Expiring = append(accountItems(v, first), page.Expiring...)
		page.ExpiringTotal += total
	}

	all := itemsExpiringBy(page.Expiring, until)
	page.Expiring = all[:min(expiringMax, len(all))]
	page.ExpiringRest = page.ExpiringTotal - int64(len(page.Expiring))
	return nil
}

// spentThisMonth returns what the account has spent this month, in cents.
func (d *Dashboard) spentThisMonth(v *forms.Visit) (int64, error) {
	months, err := d.s.Accounts.Months(v.R.Context(), v.Caller, 0)
	if len(months) == 0 {
		return 0, err
	}
	return months[0].Spent, err
}

// summarizeTotals returns the number of all items, and a summary such as "3 pastes, 1 link".
func summarizeTotals(totals meta.AccountTotals) (all int64, words string) {
	var parts []string
	for _, kind := range []struct {
		count     int64
		one, many string
	}{
		{totals.Pastes + totals.Notes, "paste", "pastes"}, // the pages call notes "pastes", too
		{totals.Uploads, "upload", "uploads"},
		{totals.Links, "link", "links"},
		{totals.Bins, "bin", "bins"},
	} {
		if kind.count > 0 {
			all += kind.count
			parts = append(parts, site.Pluralize(kind.count, kind.one, kind.many))
		}
	}
	return all, strings.Join(parts, ", ")
}

// sumClicks returns the clicks on all of the caller's short links, by day and in total.
func (d *Dashboard) sumClicks(v *forms.Visit) (r chart.Range, sum int64, err error) {
	r.To = int32(v.Now / dayMillis)
	r.From = r.To - clickDays + 1
	clicks, err := d.s.Accounts.Clicks(v.R.Context(), v.Caller, r.From, r.To)

	for i, n := range clicks {
		r.Days = append(r.Days, chart.Day{Day: r.From + int32(i), Number: n})
		sum += n
	}
	return r, sum, err
}
