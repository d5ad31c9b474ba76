package dashboard

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web/fields"
	"ringbin/node/fairshare"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// pickedMax is how many files and folders one form can name.
const pickedMax = 1000

// createFolder creates a folder as other S3 clients do: it stores an empty object whose key ends
// with a slash. This placeholder makes the folder appear in listings even when it has no files.
func (d *Dashboard) createFolder(v *forms.Visit) error {
	p, err := d.parsePlace(v, v.Field("name"), requestedFolder(v))
	if err != nil {
		return err
	}
	if p.Folder == "" {
		return invalidFormError("Enter the name of the new folder, such as photos", nil)
	}

	bucket := v.Params.ByName("name")
	v.Next = folderPath(bucketPath(bucket), p.Folder)
	if p.Exists {
		return v.Unchanged("The folder " + p.Folder + " exists already")
	}
	if err := d.storePlaceholder(v, bucket, p.Folder); err != nil {
		return explainNameError(err)
	}
	return v.Done("Created the folder " + p.Folder)
}

func (d *Dashboard) storePlaceholder(v *forms.Visit, bucket, folder string) error {
	return d.s.StoreFile(v.R, v.Caller, bucket, folder, &fields.Field{ContentType: "application/x-directory", Value: strings.NewReader("")}, true)
}

// preserveEmptiedSharedFolders stores a placeholder for each shared folder that became empty when `removed` were
// deleted or moved. Otherwise the folder would vanish, and its share would apply to the next folder of that name.
func (d *Dashboard) preserveEmptiedSharedFolders(v *forms.Visit, removed []string) error {
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	for _, g := range b.Grants {
		contains := func(name string) bool { return strings.HasPrefix(name, g.Prefix) }
		if g.Pattern || !strings.HasSuffix(g.Prefix, "/") || !slices.ContainsFunc(removed, contains) {
			continue
		}
		left, err := d.s.Objects.List(v.R.Context(), v.Caller, objects.List{Bucket: b.Name, Prefix: g.Prefix, Limit: 1})
		if err == nil && len(left.Objects) == 0 && !left.More {
			err = d.storePlaceholder(v, b.Name, g.Prefix)
		}
		if err != nil && (b.IsOwn() || storage.KindOf(err) != storage.KindForbidden) { // a guest may be allowed only to delete
			return err
		}
	}
	return nil
}

// encodedName percent-encodes a file name for a form, because browsers change line breaks in form values.
func encodedName(name string) string { return url.PathEscape(name) }

func decodedName(encoded string) string {
	if name, err := url.PathUnescape(encoded); err == nil {
		return name
	}
	return encoded
}

// selectedNames returns the names of the files and folders whose checkboxes are ticked.
func selectedNames(v *forms.Visit) []string {
	names := slices.Clone(v.Fields("pick"))
	for i, encoded := range names {
		names[i] = decodedName(encoded)
	}
	return names
}

// selectedFiles returns the files among `names`, and those in the folders among them.
func (d *Dashboard) selectedFiles(v *forms.Visit, names []string, limit int) (all []objects.Object, more bool, err error) {
	if err := checkSelection(names); err != nil {
		return nil, false, err
	}
	if _, err := fairshare.Reserve(v.R.Context(), "dashboard.selectedFiles", objects.SelectedMemory(limit)); err != nil {
		return nil, false, err
	}
	return d.s.Objects.Selected(v.R.Context(), v.Caller, v.Params.ByName("name"), names, limit)
}

func checkSelection(names []string) error {
	if len(names) == 0 || len(names) > pickedMax {
		return invalidFormError("Select between 1 and "+site.FormatCount(pickedMax)+" files or folders", nil)
	}
	return nil
}

// hasSharedFolder reports whether the bucket policy shares anything in the folders among `names`.
func hasSharedFolder(b meta.Bucket, names []string) bool {
	return slices.ContainsFunc(b.Grants, func(g meta.Grant) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, "/") && strings.HasPrefix(g.Prefix, name) })
	})
}

// describeCount words a number of files. It mentions folders only if they have no files.
func describeCount(files, folders int64) string {
	if files == 0 {
		return site.Pluralize(folders, "empty folder", "empty folders")
	}
	return site.Pluralize(files, "file", "files")
}

// describeMissing says that selected files or folders are gone. names must not be empty.
func describeMissing(names []string) string {
	if len(names) == 1 {
		return names[0] + " no longer exists: it was moved or deleted already"
	}
	others := site.Pluralize(int64(len(names)-1), "other item", "other items")
	return names[0] + " and " + others + " no longer exist: they were moved or deleted already"
}

// partialFailureError returns the error of an operation that failed after it had handled `done` files. Its kind is
// always KindConflict, because pages report some other kinds as having changed nothing.
func partialFailureError(verb string, done int, err error) error {
	if err == nil || done == 0 {
		return err
	}
	_, cause := forms.ExplainError(err)
	text := fmt.Sprintf("Only some files were %s (%s). The others failed: %s. To continue, submit the form again", verb, site.FormatCount(int64(done)), cause)
	return &storage.Error{Op: "dashboard.partialFailureError", Kind: storage.KindConflict, Text: text, Err: err}
}

// baseName returns the name of a file or folder without the folders that contain it. The name of a folder keeps
// its slash.
func baseName(key string) string {
	return key[strings.LastIndexByte(strings.TrimSuffix(key, "/"), '/')+1:]
}

// parentFolder returns the folder that contains a file or folder, or "" at the top of the bucket.
func parentFolder(key string) string { return strings.TrimSuffix(key, baseName(key)) }
