package dashboard

import (
	"cmp"
	"fmt"
	"maps"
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

// deletedMax is how many files one request deletes. If more are selected, the page asks the user to delete again.
const deletedMax = 100_000

// pickedMax is how many files and folders one form can name.
const pickedMax = 1000

// createFolder creates a folder as other S3 clients do: it stores an empty object whose key ends
// with a slash. This placeholder makes the folder appear in listings even when it has no files.
func (d *Dashboard) createFolder(v *forms.Visit) error {
	name := strings.Trim(v.Field("name"), "/")
	if name == "" {
		return storage.Invalid("dashboard.createFolder", "invalid_parameter", "name", "a folder name, such as photos")
	}
	bucket, key := v.Params.ByName("name"), requestedFolder(v)+name+"/"
	v.Next = folderPath(bucketPath(bucket), key)
	return explainNameError(d.storePlaceholder(v, bucket, key))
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
	if len(names) == 0 || len(names) > pickedMax {
		return nil, false, &storage.Error{Op: "dashboard.selectedFiles", Kind: storage.KindInvalid, Text: "Select between 1 and " + site.FormatCount(pickedMax) + " files or folders"}
	}
	if _, err := fairshare.Reserve(v.R.Context(), "dashboard.selectedFiles", objects.SelectedMemory(limit)); err != nil {
		return nil, false, err
	}
	return d.s.Objects.Selected(v.R.Context(), v.Caller, v.Params.ByName("name"), names, limit)
}

func (d *Dashboard) deleteSelected(v *forms.Visit) error { return d.deleteNames(v, selectedNames(v)) }

// deleteNames deletes files and folders. In a bucket with versioning, it only adds delete markers.
func (d *Dashboard) deleteNames(v *forms.Visit, names []string) error {
	if err := d.checkPermanentDeletion(v, names); err != nil {
		return err
	}
	if err := d.unshareFolders(v, names); err != nil {
		return err
	}
	for deleted := 0; deleted < deletedMax; {
		n, more, err := d.deleteBatch(v, names)
		deleted += n
		if err == nil && !more {
			err = d.forgetNamesIfAsked(v, names)
		}
		if err != nil || !more {
			preserveErr := d.preserveEmptiedSharedFolders(v, names) // a partial failure can empty a folder too
			return cmp.Or(partialFailureError("deleted", deleted, err), preserveErr)
		}
	}
	return &storage.Error{Op: "dashboard.deleteSelected", Kind: storage.KindTooLarge, Text: fmt.Sprintf("%s files were deleted, which is the limit for one request. Repeat it to delete the rest", site.FormatCount(deletedMax))}
}

// deleteBatch deletes the first of the selected files. It returns how many it deleted, also after an error.
func (d *Dashboard) deleteBatch(v *forms.Visit, names []string) (deleted int, more bool, err error) {
	const batchSize = 1000
	defer fairshare.Mark(v.R.Context())()
	found, more, err := d.selectedFiles(v, names, batchSize)
	if err != nil {
		return 0, false, err
	}
	all := make([]meta.ObjectDeletion, len(found))
	for i, o := range found {
		all[i].Key = o.Key
	}
	results, err := d.s.Objects.DeleteMany(v.R.Context(), v.Caller, v.Params.ByName("name"), all, objects.Condition{})
	for _, r := range results {
		if r.Err == nil {
			deleted++
		} else if err == nil {
			err = prefixError(r.Key, r.Err)
		}
	}
	return deleted, more, err
}

// partialFailureError returns the error of an operation that failed after it had handled `done` files. Its kind is
// always KindConflict, because pages report some other kinds as having changed nothing.
func partialFailureError(verb string, done int, err error) error {
	if err == nil || done == 0 {
		return err
	}
	_, cause := forms.ExplainError(err)
	text := fmt.Sprintf("Only some files were %s (%s). The others failed: %s", verb, site.FormatCount(int64(done)), cause)
	return &storage.Error{Op: "dashboard.partialFailureError", Kind: storage.KindConflict, Text: text, Err: err}
}

// moveSelected moves the ticked files and folders to the destination in the form field "to".
func (d *Dashboard) moveSelected(v *forms.Visit) error {
	targets, err := planMove(selectedNames(v), v.Field("to"))
	if err != nil {
		return err
	}
	return d.moveNames(v, selectedNames(v), targets)
}

// moveNames moves the selected files and folders to the targets from [planMove].
func (d *Dashboard) moveNames(v *forms.Visit, selected []string, targets map[string]string) error {
	names := slices.Sorted(maps.Keys(targets))
	m := objects.Move{Bucket: v.Params.ByName("name"), MayPublish: true}
	for _, name := range names {
		m.Renames = append(m.Renames, meta.Rename{From: name, To: targets[name]})
	}
	if _, err := d.s.Objects.CheckMove(v.R.Context(), v.Caller, m); err != nil { // a rejected move must not revoke a share
		return explainNameError(err)
	}
	if err := d.unshareFolders(v, names); err != nil {
		return err
	}
	moved, err := d.s.Objects.Move(v.R.Context(), v.Caller, m)
	preserveErr := d.preserveEmptiedSharedFolders(v, names) // a partial failure can empty a folder too
	return cmp.Or(partialFailureError("moved", int(moved.Files), err), preserveErr)
}

// planMove maps the names that a move changes to their new names. A destination `to` that is empty or ends with
// a slash is a folder. Any other destination is the new name of a single file or folder, which stays in its folder
// unless that name has a slash. Paths begin at the top of the bucket.
func planMove(names []string, to string) (map[string]string, error) {
	staysInFolder := !strings.Contains(to, "/")
	to = strings.TrimPrefix(to, "/")
	intoFolder := to == "" || strings.HasSuffix(to, "/")
	if !intoFolder && len(names) > 1 {
		return nil, invalidMoveError("To move several items, end the name of the destination folder with a slash")
	}
	if err := checkPrefixLength("to", to); err != nil {
		return nil, err
	}
	targets := map[string]string{}
	for _, name := range names {
		target, isFolder := to, strings.HasSuffix(name, "/")
		if intoFolder {
			target += baseName(name)
		} else if staysInFolder {
			target = parentFolder(name) + to
		}
		if isFolder && !intoFolder {
			target += "/"
		}
		if target == name {
			continue
		}
		if isFolder && strings.HasPrefix(target, name) {
			return nil, invalidMoveError("A folder cannot be moved into itself")
		}
		targets[name] = target
	}
	return targets, nil
}

func invalidMoveError(text string) error {
	return &storage.Error{Op: "dashboard.invalidMoveError", Kind: storage.KindInvalid, Text: text}
}

// baseName returns the name of a file or folder without the folders that contain it. The name of a folder keeps
// its slash.
func baseName(key string) string {
	return key[strings.LastIndexByte(strings.TrimSuffix(key, "/"), '/')+1:]
}

// parentFolder returns the folder that contains a file or folder, or "" at the top of the bucket.
func parentFolder(key string) string { return strings.TrimSuffix(key, baseName(key)) }
