package dashboard

import (
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/chart"
	"ringbin/api/site/forms"
	"ringbin/node/fairshare"
	"ringbin/storage/meta"
)

func (d *Dashboard) showLinks(v *forms.Visit) error {
	o := parseOrder(v)
	found, total, err := d.s.Pastes.Links(v.R.Context(), v.Caller, o)
	if err != nil {
		return err
	}
	page := linksPage{filesPage: filesPage{Kind: kindLink, Sort: o.Sort}}
	page.setPaging(o, total)
	recent := chart.Range{To: int32(v.Now / dayMillis)}
	recent.From = recent.To - sparkDays + 1
	for _, l := range found {
		row := linkRow{Link: l, URL: v.URL("/u/" + l.ID), Days: recent}
		if row.Days.Days, err = d.dailyClicks(v, l, recent); err != nil {
			return err
		}
		page.Links = append(page.Links, row)
	}
	return v.Show("links", "Links", page)
}

// sparkDays is how many days the sparkline of clicks covers, in each row of the list of links.
const sparkDays = 14

type linksPage struct {
	filesPage

	Links []linkRow
}

type linkRow struct {
	meta.Link

	URL  string
	Days chart.Range
}

// ShortURLText returns the URL of the short link without its scheme.
func (l linkRow) ShortURLText() string { return withoutScheme(l.URL) }

// DestinationText returns the target URL without its scheme.
func (l linkRow) DestinationText() string { return withoutScheme(l.Target) }

func withoutScheme(url string) string {
	_, rest, _ := strings.Cut(url, "://")
	return rest
}

// dailyClicks returns the clicks on a short link in a range of days.
func (d *Dashboard) dailyClicks(v *forms.Visit, l meta.Link, r chart.Range) (days []chart.Day, err error) {
	if l.LastClick < int64(r.From)*dayMillis {
		return nil, nil
	}
	defer fairshare.Mark(v.R.Context())()
	stats, err := d.s.Pastes.LinkStats(v.R.Context(), v.Caller, l.ID, r.From, r.To)
	for _, day := range stats.Days {
		days = append(days, chart.Day{Day: day.Day, Number: day.Clicks})
	}
	return days, err
}

func (d *Dashboard) shorten(v *forms.Visit) error {
	l, err := d.s.Shorten(v.R, v.Caller, v.Field("target"), v.Field("title"), strings.TrimSpace(v.Field("ending")), v.Field("expires_in"))
	v.Next = "/dashboard/links/" + l.ID
	return err
}

type linkPage struct {
	item

	Target, Title, ID string
	Ready             site.Ready
}

func (d *Dashboard) showLink(v *forms.Visit) error {
	l, err := d.s.Pastes.OwnLink(v.R.Context(), v.Caller, v.Params.ByName("id"))
	if err != nil {
		return err
	}
	shown := linkItem(v, l)
	card := site.Ready{Link: shown.Link, Facts: []string{"Anyone can follow it"}, Expires: l.Expires}
	return v.Show("link", shown.Name, linkPage{shown, l.Target, l.Title, l.ID, card})
}

// changeDestination changes the target of a short link.
func (d *Dashboard) changeDestination(v *forms.Visit) error {
	return d.s.Redirect(v.R, v.Caller, v.Params.ByName("id"), v.Field("target"), v.Field("title"))
}

func (d *Dashboard) changeLinkExpiry(v *forms.Visit) error {
	ctx, id := v.R.Context(), v.Params.ByName("id")
	e, err := chosenExpiry(v, func() (int64, error) {
		l, err := d.s.Pastes.OwnLink(ctx, v.Caller, id)
		return l.Expires, err
	})
	if err == nil && e != nil {
		_, err = d.s.Pastes.SetLinkExpiry(ctx, v.Caller, id, "", *e)
	}
	return err
}

func (d *Dashboard) deleteLink(v *forms.Visit) error {
	v.Next = "/dashboard/links"
	return d.s.Pastes.DeleteLink(v.R.Context(), v.Caller, v.Params.ByName("id"), "")
}
