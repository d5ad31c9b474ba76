package operator

import (
	"net/url"

	"ringbin/api/site/forms"
	"ringbin/node/service/abuse"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

type takedownsPage struct {
	Reports   []report
	Takedowns []meta.Takedown
	Cursor    string // of the next page of takedowns; "": there is none
	More      bool   // there are further reports
}

type report struct {
	meta.Waiting

	Link string // names the item in forms
	URL  string // where the operator can view the item; "": nowhere
}

func (p *Pages) showTakedowns(v *forms.Visit) error {
	waiting, err := p.s.Abuse.Reports(v.R.Context(), v.Caller, state.PageMax, "")
	if err != nil {
		return err
	}
	done, err := p.s.Content.Takedowns(v.R.Context(), v.Caller, state.PageMax, v.Field("cursor"))
	if err != nil {
		return err
	}
	page := takedownsPage{Takedowns: done.Items, Cursor: done.Next, More: waiting.Next != ""}
	for _, w := range waiting.Items {
		page.Reports = append(page.Reports, report{w, abuse.ItemPath(w.Item), p.viewURL(v, w)})
	}
	return v.Show("takedowns", "Reports", page)
}

// viewURL returns the URL at which a browser shows a reported item. A private or hidden S3 object has none.
func (p *Pages) viewURL(v *forms.Visit, w meta.Waiting) string {
	if w.Item.Kind != meta.ItemObject {
		return v.Path(abuse.ItemPath(w.Item))
	}
	bucket, key, version := w.Item.Object()
	link := v.PublicObjectURL(p.s, bucket, key)
	switch {
	case link == "" || w.Shown.Private || w.Hidden:
		return ""
	case version != "":
		return link + "?" + url.Values{"versionId": {version}}.Encode()
	}
	return link
}

func (p *Pages) takeDownByURL(v *forms.Visit) error {
	_, err := p.s.Abuse.Block(v.R.Context(), v.Caller, v.Field("link"), true, v.Field("reason"))
	return err
}

func (p *Pages) undoTakedownByURL(v *forms.Visit) error {
	_, err := p.s.Abuse.Block(v.R.Context(), v.Caller, v.Field("link"), false, v.Field("reason"))
	return err
}

func (p *Pages) dismissReports(v *forms.Visit) error {
	_, err := p.s.Abuse.Dismiss(v.R.Context(), v.Caller, v.Field("link"))
	return err
}
