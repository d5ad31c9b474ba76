package dashboard

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/deletion"
	"ringbin/api/site/forms"
	"ringbin/node/fairshare"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// deletedMax is how many files one request counts or deletes. If more are selected, the user has to delete again.
const deletedMax = 100_000

// deletedPerBatch is how many files are listed, and then deleted, in one step.
const deletedPerBatch = 1000

// pickedItem is a selected file or folder that exists.
type pickedItem struct {
	Key  string
	Name string // without the page's folder

	Files tally
	IsCut bool // it has more files than were counted
}

// FormValue returns the key, encoded as the value of a checkbox.
func (p pickedItem) FormValue() string { return encodedName(p.Key) }

// IsFolder reports whether the item is a folder.
func (p pickedItem) IsFolder() bool { return strings.HasSuffix(p.Key, "/") }

// deletionReview is the page that asks before selected files are deleted.
type deletionReview struct {
	Place   string
	Items   []pickedItem
	Missing []string

	IsShared bool // the deletion ends the sharing of a folder
	Form     *site.DeleteForm
	Back     string

	history deletion.History
	newest  int64     // the latest modification of the counted files
	digest  hash.Hash // of their names and contents
}

// MissingText says which of the selected items are gone, or returns "".
func (r deletionReview) MissingText() string {
	if len(r.Missing) == 0 {
		return ""
	}
	return describeMissing(r.Missing)
}

func (r deletionReview) keys() (all []string) {
	for _, p := range r.Items {
		all = append(all, p.Key)
	}
	return all
}

// subject words what would be deleted, such as "3 files (2 MiB)".
func (r deletionReview) subject() (subject string) {
	var files tally
	isCut := false
	for _, p := range r.Items {
		files.Count += p.Files.Count
		files.Bytes += p.Files.Bytes
		isCut = isCut || p.IsCut
	}

	subject = describeCount(files.Count, int64(len(r.Items)))
	if files.Count > 0 {
		subject += " (" + site.FormatSize(files.Bytes) + ")"
	}
	if isCut {
		subject = "the first " + subject
	}
	return subject
}

// reviewSelection counts the files in the ticked files and folders.
func (d *Dashboard) reviewSelection(v *forms.Visit, b objects.Reached) (deletionReview, deletion.Promise, error) {
	names, folder := slices.Compact(slices.Sorted(slices.Values(selectedNames(v)))), requestedFolder(v)
	if err := checkSelection(names); err != nil {
		return deletionReview{}, deletion.Promise{}, err
	}

	r := deletionReview{Place: b.Name + "/" + folder, Back: v.Next, digest: sha256.New()}
	left := int64(deletedMax)
	for _, name := range objects.WithoutNestedNames(names) {
		item := pickedItem{Key: name, Name: cmp.Or(strings.TrimPrefix(name, folder), name)}
		exists, err := d.countPicked(v, b, &r, &item, left)
		if err != nil {
			return deletionReview{}, deletion.Promise{}, err
		}
		if exists {
			r.Items = append(r.Items, item)
			r.history.IsFolder = r.history.IsFolder || item.IsFolder()
		} else {
			r.Missing = append(r.Missing, name)
		}
		left -= item.Files.Count
	}
	r.IsShared = b.IsOwn() && hasSharedFolder(b.Bucket, r.keys())

	promise := d.promiseForFiles(v, b, folder, r.subject())
	promise.Basis, promise.History = hex.EncodeToString(r.digest.Sum(nil)), &r.history
	promise.Changed = "Files were added, replaced or removed. You would now delete " + promise.Subject
	return r, promise, nil
}

// countPicked counts up to `limit` files of an item, and adds them to the review.
func (d *Dashboard) countPicked(v *forms.Visit, b objects.Reached, r *deletionReview, item *pickedItem, limit int64) (exists bool, err error) {
	list := objects.List{Bucket: v.Params.ByName("name"), Prefix: item.Key, Limit: deletedPerBatch, Brief: true}
	for more := true; more && !item.IsCut; {
		var found []objects.Object
		if found, more, err = d.nextFilesOf(v, &list); err != nil {
			return false, err
		}

		if err := d.countHistory(b, found, &r.history); err != nil {
			return false, err
		}

		for _, o := range found {
			exists = true
			r.newest = max(r.newest, o.Modified)
			_, _ = fmt.Fprintf(r.digest, "%q%q", o.Key, o.ETag) // a hash never fails
			item.IsCut = item.Files.Count == limit
			if !isPlaceholder(o) && !item.IsCut {
				item.Files.add(o.Size)
			}
		}
	}
	return exists, nil
}

// nextFilesOf returns the file that l.Prefix names, or the next page of that folder.
func (d *Dashboard) nextFilesOf(v *forms.Visit, l *objects.List) (found []objects.Object, more bool, err error) {
	defer fairshare.Mark(v.R.Context())()
	if !strings.HasSuffix(l.Prefix, "/") {
		return d.selectedFiles(v, []string{l.Prefix}, 1)
	}
	page, err := d.s.Objects.List(v.R.Context(), v.Caller, *l)
	l.After = page.Last
	return page.Objects, page.More, err
}

// askToDeleteSelected shows what deleting the ticked files and folders would do.
func (d *Dashboard) askToDeleteSelected(v *forms.Visit) error {
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	r, promise, err := d.reviewSelection(v, b)
	if err != nil {
		return err
	}
	if len(r.Items) == 0 {
		return v.Unchanged("Nothing was deleted. " + describeMissing(r.Missing))
	}
	return r.show(v, promise)
}

func (r deletionReview) show(v *forms.Visit, promise deletion.Promise) error {
	r.Form = promise.Form(v, "drop")
	return v.Show("deletefiles", "Delete "+promise.Subject, r)
}

func (d *Dashboard) deleteSelected(v *forms.Visit) error {
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	r, promise, err := d.reviewSelection(v, b)
	if err != nil {
		return err
	}
	if len(r.Items) == 0 {
		return v.Unchanged("Nothing was deleted. " + describeMissing(r.Missing))
	}

	accepted, err := d.acceptFileDeletion(v, b, promise, r.keys())
	if storage.KindOf(err) == storage.KindConflict && !forms.WantsJSON(v.R) { // the list of files has no form to submit again
		v.Refuse(err)
		return r.show(v, promise)
	}
	if err != nil {
		return err
	}
	return d.deleteNames(v, accepted, r.keys(), r.newest)
}

// promiseForFile returns the promise on a file's page, which holds only for the content that the page has shown.
func (d *Dashboard) promiseForFile(v *forms.Visit, b objects.Reached, o objects.Object) (deletion.Promise, error) {
	promise := d.promiseForFiles(v, b, o.Key, deletion.Quote(baseName(o.Key)))
	promise.Basis, promise.Changed = o.ETag, promise.Subject+" was replaced with other content"
	promise.History = &deletion.History{}
	return promise, d.countHistory(b, []objects.Object{o}, promise.History)
}

func (d *Dashboard) deleteBucketFile(v *forms.Visit) error {
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	o, err := d.findPageFile(v)
	if storage.KindOf(err) == storage.KindNotFound {
		return leaveMissingFile(v, "Nothing was deleted")
	}
	if err != nil {
		return err
	}

	promise, err := d.promiseForFile(v, b, o)
	if err != nil {
		return err
	}
	accepted, err := d.acceptFileDeletion(v, b, promise, []string{o.Key})
	if err != nil {
		return err
	}

	v.Next = folderPath(bucketPath(o.Bucket), parentFolder(o.Key))
	return d.deleteNames(v, accepted, []string{o.Key}, o.Modified)
}

// deleteNames deletes files and folders as promised, and sets the outcome. `newest` is the latest modification of the files
// that the promise covers.
func (d *Dashboard) deleteNames(v *forms.Visit, accepted deletion.Accepted, names []string, newest int64) (err error) {
	if err := d.unshareFolders(v, names); err != nil {
		return err
	}

	var done deletedCount
	more := true
	if accepted.MustErase {
		eraser := fileEraser{d: d, v: v, done: &done, newest: newest}
		more, err = eraser.erase(names)
	} else {
		for more && err == nil && done.files+done.folders < deletedMax {
			more, err = d.deleteBatch(v, names, &done)
		}
	}
	preserveErr := d.preserveEmptiedSharedFolders(v, names) // a partial failure can empty a folder too

	switch {
	case err != nil && done.files == 0:
		return partialFailureError("deleted from the old versions", int(done.oldVersions), err)
	case err != nil:
		return partialFailureError("deleted", int(done.files), err)
	case done.unforgotten != nil:
		return explainUnforgotten(done.unforgotten)
	case done.files+done.folders == 0:
		return v.Unchanged("Nothing was deleted. " + describeMissing(names))
	case preserveErr != nil:
		return partialFailureError("deleted", int(done.files), preserveErr)
	}
	return v.Done(accepted.Outcome(done.describe(names, more), done.oldVersions, v.Now))
}

type deletedCount struct {
	files, folders, oldVersions int64

	unforgotten error // as in [undo.Erased]
}

// add counts a deletion, or returns its error.
func (c *deletedCount) add(r objects.Deleted, isFolder bool) error {
	switch {
	case r.Err != nil:
		return prefixError(r.Key, r.Err)
	case isFolder:
		c.folders++
	default:
		c.files++
	}
	return nil
}

func (c *deletedCount) describe(names []string, more bool) string {
	switch {
	case more:
		return describeCount(c.files, c.folders) + " (the limit for one request, so others remain)"
	case len(names) == 1 && !strings.HasSuffix(names[0], "/"):
		return deletion.Quote(baseName(names[0]))
	}
	return describeCount(c.files, c.folders)
}

// deleteBatch deletes the first of the selected files, and adds them to `done`, also after an error.
func (d *Dashboard) deleteBatch(v *forms.Visit, names []string, done *deletedCount) (more bool, err error) {
	defer fairshare.Mark(v.R.Context())()
	found, more, err := d.selectedFiles(v, names, deletedPerBatch)
	if err != nil {
		return false, err
	}
	all := make([]meta.ObjectDeletion, len(found))
	for i, o := range found {
		all[i].Key = o.Key
	}

	results, err := d.s.Objects.DeleteMany(v.R.Context(), v.Caller, v.Params.ByName("name"), all, objects.Condition{})
	for i, r := range results {
		failure := done.add(r, isPlaceholder(found[i]))
		err = cmp.Or(err, failure)
	}
	return more, err
}
