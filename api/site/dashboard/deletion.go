package dashboard

import (
	"ringbin/api/site"
	"ringbin/api/site/deletion"
	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
	"ringbin/node/service/undo"
)

// A page and its handler build the same promise. The handler then accepts the form, deletes, and finishes:
//
//	accepted, err := promise.Accept(v)
//	...delete...
//	return d.finishItemDeletion(v, accepted, target)

// ownItem identifies an upload, a paste, a note or a bin of the user.
type ownItem struct {
	place    undo.Place
	id, name string
}

func (d *Dashboard) promiseForItem(v *forms.Visit, t ownItem) (deletion.Promise, error) {
	outlook, err := d.s.Undo.ItemOutlook(v.R.Context(), v.Caller, t.place, t.id)
	return deletion.ForItem(t.name, outlook), err
}

func (d *Dashboard) itemDeleteForm(v *forms.Visit, t ownItem) (*site.DeleteForm, error) {
	promise, err := d.promiseForItem(v, t)
	return promise.Form(v, "delete"), err
}

func (d *Dashboard) acceptItemDeletion(v *forms.Visit, t ownItem) (deletion.Accepted, error) {
	promise, err := d.promiseForItem(v, t)
	if err != nil {
		return deletion.Accepted{}, err
	}
	return promise.Accept(v)
}

// finishItemDeletion keeps the promise for an item that was deleted, and sets the outcome.
func (d *Dashboard) finishItemDeletion(v *forms.Visit, accepted deletion.Accepted, t ownItem) error {
	if accepted.MustErase {
		if _, err := d.s.Undo.Forget(v.R.Context(), v.Caller, undo.Selection{Place: t.place, Name: t.id}); err != nil {
			return explainUnforgotten(err)
		}
	}
	return v.Done(accepted.Outcome(accepted.Subject(), 0, v.Now))
}

// promiseForFiles returns the promise for the file `scope`, or for a selection in that folder.
func (d *Dashboard) promiseForFiles(v *forms.Visit, b objects.Reached, scope, subject string) deletion.Promise {
	return deletion.Promise{Outlook: d.s.Undo.ObjectOutlook(v.Caller, b.Bucket, scope), Subject: subject, List: "Deleted files"}
}

// acceptFileDeletion is [deletion.Promise.Accept] for files and folders, each of which may have rights of its own.
func (d *Dashboard) acceptFileDeletion(v *forms.Visit, b objects.Reached, promise deletion.Promise, names []string) (deletion.Accepted, error) {
	for _, name := range names {
		promise.MayErase = promise.MayErase && d.s.Undo.ObjectOutlook(v.Caller, b.Bucket, name).MayErase
	}
	return promise.Accept(v)
}

// oldVersionsCountedMax is how many old versions a delete form counts.
const oldVersionsCountedMax = 100_000

// countHistory adds the old versions of files to what a permanent deletion would remove.
func (d *Dashboard) countHistory(b objects.Reached, files []objects.Object, h *deletion.History) error {
	names := make([]string, len(files))
	for i, o := range files {
		names[i] = o.Key
	}

	err := d.s.Undo.CountOldVersions(b.Bucket, names, oldVersionsCountedMax, &h.HistoryCount)
	h.IsCut = h.OldVersions == oldVersionsCountedMax
	return err
}
