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
	"ringbin/node/service/lists"
	"ringbin/storage/meta"
)

const (
	latestMax   = 6
	expiringMax = 5
	// expiringCounted is how many pastes, notes and links (each) the overview reads to count those that expire soon.
	expiringCounted = 100
	dayMillis       = 24 * 60 * 60 * 1000
	weekMillis      = 7 * dayMillis
	clickDays       = 30
	// clickedMax is how many short links the overview's click chart includes. It takes the most clicked ones.
	clickedMax   = 100
	keysShown    = 5
	bucketsShown = 5
)

type overviewPage struct {
	Billing       bool // billing is on
	Money         bool // the page shows the balance
	Balance       int64
	Spent         int64 // this month
	SpentMore     bool  // Spent covers only some of the month's ledger entries
	Stored        int64
	Old           int64 // bytes of Stored that are old versions of files in buckets
	Quotas        []meta.Quota
	UsesBuckets   bool
	Buckets       []bucket // the largest ones
	BucketCount   int64
	Objects       int64 // in all buckets
	Count         int64
	CountMore     bool   // Count is too low, because not all uploads were read
	Kept          string // the number of items of each kind, such as "3 pastes, 1 link"
	Latest        []item
	Warnings      *warningsCard // nil: there are none
	Expiring      []item
	ExpiringTotal int64
	ExpiringMore  bool // ExpiringTotal may be too low: more items may expire soon
	Clicks        chart.Range
	ClickSum      int64
	Links         int
	Keys          []keyRow
	ManagesKeys   bool
}

func (d *Dashboard) showOverview(v *forms.Visit) error {
	a, err := d.s.Accounts.Account(v.R.Context(), v.Caller)
	if err != nil {
		return err
	}
	page := overviewPage{
		Billing: d.isBillingOn(), Stored: a.UsedBytes, Quotas: d.s.Settings().Rooms(a),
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
	if err := d.addWarnings(v, &page); err != nil {
		return err
	}
	if page.Money = v.Caller.May(accounts.Spend) && (page.Billing || a.BalanceCents != 0); page.Money {
		page.Balance = a.BalanceCents
		if page.Spent, page.SpentMore, err = d.spentThisMonth(v); err != nil {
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

// addItems adds the account's pastes, links, uploads and bins to the overview.
func (d *Dashboard) addItems(v *forms.Visit, page *overviewPage) error {
	fresh, err := d.listPastesAndLinks(v, lists.Order{Limit: latestMax})
	if err != nil {
		return err
	}
	soon, err := d.listPastesAndLinks(v, lists.Order{Limit: expiringCounted, Sort: "expires_at"})
	if err != nil {
		return err
	}
	uploads, more, err := d.listUploads(v)
	if err != nil {
		return err
	}
	fresh.items, fresh.totals[kindUpload] = append(fresh.items, uploads...), len(uploads)
	if v.Caller.May(accounts.UseBins) {
		found, total, err := d.s.Bins.List(v.R.Context(), v.Caller, "", 1, latestMax)
		if err != nil {
			return err
		}
		fresh.items, fresh.totals[kindBin] = append(fresh.items, toItems(v, found, binItem)...), total
	}
	page.Latest = newestItems(fresh.items, latestMax)
	page.Count, page.Kept, page.Links = summarizeCounts(fresh.totals)

	expiring := itemsExpiringBy(soon.items, v.Now+weekMillis)
	page.ExpiringTotal += int64(len(expiring))
	page.CountMore = more
	byKind := map[string]int{}
	for _, t := range expiring {
		byKind[t.Kind]++
	}
	for kind, n := range byKind {
		page.ExpiringMore = page.ExpiringMore || n == expiringCounted && soon.totals[kind] > n
	}
	expiring = itemsExpiringBy(append(expiring, page.Expiring...), v.Now+weekMillis)
	page.Expiring = expiring[:min(expiringMax, len(expiring))]
	return nil
}

// spentThisMonth returns what the account has spent this month, in cents. The result `more` is true if the
// sum is incomplete, because the month has more than movementsMax ledger entries.
func (d *Dashboard) spentThisMonth(v *forms.Visit) (cents int64, more bool, err error) {
	months, err := d.s.Accounts.Months(v.R.Context(), v.Caller, 0)
	if len(months) > 0 {
		cents = months[0].Spent
	}
	return cents, more, err
}

// summarizeCounts returns the number of all items, a summary such as "3 pastes, 1 link", and the number of links.
func summarizeCounts(totals map[string]int) (all int64, words string, links int) {
	var parts []string
	totals[kindPaste] += totals[kindNote] // the pages call notes "pastes", too
	for _, kind := range []struct{ name, one, many string }{
		{kindPaste, "paste", "pastes"}, {kindUpload, "upload", "uploads"}, {kindLink, "link", "links"}, {kindBin, "bin", "bins"},
	} {
		if n := totals[kind.name]; n > 0 {
			all += int64(n)
			parts = append(parts, site.Pluralize(int64(n), kind.one, kind.many))
		}
	}
	return all, strings.Join(parts, ", "), totals[kindLink]
}

// sumClicks adds up the clicks on the caller's short links by day.
func (d *Dashboard) sumClicks(v *forms.Visit) (r chart.Range, sum int64, err error) {
	r.To = int32(v.Now / dayMillis)
	r.From = r.To - clickDays + 1
	links, _, err := d.s.Pastes.Links(v.R.Context(), v.Caller, lists.Order{Limit: clickedMax, Sort: "clicks", Reverse: true})
	if err != nil {
		return r, 0, err
	}
	days := make([]chart.Day, clickDays)
	for i := range days {
		days[i].Day = r.From + int32(i)
	}
	for _, l := range links {
		clicked, err := d.dailyClicks(v, l, r)
		if err != nil {
			return r, 0, err
		}
		for _, day := range clicked {
			days[day.Day-r.From].Number += day.Number
			sum += day.Number
		}
	}
	r.Days = days
	return r, sum, nil
}
