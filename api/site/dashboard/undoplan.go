package dashboard

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"hash"
	"slices"
	"strings"
	"time"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Limits of an undo in the browser.
const (
	undoneMax      = 100_000 // names to restore that one plan has
	planItemsShown = 100     // on one page
)

// undoPlan is the page that shows what an undo would do, or what "Delete permanently" would remove.
type undoPlan struct {
	undo.Tally

	Where        string
	Since, Until int64
	Back         string       // path of the files
	Query        []site.Typed // the selection, for a form that asks for the plan again

	NameTaken    bool     // another bucket has the name of the deleted one
	IsPartial    bool     // the plan has stopped at undoneMax names, and there are more
	Restrictions []string // of a deleted bucket
	Failed       int64
	PublicNames  undo.Examples

	List   forms.List[planRow]
	Groups [groupCount]planGroup
	Erase  string // path of the page that deletes the items permanently; "": the visitor may not
	Untick string // path of this page without ticks; "": it has at most one

	items        int64
	hasDeletions bool
}

// planRow is an item with its checkbox.
type planRow struct {
	undo.Item

	Ticked bool
	States string // path of the list of the name's changes; "": it has only this one
}

// CanReturn reports whether the row has a checkbox in a plan.
func (r planRow) CanReturn() bool { return r.IsRestored() || r.IsNewer() }

// The groups of the items that can return, by what they would replace.
const (
	groupDeleted     = iota // nothing
	groupOverwritten        // what the change has written
	groupNewer              // later work
	groupCount
)

func groupOf(item undo.Item) (group int, canReturn bool) {
	switch {
	case item.IsNewer():
		return groupNewer, true
	case item.Replaces:
		return groupOverwritten, item.IsRestored()
	}
	return groupDeleted, item.IsRestored()
}

// planGroup has the items of one group on all pages, which one checkbox selects.
type planGroup struct {
	Name          string // of the checkbox
	Count, Public int64
	Ticked        bool

	wording string
	ids     hash.Hash
	work    []undo.Request
}

func newPlanGroups() [groupCount]planGroup {
	return [...]planGroup{
		groupDeleted:     {Name: "deleted", wording: "Restore %s", ids: sha256.New()},
		groupOverwritten: {Name: "overwritten", wording: "Revert the overwrites of %s", ids: sha256.New()},
		groupNewer:       {Name: "newer", wording: "Replace what was written after the change, in %s", ids: sha256.New()},
	}
}

// Label words what the group's checkbox does.
func (g planGroup) Label() string {
	label := fmt.Sprintf(g.wording, site.Pluralize(g.Count, "item", "items"))
	if g.Public > 0 {
		label += fmt.Sprintf(", of which %s will be public", site.FormatCount(g.Public))
	}
	return label
}

// Terms identify the group's items, with what they replace and who can read them.
func (g planGroup) Terms() forms.Terms {
	return forms.Terms{{Name: g.Name, Statement: "The plan is now: " + g.Label(), Basis: string(g.ids.Sum(nil))}}
}

// requestedUndo returns the request that the page stands for. Its period has an end, which the page's forms carry.
func requestedUndo(v *forms.Visit) (undo.Request, error) {
	q, err := requestedChange(v)
	if q.Until.IsZero() {
		q.Until = time.UnixMilli(max(v.Now, q.Since.UnixMilli()))
	}
	return undo.Request{Selection: q, As: strings.TrimSpace(v.Field("as"))}, err
}

func (d *Dashboard) showPlan(v *forms.Visit) error {
	r, err := requestedUndo(v)
	if err != nil {
		return err
	}
	plan, err := d.makePlan(v, r)
	plan.NameTaken = storage.CodeOf(err) == errcode.BucketNameTaken
	if err != nil && !plan.NameTaken {
		return err
	}

	mayErase, err := d.mayErase(v, r, plan)
	if err != nil {
		return err
	}
	if v.Field("view") == eraseView {
		return showErasure(v, plan, mayErase)
	}

	if mayErase {
		plan.Erase = v.URLWithParam("view", eraseView)
	}
	plan.tickDefaults(r.Name != "")
	plan.adjustTicks(v, "undo")
	return v.Show("undo", "Undo", plan)
}

// makePlan takes the steps of a dry run. Names that are back already do not count toward its limit, so the next plan
// continues a long undo.
func (d *Dashboard) makePlan(v *forms.Visit, r undo.Request) (*undoPlan, error) {
	plan := &undoPlan{
		Where: describePlace(r.Selection, cmp.Or(r.Name, r.Prefix)), Since: r.Since.UnixMilli(), Until: r.Until.UnixMilli(),
		Back: v.Path(pathOfPlace(r.Selection)), Groups: newPlanGroups(),
	}
	for name, values := range selectionQuery(r.Selection) {
		plan.Query = append(plan.Query, site.Typed{Name: name, Text: values[0]})
	}
	slices.SortFunc(plan.Query, func(a, b site.Typed) int { return cmp.Compare(a.Name, b.Name) })

	at := v.Position("", planItemsShown)
	var rows []planRow
	r.DryRun = true
	for next := &r; next != nil && !plan.IsPartial; {
		step, err := d.s.Undo.Step(v.R.Context(), v.Caller, *next)
		if err != nil {
			return plan, err
		}
		for i, item := range step.Items {
			if isOnPage := plan.items+int64(i) >= int64(at.Skip()) && len(rows) < at.Size; isOnPage {
				rows = append(rows, newPlanRow(v, *next, item))
			}
		}
		plan.add(*next, step)
		next = step.Next
		plan.IsPartial = next != nil && plan.Restored >= undoneMax
	}

	total := plan.items
	if plan.IsPartial {
		total = site.Uncounted
	}
	plan.List = forms.NumberedList(at, rows, int64(at.Skip()+len(rows)) < plan.items, total)
	return plan, nil
}

func newPlanRow(v *forms.Visit, r undo.Request, item undo.Item) planRow {
	row := planRow{Item: item}
	if item.Records > 1 && (r.Place == undo.Objects || r.Place == undo.Uploads) {
		row.States = pathOfChanges(v, undo.Selection{Place: r.Place, Bucket: r.Bucket, Name: item.Name})
	}
	return row
}

func (p *undoPlan) add(r undo.Request, step undo.Step) {
	p.Add(step.Tally)
	p.Restrictions = append(p.Restrictions, step.Restrictions...)
	p.items += int64(len(step.Items))

	for _, item := range step.Items {
		p.hasDeletions = p.hasDeletions || !item.Overwritten
		group, canReturn := groupOf(item)
		switch {
		case canReturn:
			p.addToGroup(group, item)
		case !item.IsUnchanged():
			p.Failed++
		}
		if item.IsRestored() && item.Public {
			p.PublicNames.Add(labelOfItem(item))
		}
	}

	for group := range p.Groups {
		work := r.RestrictedTo(step, func(item undo.Item) bool {
			its, canReturn := groupOf(item)
			return canReturn && its == group
		})
		work.ReplaceNewer = group == groupNewer
		if createsBucket := step.Buckets > 0 && group == groupDeleted; createsBucket || len(work.Only) > 0 {
			p.Groups[group].work = append(p.Groups[group].work, work)
		}
	}
}

func (p *undoPlan) addToGroup(group int, item undo.Item) {
	g := &p.Groups[group]
	g.Count++
	if item.Public {
		g.Public++
	}
	_, _ = g.ids.Write([]byte(item.ID)) // a hash never fails
}

// Newer returns how many names were written again after the change.
func (p *undoPlan) Newer() int64 { return p.Groups[groupNewer].Count }

// HasWork reports whether anything can be restored.
func (p *undoPlan) HasWork() bool { return p.Buckets+p.Restored+p.Newer() > 0 }

// IsMixed reports whether overwrites are listed together with deletions. A change joins all that a key did without a
// pause, so these may be ordinary saves.
func (p *undoPlan) IsMixed() bool { return p.hasDeletions && p.Groups[groupOverwritten].Count > 0 }

// tickDefaults selects what the user most likely means. That includes later work only in the plan of one chosen state.
func (p *undoPlan) tickDefaults(isOneName bool) {
	p.Groups[groupDeleted].Ticked = true
	p.Groups[groupOverwritten].Ticked = !p.hasDeletions
	p.Groups[groupNewer].Ticked = isOneName && !p.hasDeletions

	for i, row := range p.List.Items {
		group, canReturn := groupOf(row.Item)
		p.List.Items[i].Ticked = canReturn && p.Groups[group].Ticked
	}
}

// adjustTicks replaces the default ticks with those of a form that was refused. The rows of a long plan begin without
// ticks, because it has another form for all items.
func (p *undoPlan) adjustTicks(v *forms.Visit, do string) {
	wasRefused := v.Wrong != "" && v.Field("do") == do
	if wasRefused && choosesAllPages(v) {
		for i, g := range p.Groups {
			p.Groups[i].Ticked = v.Field(g.Name) != ""
		}
	}

	keepsDefaults := !wasRefused && !p.List.Pager.IsPart() && v.Field("ticks") != "none"
	ticked := 0
	for i := range p.List.Items {
		row := &p.List.Items[i]
		if !keepsDefaults {
			row.Ticked = slices.Contains(v.Fields("item"), row.ID)
		}
		if row.Ticked {
			ticked++
		}
	}
	if ticked > 1 {
		p.Untick = v.URLWithParam("ticks", "none")
	}
}

func choosesAllPages(v *forms.Visit) bool { return v.Field("pages") == "all" }

// tickedItems returns the ids of the ticked items. It is never nil, which would stand for all items.
func tickedItems(v *forms.Visit) []string { return append([]string{}, v.Fields("item")...) }
