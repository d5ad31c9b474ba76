package dashboard

import (
	"net/url"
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
	Rows  []changeRow
	Pager site.Pager

	Of         string // the file or place of a page that lists only its changes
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
	Size  int64  // of what a single file had before; 0: unknown
	Plan  string // path of the page that undoes it
}

// listChanges returns a page of the selected changes. A cursor is the time at which its page ends.
func (d *Dashboard) listChanges(v *forms.Visit, q undo.Selection) (changeList, error) {
	at := v.Position("changes", undo.ChangesMax)
	var err error
	if q.Until, err = timeField(v, "changes_cursor"); err != nil {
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
	if !found.IncompleteUntil.IsZero() {
		list.Incomplete = found.IncompleteUntil.UnixMilli()
	}
	for _, c := range found.Changes {
		list.Rows = append(list.Rows, changeRow{
			Time: c.Time.UnixMilli(), What: c.Summary(), Where: describePlace(c.Selection, c.Subject()), Who: c.Who, Size: c.Size,
			Plan: pathOfChanges(v, narrowToFolder(c)),
		})
	}

	var older string
	if found.More {
		older = formatMillis(found.OlderUntil)
	}
	// Changes are joined from their records, so counting them would read all records of the account.
	list.Pager = forms.NewList(at, list.Rows, older, site.Uncounted).Pager
	return list, nil
}

// pathOfChanges returns the path of a selection's plan or, if the selection has no period, of its list of changes.
func pathOfChanges(v *forms.Visit, q undo.Selection) string {
	return v.Path(undoPath) + "?" + selectionQuery(q).Encode()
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
		"since": {formatMillis(q.Since)}, "until": {formatMillis(q.Until)},
	}
	for name, values := range query {
		if values[0] == "" {
			delete(query, name)
		}
	}
	return query
}

func formatMillis(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return strconv.FormatInt(t.UnixMilli(), 10)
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

// showUndo shows the plan for a change, or else lists the changes of a file or of the whole account.
func (d *Dashboard) showUndo(v *forms.Visit) error {
	q, err := requestedChange(v)
	if err != nil {
		return err
	}
	if !q.Since.IsZero() {
		return d.showPlan(v)
	}

	list, err := d.listChanges(v, q)
	if err != nil {
		return err
	}
	if q.Place != undo.Everywhere {
		list.Of = describePlace(q, q.Prefix+q.Name)
	}
	return v.Show("changes", "Recently deleted", list)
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

func explainUnforgotten(err error) error {
	_, cause := forms.ExplainError(err)
	text := "It was deleted, but not yet permanently: " + cause + ". To finish, find it among the recent changes"
	return &storage.Error{Op: "dashboard.explainUnforgotten", Kind: storage.KindConflict, Text: text, Err: err}
}
