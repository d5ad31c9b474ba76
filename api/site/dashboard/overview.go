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
	clickedMax = 100
	keysShown  = 5
)

type overviewPage struct {
	Money         bool // the visitor may see the balance
	Balance       int64
	Spent         int64 // this month
	SpentMore     bool  // Spent covers only some of the month's ledger entries
	Stored        int64
	Old           int64 // bytes of Stored that are old versions of files in buckets
	Quota         int64 // 0: none
	Count         int64
	CountMore     bool   // Count is too low, because not all uploads were read
	Kept          string // the number of items of each kind, such as "3 pastes, 1 link"
	Latest        []item
	Expiring      []item
	ExpiringTotal int
	ExpiringMore  bool // ExpiringTotal may be too low: more items may expire soon
	Clicks        chart.Range
	ClickSum      int64
	Links         int
	Keys          []accounts.Credential
	ManagesKeys   bool
}

func (d *Dashboard) showOverview(v *forms.Visit) error {
	ctx := v.R.Context()
	a, err := d.s.Accounts.Account(ctx, v.Caller)
	if err != nil {
		return err
	}
	page := overviewPage{Stored: a.UsedBytes, Quota: a.QuotaBytes, Money: v.Caller.May(accounts.Spend), ManagesKeys: v.Caller.ManagesKeys(a.ID)}
	page.Quota = cmp.Or(page.Quota, d.s.Settings().QuotaBytes)
	if page.Old, err = d.oldVersionBytes(v); err != nil {
		return err
	}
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
	soon.items = append(soon.items, uploads...)
	if v.Caller.May(accounts.UseBins) {
		found, err := d.allBins(v)
		if err != nil {
			return err
		}
		fresh.items, fresh.totals[kindBin] = append(fresh.items, found...), len(found)
	}
	page.Latest = newestItems(fresh.items, latestMax)
	page.Expiring = itemsExpiringBy(soon.items, v.Now+weekMillis)
	page.ExpiringTotal, page.CountMore, page.ExpiringMore = len(page.Expiring), more, more
	byKind := map[string]int{}
	for _, t := range page.Expiring {
		byKind[t.Kind]++
	}
	for kind, n := range byKind {
		page.ExpiringMore = page.ExpiringMore || n == expiringCounted && soon.totals[kind] > n
	}
	page.Expiring = page.Expiring[:min(expiringMax, len(page.Expiring))]
	page.Count, page.Kept, page.Links = summarizeCounts(fresh.totals)
	if page.Money {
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
		keys, err := d.listCredentials(v)
		if err != nil {
			return err
		}
		keys = slices.DeleteFunc(keys, isLogin)
		page.Keys = keys[:min(keysShown, len(keys))]
	}
	return v.Show("overview", "Dashboard", page)
}

// oldVersionBytes returns the size of all old versions in the account's buckets.
func (d *Dashboard) oldVersionBytes(v *forms.Visit) (n int64, err error) {
	if !v.Caller.May(accounts.UseBuckets) {
		return 0, nil
	}
	defer fairshare.Mark(v.R.Context())()
	buckets, err := d.s.Objects.BucketSummaries(v.R.Context(), v.Caller)
	for _, b := range buckets {
		n += b.OldBytes
	}
	return n, err
}

// spentThisMonth returns what the account has spent this month, in cents. The result `more` is true if the
// sum is incomplete, because the month has more than movementsMax ledger entries.
func (d *Dashboard) spentThisMonth(v *forms.Visit) (cents int64, more bool, err error) {
	months, more, err := d.s.Accounts.Months(v.R.Context(), v.Caller, 0, movementsMax)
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
