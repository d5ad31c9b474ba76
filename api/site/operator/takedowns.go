package operator

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/abuse"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

const (
	takedownsPath    = site.OperatorPath + "/takedowns"
	takedownsPerPage = 50
)

type takedownsPage struct {
	Reports   forms.List[report]
	Takedowns forms.List[takedownRow]
	History   forms.Terms // of the form that takes any link
	Missing   string      // why the item in the URL cannot be shown
}

// takedownRow is an entry of the takedown history. Its label and button follow from the item's present state.
type takedownRow struct {
	meta.PastTakedown

	Label, Class string
	Button       string // "": nothing can be undone
}

func newTakedownRow(t meta.PastTakedown) takedownRow {
	row := takedownRow{PastTakedown: t}
	switch {
	case t.Block && t.Now.Blocked && t.Now.Gone:
		row.Label, row.Class, row.Button = "taken down, content gone", "bad", "Allow new uploads"
	case t.Block && t.Now.Blocked:
		row.Label, row.Class, row.Button = "taken down", "bad", "Undo"
	case t.Block:
		row.Label = "takedown, later undone"
	case t.Now.Blocked:
		row.Label = "undone, later taken down again"
	case t.Now.Gone:
		row.Label = "uploads allowed, content gone"
	default:
		row.Label, row.Class = "undone", "good"
	}
	return row
}

// Title names what was taken down.
func (t takedownRow) Title() string {
	if t.Destination != "" {
		return "Short links to " + t.Destination
	}
	return cmp.Or(t.Name, t.CID.String())
}

// Terms tie an undo to the takedown in effect, so that it lifts neither a later one nor one with a further reason.
func (t takedownRow) Terms() forms.Terms {
	statement := "The takedown in effect is that of " + site.FormatDate(t.Time) + ", with the reason “" + t.Reason + "”"
	if t.Now.Gone {
		statement += ". Its content is gone, so an undo only allows new uploads"
	}
	return forms.Terms{{Name: "takedown", Statement: statement, Basis: strconv.FormatUint(t.Index, 10)}}
}

// historyTerms tie an undo by a typed link to the whole history, because its page cannot know the item.
func (p *Pages) historyTerms(v *forms.Visit) (forms.Terms, error) {
	newest, _, err := p.s.Abuse.RecentTakedowns(v.R.Context(), v.Caller, 1, "")
	term := forms.Term{Name: "history", Statement: "The takedown history has new entries"}
	if len(newest.Items) > 0 {
		term.Basis = strconv.FormatUint(newest.Items[0].Index, 10)
	}
	return forms.Terms{term}, err
}

// listTakedowns returns a page of the history. Of the entries about one item, only the newest has a button.
func (p *Pages) listTakedowns(v *forms.Visit) (list forms.List[takedownRow], err error) {
	ctx, at := state.WithOneBarrier(v.R.Context()), v.Position("takedowns", takedownsPerPage)
	past, total, err := p.s.Abuse.RecentTakedowns(ctx, v.Caller, at.Size, at.Cursor)
	if err != nil {
		return list, err
	}

	rows := make([]takedownRow, len(past.Items))
	for i, t := range past.Items {
		rows[i] = newTakedownRow(t)
		if rows[i].Button == "" {
			continue
		}
		last, err := p.s.Abuse.LastTakedown(ctx, v.Caller, t.CID, t.Destination)
		if err != nil {
			return list, err
		}
		if last.Index > t.Index {
			rows[i].Label, rows[i].Button = "taken down, see the newer entry", ""
		}
	}
	return forms.NewList(at, rows, past.Next, total), nil
}

// reviewedLink returns the item that a request is about, or "". A refused decision leads to its own item, because in the list
// the request to submit the form again would stand above the buttons of another.
func reviewedLink(v *forms.Visit) string {
	if isDecision := v.Form().Has(site.TermPrefix + "content"); isDecision {
		return v.Field("link")
	}
	return v.R.URL.Query().Get("link")
}

// showTakedowns shows the reports and the takedown history, or only one item.
func (p *Pages) showTakedowns(v *forms.Visit) error {
	var page takedownsPage
	if link := reviewedLink(v); link != "" {
		item, err := p.reviewItem(v, link)
		if err == nil {
			return v.Show("review", item.Title(), item)
		}
		if kind := storage.KindOf(err); kind != storage.KindNotFound && kind != storage.KindInvalid {
			return err
		}
		_, page.Missing = forms.ExplainError(explainMissingItem(err))
	}

	var err error
	if page.Reports, err = p.listReports(v); err != nil {
		return err
	}

	if page.History, err = p.historyTerms(v); err != nil { // before the list, so that it covers no entry that is not shown
		return err
	}
	if page.Takedowns, err = p.listTakedowns(v); err != nil {
		return err
	}
	return v.Show("takedowns", "Reports", page)
}

func explainMissingItem(err error) error {
	if storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	return &storage.Error{
		Op: "operator.explainMissingItem", Kind: storage.KindNotFound, Err: err,
		Text: "There is no item at this link. It may have expired, been deleted, or been erased after a takedown",
	}
}

// typedReason returns the field "reason" as one line.
func typedReason(v *forms.Visit) string { return strings.Join(strings.Fields(v.Field("reason")), " ") }

func (p *Pages) takeDownByURL(v *forms.Visit) error {
	item, err := p.checkReviewedItem(v)
	if err != nil {
		return err
	}
	if len(item.Reports) == 0 && !item.Details.Blocked { // a decision may have closed the reports; further ones are no obstacle
		if err := v.Check(item.ReportTerms()); err != nil {
			return err
		}
	}

	reason := typedReason(v)
	if len(item.Reports) > 0 {
		reason = cmp.Or(reason, "reported")
	}

	d, err := p.s.Abuse.Block(v.R.Context(), v.Caller, v.Field("link"), true, reason)
	if err != nil {
		return explainMissingItem(err)
	}

	v.Next = takedownsPath
	switch subject := describeSubject(d); {
	case !d.Recorded:
		return v.Unchanged("Nothing was changed, because you had already taken down " + subject)
	case d.Was.Blocked:
		return v.Done("Added your reason to the earlier takedown of " + subject)
	case d.Now.Gone:
		return v.Done("Blocked future uploads of " + subject + ". No such content is stored")
	default:
		return v.Done("Took down " + subject + remarkOnHost(v, item))
	}
}

// remarkOnHost points out a link with another host than this page's. Such a link is accepted, because a cluster can have
// many names.
func remarkOnHost(v *forms.Visit, item report) string {
	link, err := url.Parse(strings.TrimSpace(v.Field("link")))
	if err != nil || link.Host == "" || item.Item.Kind == meta.ItemObject {
		return ""
	}
	if link.Host == v.R.Host || strings.HasPrefix(link.String(), v.At.Base+"/") {
		return ""
	}
	return ". That is " + item.Link + " on this cluster; if " + link.Host + " is another site, undo the takedown"
}

// checkUndo returns an error if the takedown in effect is not the one that the form's page showed.
func (p *Pages) checkUndo(v *forms.Visit) error {
	subject := meta.ItemDetails{Destination: v.Field("destination")}
	if subject.Destination == "" {
		item, err := p.checkReviewedItem(v)
		if err != nil {
			return err
		}
		subject = item.Details
	}

	last, err := p.s.Abuse.LastTakedown(v.R.Context(), v.Caller, subject.CID, subject.Destination)
	if err != nil || !last.Now.Blocked {
		return err
	}
	history, err := p.historyTerms(v)
	if err != nil {
		return err
	}
	return v.Check(append(newTakedownRow(last).Terms(), history...))
}

func (p *Pages) undoTakedownByURL(v *forms.Visit) error {
	if err := p.checkUndo(v); err != nil {
		return err
	}

	d, err := p.allow(v)
	if err != nil {
		return explainMissingItem(err)
	}

	v.Next = takedownsPath
	switch subject := describeSubject(d); {
	case !d.Recorded:
		return v.Unchanged("Nothing was undone, because no takedown is in effect for " + subject)
	case d.Now.Gone:
		return v.Done("Allowed new uploads of " + subject + ". Nothing was restored, because the content is gone")
	default:
		return v.Done("Undid the takedown of " + subject)
	}
}

// allow undoes the takedown of the form's link, or of the destination in a row of the history.
func (p *Pages) allow(v *forms.Visit) (abuse.Decision, error) {
	if destination := v.Field("destination"); destination != "" {
		return p.s.Abuse.AllowDestination(v.R.Context(), v.Caller, destination, typedReason(v))
	}
	return p.s.Abuse.Block(v.R.Context(), v.Caller, v.Field("link"), false, typedReason(v))
}

func describeSubject(d abuse.Decision) string {
	if d.Destination != "" {
		return "the short links to " + d.Destination
	}
	return "“" + d.Label + "”"
}
