package operator

import (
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

	Link string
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
		page.Reports = append(page.Reports, report{w, abuse.ItemPath(w.Item)})
	}
	return v.Show("takedowns", "Reports", page)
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
