package meta

import (
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// modelReports is the part of the model for reports of abuse and blocked targets.
type modelReports struct {
	destinations map[string]bool // blocked
	reports      map[Item]*Reported
}

func newModelReports() modelReports {
	return modelReports{destinations: map[string]bool{}, reports: map[Item]*Reported{}}
}

// shows returns the content of an item, and whether anonymous clients could see it if it
// were not hidden. No item of the script is private.
func (m *model) shows(i Item) (cid storage.CID, shown bool) {
	switch i.Kind {
	case ItemPaste:
		if p := m.livePaste(i.ID); p != nil {
			return p.CID, !m.blob(p.CID).blocked
		}
	case ItemLink:
		l := m.liveLink(i.ID)
		return cid, l != nil && !m.destinations[l.Destination]
	case ItemContent:
		for k, r := range m.refs {
			if k.cid.String() == i.ID && k.kind == refUpload && r.Expires > m.time {
				return k.cid, !m.blob(k.cid).blocked
			}
		}
	}
	return cid, false
}

func (m *model) carryOutReport(c Command) modelResult {
	if !m.limits {
		return modelResult{code: errcode.UpgradeUnfinished}
	}
	switch c := c.(type) {
	case AddReport:
		return m.addReport(c)
	case DismissReports:
		return m.dismissReports(c)
	case BlockDestination:
		m.destinations[c.Destination] = c.Block
		m.happens(map[bool]string{true: ActivityTakedown, false: ActivityAllowed}[c.Block], 0)
	}
	return modelResult{value: none{}}
}

func (m *model) addReport(c AddReport) modelResult {
	cid, shown := m.shows(c.Item)
	r := m.reports[c.Item]
	if r == nil {
		r = &Reported{Item: c.Item}
	}
	after := m.settings.HideAfterReports
	if !shown || after > 0 && r.Hidden {
		return modelResult{code: "not_found"}
	}
	m.reports[c.Item] = r
	if len(r.Reports) == 0 {
		m.happens(ActivityReported, 0)
	}
	r.Reports = slices.DeleteFunc(r.Reports, func(old Report) bool { return old.From == c.From })
	r.Reports = append(r.Reports, Report{From: c.From, Time: m.time, Reason: c.Reason})
	if after > 0 && len(r.Reports) >= int(after) && (r.Dismissed == 0 || r.Content != cid) {
		r.Hidden = true
	}
	return modelResult{value: ReportAdded{}}
}

func (m *model) dismissReports(c DismissReports) modelResult {
	var dismissed int64
	for _, i := range c.Items {
		r := m.reports[i]
		cid, shown := m.shows(i)
		if r == nil || c.Gone && shown {
			continue
		}
		if len(r.Reports) > 0 {
			dismissed++
			if shown {
				m.happens(ActivityDismissed, 0)
			}
		}
		if delete(m.reports, i); shown {
			m.reports[i] = &Reported{Item: i, Dismissed: m.time, Content: cid}
		}
	}
	return modelResult{value: dismissed}
}

func (s *script) destination() string { return fmt.Sprintf("https://%d.example/", s.pick(3)) }

// item returns an item to report, most often the last one again. It looks for one
// that shows something.
func (s *script) item() Item {
	for range 10 {
		if _, shown, err := s.w.f.DescribeItem(s.reported, s.w.now); err == nil && shown && s.pick(8) > 0 {
			break
		}
		s.reported = []Item{
			{Kind: ItemPaste, ID: s.newer("paste", &s.pastes, false)},
			{Kind: ItemLink, ID: s.newer("link", &s.links, false)},
			{Kind: ItemContent, ID: s.cid().String()},
		}[s.pick(3)]
	}
	return s.reported
}

// reportCommand returns a command on reports or blocked targets.
func (s *script) reportCommand() Command {
	switch s.pick(8) {
	case 0:
		return BlockDestination{Destination: s.destination(), Block: s.pick(2) == 0, Reason: "phishing"}
	case 1:
		return DismissReports{Items: []Item{s.item(), s.item()}, Gone: s.pick(3) == 0}
	}
	return AddReport{Item: s.item(), From: [16]byte{byte(s.pick(4))}, Reason: "spam"}
}

// compareReports compares the reports with the model.
func (m *model) compareReports(rt *rapid.T, w *world) {
	var waiting, hidden int64
	for i, want := range m.reports {
		got, waits, err := w.f.ReportsOf(i)
		if err != nil || waits != (len(want.Reports) > 0) {
			rt.Errorf("reports of %v wait: %t, %v", i, waits, err)
		}
		if waits {
			waiting++
			equal(rt, "reports", got, *want)
		}
		if want.Hidden {
			hidden++
		}
		if is, err := w.f.IsHidden(i); err != nil || is != (want.Hidden && m.settings.HideAfterReports > 0) {
			rt.Errorf("%v is hidden: %t, %v", i, is, err)
		}
	}
	counts := w.f.RecordCounts()
	equal(rt, "counts of reports", []int64{counts.Reports, counts.Hidden}, []int64{waiting, hidden})
	equal(rt, "rows of reports", w.rows(tableReports), len(m.reports))
}
