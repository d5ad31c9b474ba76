package operator

import (
	"cmp"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/abuse"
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
	Missing   string // why the item in the URL cannot be shown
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
	if t.Target != "" {
		return "Short links to " + t.Target
	}
	return cmp.Or(t.Name, t.CID.String())
}

// showTakedowns shows the reports and the takedown history or, if the URL has a link, only that item.
func (p *Pages) showTakedowns(v *forms.Visit) error {
	var page takedownsPage
	if link := v.R.URL.Query().Get("link"); link != "" {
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

	at := v.Position("takedowns", takedownsPerPage)
	past, total, err := p.s.Abuse.RecentTakedowns(v.R.Context(), v.Caller, at.Size, at.Cursor)
	if err != nil {
		return err
	}
	rows := make([]takedownRow, len(past.Items))
	for i, t := range past.Items {
		rows[i] = newTakedownRow(t)
	}
	page.Takedowns = forms.NewList(at, rows, past.Next, total)
	return v.Show("takedowns", "Reports", page)
}

func explainMissingItem(err error) error {
	if storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	return &storage.Error{
		Op: "operator.takedowns", Kind: storage.KindNotFound, Err: err,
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
		return v.Done("Took down " + subject)
	}
}

func (p *Pages) undoTakedownByURL(v *forms.Visit) error {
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
	if d.Target != "" {
		return "the short links to " + d.Target
	}
	return "“" + d.Label + "”"
}
