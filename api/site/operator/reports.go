package operator

import (
	"cmp"
	"fmt"
	"net/url"

	"ringbin/api/site/forms"
	"ringbin/api/web/naming"
	"ringbin/node/service/abuse"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

const (
	reportsPerPage = 25
	previewMax     = 16 << 10 // bytes
)

// report is an item with its open reports.
type report struct {
	meta.Waiting

	Link  string          // names the item in forms
	URL   string          // where the operator can view the item; "": nowhere
	Owner accounts.Person // zero if it is anonymous, or an upload, which several accounts can share

	// These are set only on the item's own page.
	Preview   string // the beginning of a text
	IsCut     bool
	NoPreview string      // why a reported item has none
	Takedown  takedownRow // the one in effect, if the item is blocked

	IsCharsetGuessed bool // of Preview
}

func (p *Pages) newReport(v *forms.Visit, w meta.Waiting) report {
	r := report{Waiting: w, Link: abuse.ItemPath(w.Item), URL: p.viewURL(v, w)}
	if w.Details.Account != "" {
		r.Owner = p.s.Accounts.PersonOf(w.Details.Account)
	}
	return r
}

// Title names the item.
func (r report) Title() string { return cmp.Or(r.Details.Name, r.Details.Destination, r.Link) }

// IsUpload reports whether the item is content that is served by its CID.
func (r report) IsUpload() bool { return r.Item.Kind == meta.ItemContent }

// IsNewerThanReport reports whether the item may have replaced the one that was reported.
func (r report) IsNewerThanReport() bool {
	return r.Item.Kind == meta.ItemObject && len(r.Reports) > 0 && r.Details.Created > r.Reports[0].Time
}

// DescribeTakedown explains what a takedown of the item would block and erase.
func (r report) DescribeTakedown() string {
	const erases = ", and erases it after the deletion grace period"
	title := "“" + r.Title() + "”"
	switch {
	case r.Details.Destination != "":
		return "A takedown blocks the short links of all accounts to " + r.Details.Destination
	case r.Details.HasOwnKey:
		return "A takedown blocks " + title + erases + ", together with any server-side copies that share its key. " +
			"It is encrypted, so other uploads of the same content are not blocked"
	case r.Details.HasParts:
		return "A takedown blocks " + title + erases + ". It was uploaded in parts, so this applies to every upload with the same first part, and to no other"
	}
	return "A takedown blocks every unencrypted paste, upload, bin and object with the same content as " + title + erases +
		". Burn-after-read pastes and uploads in several parts are not blocked"
}

// Terms tie a decision to the content that the operator has seen, because owners can replace it.
func (r report) Terms() forms.Terms {
	return forms.Terms{{Name: "content", Statement: "The item has other content or another destination", Basis: r.Details.CID.String() + r.Details.Destination}}
}

// ReportTerms tie a decision to the reports that the operator has read.
func (r report) ReportTerms() forms.Terms {
	term := forms.Term{Name: "reports", Statement: "The reports of “" + r.Title() + "” have changed, so read them again"}
	if len(r.Reports) == 0 {
		term.Statement = "The reports of “" + r.Title() + "” have been closed"
	}
	for _, each := range r.Reports {
		term.Basis += fmt.Sprintf("%d %q %q\n", each.Time, each.Reason, each.Contact)
	}
	return forms.Terms{term}
}

// viewURL returns the URL at which a browser shows a reported item. A private or hidden S3 object has none.
func (p *Pages) viewURL(v *forms.Visit, w meta.Waiting) string {
	if w.Item.Kind != meta.ItemObject {
		return v.Path(abuse.ItemPath(w.Item))
	}
	bucket, key, version := w.Item.Object()
	link := v.PublicObjectURL(p.s, bucket, key)
	switch {
	case link == "" || w.Details.Private || w.Hidden:
		return ""
	case version != "":
		return link + "?" + url.Values{"versionId": {version}}.Encode()
	}
	return link
}

func (p *Pages) listReports(v *forms.Visit) (forms.List[report], error) {
	at := v.Position("reports", reportsPerPage)
	waiting, err := p.s.Abuse.Reports(v.R.Context(), v.Caller, at.Size, at.Cursor)
	if err != nil {
		return forms.List[report]{}, err
	}

	rows := make([]report, len(waiting.Items))
	for i, w := range waiting.Items {
		rows[i] = p.newReport(v, w)
	}
	counts, err := p.s.Operations.RecordCounts(v.Caller)
	return forms.NewList(at, rows, waiting.Next, counts.Reports), err
}

// reviewItem describes the item at a link. Only a reported item gets a preview, so that the page is no way to read
// whatever users have protected.
func (p *Pages) reviewItem(v *forms.Visit, link string) (report, error) {
	w, err := p.s.Abuse.Describe(v.R.Context(), v.Caller, link)
	if err != nil {
		return report{}, err
	}
	r := p.newReport(v, w)
	if w.Details.Blocked {
		last, err := p.s.Abuse.LastTakedown(v.R.Context(), v.Caller, w.Details.CID, w.Details.Destination)
		r.Takedown = newTakedownRow(last)
		return r, err
	}
	if len(w.Reports) == 0 || w.Details.Destination != "" {
		return r, nil
	}

	head, err := p.readReported(v, r)
	r.IsCut = len(head) == previewMax
	r.Preview = string(naming.Preview(head, "", r.IsCut))
	r.IsCharsetGuessed = naming.IsGuessed(head, "", r.IsCut)
	if err != nil {
		_, r.NoPreview = forms.ExplainError(err)
	} else if r.Preview == "" {
		r.NoPreview = "The content is not text, or it is encrypted"
	}
	return r, nil
}

func (p *Pages) readReported(v *forms.Visit, r report) ([]byte, error) {
	if r.Item.Kind == meta.ItemObject {
		var name objects.Name
		name.Bucket, name.Key, name.Version = r.Item.Object()
		mode, head, err := p.s.Objects.ReviewEncrypted(v.R.Context(), v.Caller, name, previewMax)
		if isEncrypted := mode == meta.WithClusterKey || mode == meta.WithClientKey; isEncrypted || err != nil {
			return head, err
		}
	}
	return p.s.Abuse.ReadReported(v.R.Context(), v.Caller, r.Link, previewMax)
}

// checkReviewedItem returns the item of a form, unless its content differs from what the page was about.
func (p *Pages) checkReviewedItem(v *forms.Visit) (report, error) {
	w, err := p.s.Abuse.Describe(v.R.Context(), v.Caller, v.Field("link"))
	if err != nil {
		return report{}, explainMissingItem(err)
	}
	r := p.newReport(v, w)
	return r, v.Check(r.Terms())
}

func (p *Pages) dismissReports(v *forms.Visit) error {
	item, err := p.checkReviewedItem(v)
	if err == nil && len(item.Reports) > 0 {
		err = v.Check(item.ReportTerms())
	}
	if err == nil {
		_, err = p.s.Abuse.Dismiss(v.R.Context(), v.Caller, v.Field("link"), typedReason(v))
	}

	v.Next = takedownsPath
	if storage.KindOf(err) == storage.KindNotFound {
		return v.Unchanged("Nothing was dismissed, because " + v.Field("link") + " has no open reports")
	}
	if err != nil {
		return err
	}
	return v.Done("Dismissed the reports of “" + item.Title() + "”. It stays online")
}

// card is the data of the template "report", which both the list and an item's page use.
type card struct {
	report

	Visit *forms.Visit
}

// Card prepares the item for the template "report".
func (r report) Card(v *forms.Visit) card { return card{r, v} }

// Reason returns what the operator had typed into this item's form, if that was refused or led to this page.
func (c card) Reason() string {
	if c.Visit.Field("link") == c.Link || c.Visit.R.URL.Query().Has("link") {
		return c.Visit.Field("reason")
	}
	return ""
}
