package paste69

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringbin/api/paste69/pages"
	"ringbin/api/site/chart"
	"ringbin/node/service/pastes"
	"ringbin/storage/meta"
)

// topMax is how many referrers, countries or browsers each ranking lists.
const topMax = 10

// clicks holds the statistics of a short link for a range of days.
type clicks struct {
	link                           meta.Link
	days                           chart.Range
	views, visitors                int64
	referrers, countries, browsers []pages.Tally
}

func (c *call) serveLinkStats() error {
	from, to, err := parseDayRange(c.dayRangeQuery(), c.now())
	if err != nil {
		return err
	}
	stats, err := c.service().Pastes.LinkStats(c.r.Context(), c.caller, c.params.ByName("id"), from, to)
	if err := c.withNotFoundMessage(err, noLink); err != nil {
		return err
	}
	k := summarizeClicks(stats, from, to)
	if isBrowser(c.r) {
		return c.d.pages.Show(c.w, c.r, pages.LinkStats{
			Site: c.siteData(), ID: k.link.ID, Destination: k.link.Destination, Title: k.link.Title, Clicks: k.link.Clicks, LastClick: k.link.LastClick,
			Created: k.link.Created, Expires: k.link.Expires, Range: k.days, Views: k.views, Unique: k.visitors,
			Referrers: k.referrers, Countries: k.countries, Browsers: k.browsers, QueryKey: c.r.URL.Query().Get("api_key"),
		})
	}
	u := c.newResponse()
	addClickFields(u, k)
	return c.sendSuccess(u, "")
}

// dayRangeQuery returns the request's query. For a browser it swaps reversed dates, which the page's form shows.
func (c *call) dayRangeQuery() url.Values {
	q := c.r.URL.Query()
	start, end := q.Get("start_date"), q.Get("end_date")
	if isReversed := end != "" && start > end; isReversed && isBrowser(c.r) {
		q.Set("start_date", end)
		q.Set("end_date", start)
	}
	return q
}

// summarizeClicks sums a link's daily statistics into totals and rankings.
func summarizeClicks(stats pastes.LinkStats, from, to int32) clicks {
	k := clicks{link: stats.Link, days: chart.Range{From: from, To: to}}
	for _, d := range stats.Days {
		k.days.Days = append(k.days.Days, chart.Day{Day: d.Day, Number: d.Clicks})
		k.views += d.Clicks
		k.visitors += d.Visitors
	}
	k.referrers = rankTop(stats.Days, func(d meta.LinkDay) map[string]int64 { return d.Referrers })
	k.countries = rankTop(stats.Days, func(d meta.LinkDay) map[string]int64 { return d.Countries })
	k.browsers = rankTop(stats.Days, func(d meta.LinkDay) map[string]int64 { return d.Browsers })
	return k
}

func addClickFields(u *responseBuilder, k clicks) {
	addLinkFields(u, k.link, "")
	u.add("start_date", startOfDay(k.days.From).Format(time.DateOnly))
	u.add("end_date", startOfDay(k.days.To).Format(time.DateOnly))
	u.add("total_views", k.views)
	u.add("unique_views", k.visitors)
	days := []object{}
	for _, d := range k.days.Days {
		days = append(days, object{{"date", startOfDay(d.Day).Format(time.RFC3339)}, {"value", d.Number}})
	}
	u.add("views_by_day", days)
	u.add("top_referrers", countsToObject(k.referrers))
	u.add("top_countries", countsToObject(k.countries))
	u.add("top_browsers", countsToObject(k.browsers))
}

func startOfDay(day int32) time.Time { return time.Unix(int64(day)*24*60*60, 0).UTC() }

// rankTop ranks referrers, countries or browsers. It sums their daily counts and returns the topMax most frequent.
func rankTop(days []meta.LinkDay, counts func(meta.LinkDay) map[string]int64) []pages.Tally {
	sums := map[string]int64{}
	for _, d := range days {
		for name, n := range counts(d) {
			if name != "" {
				sums[name] += n
			}
		}
	}
	list := make([]pages.Tally, 0, len(sums))
	for name, n := range sums {
		list = append(list, pages.Tally{Name: name, Count: n})
	}
	slices.SortFunc(list, func(a, b pages.Tally) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Name, b.Name))
	})
	return list[:min(len(list), topMax)]
}

// countsToObject turns a list of names with their counts into a JSON object, in the same order.
func countsToObject(list []pages.Tally) object {
	out := object{}
	for _, t := range list {
		out = append(out, member{t.Name, t.Count})
	}
	return out
}
