package dashboard

import (
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/chart"
	"ringbin/api/site/deletion"
	"ringbin/api/site/forms"
	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func (d *Dashboard) showLinks(v *forms.Visit) error {
	found, total, err := d.s.Pastes.Links(v.R.Context(), v.Caller, parseOrder(v))
	if err != nil {
		return err
	}

	var all []linkRow
	recent := chart.Range{To: int32(v.Now / dayMillis)}
	recent.From = recent.To - sparkDays + 1
	for _, l := range found {
		row := linkRow{Link: l, URL: v.URL("/u/" + l.ID), Days: recent}
		if row.Days.Days, err = d.dailyClicks(v, l, recent); err != nil {
			return err
		}
		all = append(all, row)
	}
	return v.Show("links", "Links", countedList(v, all, total))
}

// sparkDays is how many days the sparkline of clicks covers, in each row of the list of links.
const sparkDays = 14

type linkRow struct {
	meta.Link

	URL  string
	Days chart.Range
}

// ShortURLText returns the URL of the short link without its scheme.
func (l linkRow) ShortURLText() string { return withoutScheme(l.URL) }

// DestinationText returns the target URL without its scheme.
func (l linkRow) DestinationText() string { return withoutScheme(l.Destination) }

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
	if err := v.Check(v.AccountTerms()); err != nil {
		return err
	}
	l, err := d.s.Shorten(v.R, v.Caller, v.Field("target"), v.Field("title"), strings.TrimSpace(v.Field("ending")), v.Field("expires_in"))
	if storage.CodeOf(err) == errcode.EndingTaken { // the API's message has another name for the field
		return &storage.Error{Op: "dashboard.shorten", Kind: storage.KindConflict, Text: "This custom ID is in use, or was used before. Choose another one"}
	}
	if err != nil {
		return err
	}

	v.Next = "/dashboard/links/" + l.ID
	return v.Done("Created " + describeLink(v, l.ID))
}

type linkPage struct {
	item

	Destination, Title, ID string
	Ready                  site.Ready
	Delete                 *site.DeleteForm
}

func (d *Dashboard) showLink(v *forms.Visit) error {
	l, err := d.s.Pastes.OwnLink(v.R.Context(), v.Caller, v.Params.ByName("id"))
	if err != nil {
		return err
	}
	shown := linkItem(v, l)
	card := site.Ready{Link: shown.Link, Facts: []string{"Anyone can follow it"}, Expires: l.Expires}
	return v.Show("link", shown.Name, linkPage{shown, l.Destination, l.Title, l.ID, card, deletion.FinalForm(describeLink(v, l.ID), "")})
}

// changeDestination changes the destination and the title of a short link, as far as the user has edited them.
func (d *Dashboard) changeDestination(v *forms.Visit) error {
	was, err := d.s.Pastes.OwnLink(v.R.Context(), v.Caller, v.Params.ByName("id"))
	if err != nil {
		return err
	}

	var destination, title *string
	edits := v.Edits()
	if edits.Has("target", "The destination", was.Destination) {
		destination = new(v.Field("target"))
	}
	if edits.Has("title", "The title", was.Title) {
		title = new(v.Field("title"))
	}
	if err := edits.Err(); err != nil {
		return err
	}

	l := was
	if destination != nil || title != nil {
		if l, err = d.s.Redirect(v.R, v.Caller, was.ID, destination, title); err != nil {
			return err
		}
	}

	switch {
	case l.Destination != was.Destination && l.Title != was.Title:
		return v.Done("Saved the title. The link now leads to " + l.Destination)
	case l.Destination != was.Destination:
		return v.Done("The link now leads to " + l.Destination)
	case l.Title != was.Title:
		return v.Done("Saved the title")
	}
	return v.Unchanged("Nothing was changed, because you entered no new destination or title")
}

func (d *Dashboard) changeLinkExpiry(v *forms.Visit) error {
	was, err := d.s.Pastes.OwnLink(v.R.Context(), v.Caller, v.Params.ByName("id"))
	if err != nil {
		return err
	}

	e, err := chosenExpiry(v, func() (int64, error) { return was.Expires, nil })
	if err != nil {
		return err
	}
	if e == nil {
		return v.Unchanged("No new expiry was selected, so nothing was changed")
	}

	l, err := d.s.Pastes.SetLinkExpiry(v.R.Context(), v.Caller, was.ID, "", *e)
	if err != nil {
		return err
	}
	return reportExpiry(v, was.Expires, l.Expires)
}

func (d *Dashboard) deleteLink(v *forms.Visit) error {
	id := v.Params.ByName("id")
	if err := d.s.Pastes.DeleteLink(v.R.Context(), v.Caller, id, ""); err != nil {
		return err
	}

	v.Next = "/dashboard/links"
	return v.Done("Deleted " + describeLink(v, id) + " permanently")
}

func describeLink(v *forms.Visit, id string) string {
	return "the short link " + withoutScheme(v.URL("/u/"+id))
}
