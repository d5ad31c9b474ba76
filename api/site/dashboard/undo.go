package dashboard

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/undo"
	"ringbin/storage"
)

const undoPath = site.DashboardPath + "/undo"

// changeList is a list of recent changes on a page.
type changeList struct {
	Rows       []changeRow
	Older      string // path of the next page; "": there is none
	Off        string // why changes are final; "": they are not
	KeptMillis int64
	Incomplete int64 // changes up to this time may be missing; 0: none are
}

// changeRow is a change in words.
type changeRow struct {
	Time  int64
	What  string // such as "412 deleted, 3 overwritten"
	Where string
	Who   string
	Plan  string // path of the page that undoes it
}

// listChanges lists the selected changes, from the time in the field "older" back.
func (d *Dashboard) listChanges(v *forms.Visit, q undo.Selection) (changeList, error) {
	var err error
	if q.Until, err = timeField(v, "older"); err != nil {
		return changeList{}, err
	}
	found, err := d.s.Undo.Changes(v.R.Context(), v.Caller, q)
	if err != nil {
		return changeList{}, err
	}

	list := changeList{KeptMillis: found.KeptSeconds * time.Second.Milliseconds()}
	if found.Off != "" {
		list.Off = undo.ExplainOff(found.Off, q.Bucket)
	}
	if found.More {
		list.Older = v.URLWithParam("older", found.OlderUntil.UnixMilli())
	}
	if !found.IncompleteUntil.IsZero() {
		list.Incomplete = found.IncompleteUntil.UnixMilli()
	}
	for _, c := range found.Changes {
		plan := v.Path(undoPath) + "?" + selectionQuery(narrowToFolder(c)).Encode()
		list.Rows = append(list.Rows, changeRow{Time: c.Time.UnixMilli(), What: c.Summary(), Where: describePlace(c.Selection, c.Subject()), Who: c.Who, Plan: plan})
	}
	return list, nil
}

// narrowToFolder selects the same records as the change, so that its plan names the place that its line does.
func narrowToFolder(c undo.Change) undo.Selection {
	q := c.Selection
	if q.Place == undo.Objects && q.Name == "" && strings.HasPrefix(c.Folder, q.Prefix) {
		q.Prefix = c.Folder
	}
	return q
}

var placeLabels = map[undo.Place]string{undo.Uploads: "Uploads", undo.Pastes: "Pastes", undo.Notes: "Secrets", undo.Bins: "JSON documents"}

// describePlace names a file or folder in the place of a selection.
func describePlace(q undo.Selection, name string) string {
	switch {
	case q.Place == undo.Buckets:
		return q.Name
	case q.Place == undo.Objects:
		return q.Bucket + "/" + name
	case name == "":
		return placeLabels[q.Place]
	}
	return placeLabels[q.Place] + ": " + name
}

func selectionQuery(q undo.Selection) url.Values {
	query := url.Values{
		"place": {string(q.Place)}, "bucket": {q.Bucket}, "prefix": {q.Prefix}, "name": {q.Name}, "by": {q.By},
		"since": {strconv.FormatInt(q.Since.UnixMilli(), 10)}, "until": {strconv.FormatInt(q.Until.UnixMilli(), 10)},
	}
	for name, values := range query {
		if values[0] == "" {
			delete(query, name)
		}
	}
	return query
}

// requestedChange is the inverse of selectionQuery.
func requestedChange(v *forms.Visit) (q undo.Selection, err error) {
	q = undo.Selection{Place: undo.Place(v.Field("place")), Bucket: v.Field("bucket"), Prefix: v.Field("prefix"), Name: v.Field("name"), By: v.Field("by")}
	if q.Since, err = timeField(v, "since"); err != nil {
		return q, err
	}
	q.Until, err = timeField(v, "until")
	return q, err
}

// timeField reads Unix milliseconds. An empty field gives the zero time.
func timeField(v *forms.Visit, name string) (time.Time, error) {
	millis, err := v.IntField(name, 0)
	if err != nil || millis == 0 {
		return time.Time{}, err
	}
	return time.UnixMilli(millis), nil
}

// undoPage is the plan of an undo, or its result.
type undoPage struct {
	undo.Tally

	Where    string
	Since    int64
	Back     string // path of the restored files
	IsBucket bool
	IsDone   bool
	Paused   bool // the page has stopped at undoneMax names, and there are more

	NameTaken bool // another bucket has the name of the deleted one
	Newer     int64
	Failed    int64
	Skipped   []undo.Skipped // the first skippedShown
	Unlisted  int64          // the other skipped names

	Restrictions  []string // of a deleted bucket
	ReplacedNames undo.Examples
}

// Limits of an undo in the browser.
const (
	undoneMax    = deletedMax // names that one request plans or restores
	skippedShown = 100
)

// showUndo shows the plan for a change, or else lists the changes of the whole account.
func (d *Dashboard) showUndo(v *forms.Visit) error {
	if v.Field("place") == "" {
		list, err := d.listChanges(v, undo.Selection{})
		if err != nil {
			return err
		}
		return v.Show("changes", "Recently deleted", list)
	}

	q, err := requestedChange(v)
	if err != nil {
		return err
	}
	page, err := d.runUndo(v, undo.Request{Selection: q, DryRun: true})
	page.NameTaken = storage.CodeOf(err) == undo.CodeNameTaken
	if err != nil && !page.NameTaken {
		return err
	}
	return v.Show("undo", "Undo", page)
}

func (d *Dashboard) undoChange(v *forms.Visit) error {
	q, err := requestedChange(v)
	if err != nil {
		return err
	}
	page, err := d.runUndo(v, undo.Request{Selection: q, ReplaceNewer: v.Field("replace_newer") != "", As: strings.TrimSpace(v.Field("as"))})
	if err != nil {
		return partialFailureError("restored", int(page.Restored), err)
	}
	page.IsDone = true
	return v.Show("undo", "Undo", page)
}

// runUndo takes the steps of a request. Names that are back already do not count toward the limit, so sending the form
// again continues a long undo.
func (d *Dashboard) runUndo(v *forms.Visit, r undo.Request) (undoPage, error) {
	page := undoPage{
		Where: describePlace(r.Selection, cmp.Or(r.Name, r.Prefix)), Since: r.Since.UnixMilli(), Back: v.Path(pathOfPlace(r.Selection)), IsBucket: r.Place == undo.Buckets,
	}
	for next := &r; next != nil; {
		page.Paused = page.Restored >= undoneMax
		if page.Paused {
			break
		}
		step, err := d.s.Undo.Step(v.R.Context(), v.Caller, *next)
		if err != nil {
			return page, err
		}
		page.add(step)
		page.Back = v.Path(pathOfPlace(next.Selection))
		if page.IsBucket && next.Bucket != "" {
			page.Where = next.Bucket // it may have a new name
		}
		next = step.Next
	}
	return page, nil
}

func (p *undoPage) add(step undo.Step) {
	p.Add(step.Tally)
	p.Restrictions = append(p.Restrictions, step.Restrictions...)
	p.ReplacedNames.Add(step.ReplacedNames...)
	for _, s := range step.Skipped {
		if s.IsNewer() {
			p.Newer++
		} else {
			p.Failed++
		}
		if len(p.Skipped) < skippedShown {
			p.Skipped = append(p.Skipped, s)
		} else {
			p.Unlisted++
		}
	}
}

// pathOfPlace returns the page that lists the items of a selection.
func pathOfPlace(q undo.Selection) string {
	switch q.Place { //nolint:exhaustive // the other places share a page
	case undo.Objects:
		return folderPath(bucketPath(q.Bucket), q.Prefix+parentFolder(q.Name))
	case undo.Buckets:
		return site.DashboardPath + "/buckets"
	case undo.Bins:
		return site.DashboardPath + "/bins"
	}
	return site.DashboardPath + "/files"
}

func (d *Dashboard) forgetChange(v *forms.Visit) error {
	q, err := requestedChange(v)
	if err != nil {
		return err
	}
	v.Next = pathOfPlace(q)
	_, err = d.s.Undo.Forget(v.R.Context(), v.Caller, q)
	return err
}

func wantsPermanentDeletion(v *forms.Visit) bool { return v.Field("permanently") != "" }

// checkPermanentDeletion refuses a permanent deletion of files that would not be permanent.
func (d *Dashboard) checkPermanentDeletion(v *forms.Visit, names []string) error {
	const op = "dashboard.checkPermanentDeletion"
	if !wantsPermanentDeletion(v) {
		return nil
	}
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}

	mayNotErase := func(name string) bool { return !controlsIn(v, b, name).MayErase }
	switch {
	case d.describeReached(b).HasVersions():
		return &storage.Error{Op: op, Kind: storage.KindConflict, Text: "This bucket has versions, so nothing was deleted. Delete the files, and then each version under “Deleted files”"}
	case slices.ContainsFunc(names, mayNotErase):
		return &storage.Error{Op: op, Kind: storage.KindForbidden, Text: "You may not delete files permanently in this bucket, so nothing was deleted"}
	}
	return nil
}

// forgetNamesIfAsked is like [Dashboard.forgetIfAsked] for files and folders of the page's bucket.
func (d *Dashboard) forgetNamesIfAsked(v *forms.Visit, names []string) error {
	for _, name := range names {
		q := undo.Selection{Place: undo.Objects, Bucket: v.Params.ByName("name"), Name: name}
		if strings.HasSuffix(name, "/") {
			q.Name, q.Prefix = "", name
		}
		if err := d.forgetIfAsked(v, q); err != nil {
			return err
		}
	}
	return nil
}

// forgetIfAsked makes a deletion final, with all earlier changes of its names, if the form asks for that.
func (d *Dashboard) forgetIfAsked(v *forms.Visit, q undo.Selection) error {
	if !wantsPermanentDeletion(v) {
		return nil
	}
	_, err := d.s.Undo.Forget(v.R.Context(), v.Caller, q)
	return explainUnforgotten(err)
}

func explainUnforgotten(err error) error {
	if err == nil {
		return nil
	}
	_, cause := forms.ExplainError(err)
	text := "It was deleted, but not yet permanently: " + cause + ". To finish, find it among the recent changes"
	return &storage.Error{Op: "dashboard.explainUnforgotten", Kind: storage.KindConflict, Text: text, Err: err}
}
