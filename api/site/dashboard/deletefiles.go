package dashboard

import (
	"cmp"
	"fmt"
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

	Files      tally
	IsCut      bool // it has more files than were counted
	HasEarlier bool // a move has left old versions under an earlier name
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
}

// MissingText says which of the selected items are gone, or returns "".
func (r deletionReview) MissingText() string {
	if len(r.Missing) == 0 {
		return ""
	}
	return describeMissing(r.Missing)
}

// HasEarlier reports whether any file has old versions under an earlier name.
func (r deletionReview) HasEarlier() bool {
	return slices.ContainsFunc(r.Items, func(p pickedItem) bool { return p.HasEarlier })
}

func (r deletionReview) keys() (all []string) {
	for _, p := range r.Items {
		all = append(all, p.Key)
	}
	return all
}

// subject words what would be deleted, such as "3 files (2 MiB)".
func (r deletionReview) subject() (subject, basis string) {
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
	return subject, fmt.Sprint(files.Count, files.Bytes)
}

// reviewSelection counts the files in the ticked files and folders.
func (d *Dashboard) reviewSelection(v *forms.Visit, b objects.Reached) (deletionReview, deletion.Promise, error) {
	names, folder := slices.Compact(slices.Sorted(slices.Values(selectedNames(v)))), requestedFolder(v)
	if err := checkSelection(names); err != nil {
		return deletionReview{}, deletion.Promise{}, err
	}

	r := deletionReview{Place: b.Name + "/" + folder, Back: v.Next}
	left := int64(deletedMax)
	for _, name := range objects.WithoutNestedNames(names) {
		item := pickedItem{Key: name, Name: cmp.Or(strings.TrimPrefix(name, folder), name)}
		exists, err := d.countPicked(v, &item, left)
		if err != nil {
			return deletionReview{}, deletion.Promise{}, err
		}
		if exists {
			r.Items = append(r.Items, item)
		} else {
			r.Missing = append(r.Missing, name)
		}
		left -= item.Files.Count
	}
	r.IsShared = b.IsOwn() && hasSharedFolder(b.Bucket, r.keys())

	subject, basis := r.subject()
	promise := d.promiseForFiles(v, b, folder, subject)
	promise.Basis = basis
	return r, promise, nil
}

// countPicked counts up to `limit` files of an item.
func (d *Dashboard) countPicked(v *forms.Visit, item *pickedItem, limit int64) (exists bool, err error) {
	list := objects.List{Bucket: v.Params.ByName("name"), Prefix: item.Key, Limit: deletedPerBatch, Brief: true}
	for more := true; more && !item.IsCut; {
		var found []objects.Object
		if found, more, err = d.nextFilesOf(v, &list); err != nil {
			return false, err
		}

		for _, o := range found {
			exists = true
			item.HasEarlier = item.HasEarlier || o.Earlier.Key != ""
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
	return d.deleteNames(v, b, promise, r.keys())
}

// promiseForFile returns the promise on a file's page, which holds only for the content that the page has shown.
func (d *Dashboard) promiseForFile(v *forms.Visit, b objects.Reached, o objects.Object) deletion.Promise {
	promise := d.promiseForFiles(v, b, o.Key, deletion.Quote(baseName(o.Key)))
	promise.Basis = o.ETag
	return promise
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

	v.Next = folderPath(bucketPath(o.Bucket), parentFolder(o.Key))
	return d.deleteNames(v, b, d.promiseForFile(v, b, o), []string{o.Key})
}

// deleteNames deletes files and folders as promised, and sets the outcome.
func (d *Dashboard) deleteNames(v *forms.Visit, b objects.Reached, promise deletion.Promise, names []string) error {
	accepted, err := d.acceptFileDeletion(v, b, promise, names)
	if err != nil {
		return err
	}
	if err := d.unshareFolders(v, names); err != nil {
		return err
	}

	var done deletedCount
	more := true
	for more && err == nil && done.files+done.folders < deletedMax {
		more, err = d.deleteBatch(v, names, &done)
	}
	preserveErr := d.preserveEmptiedSharedFolders(v, names) // a partial failure can empty a folder too
	if err != nil {
		return partialFailureError("deleted", int(done.files), err)
	}
	if done.files+done.folders == 0 {
		return v.Unchanged("Nothing was deleted. " + describeMissing(names))
	}

	if err := d.finishFileDeletion(v, accepted, names, done.describe(names, more)); err != nil {
		return err
	}
	return partialFailureError("deleted", int(done.files), preserveErr)
}

type deletedCount struct{ files, folders int64 }

func (c deletedCount) describe(names []string, more bool) string {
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
		switch {
		case r.Err != nil && err == nil:
			err = prefixError(r.Key, r.Err)
		case r.Err != nil:
		case isPlaceholder(found[i]):
			done.folders++
		default:
			done.files++
		}
	}
	return more, err
}
