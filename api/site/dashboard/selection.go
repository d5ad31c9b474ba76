package dashboard

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web/fields"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// deletedMax is how many files one request deletes. If more are selected, the page asks the user to delete again.
const deletedMax = 100_000

// createFolder creates a folder as other S3 clients do: it stores an empty object whose key ends
// with a slash. This placeholder makes the folder appear in listings even when it has no files.
func (d *Dashboard) createFolder(v *forms.Visit) error {
	name := strings.Trim(v.Field("name"), "/")
	if name == "" {
		return storage.Invalid("dashboard.createFolder", "invalid_parameter", "name", "a name without a slash at its end")
	}
	bucket, key := v.Params.ByName("name"), folderOf(v)+name+"/"
	err := d.s.StoreFile(v.R, v.Caller, bucket, key, &fields.Field{ContentType: "application/x-directory", Value: strings.NewReader("")}, true)
	v.Next = folderPath(bucketPath(bucket), key)
	return explainNameError(err)
}

// encodedName percent-encodes a file name for a form, because browsers change line breaks in form values.
func encodedName(name string) string { return url.PathEscape(name) }

func decodedName(encoded string) string {
	if name, err := url.PathUnescape(encoded); err == nil {
		return name
	}
	return encoded
}

// picked returns the names of the files and folders whose checkboxes are ticked.
func picked(v *forms.Visit) []string {
	names := slices.Clone(v.Fields("pick"))
	for i, encoded := range names {
		names[i] = decodedName(encoded)
	}
	return names
}

// selected returns the files that are ticked, and those in ticked folders.
func (d *Dashboard) selected(v *forms.Visit, limit int) (all []objects.Object, more bool, err error) {
	names := picked(v)
	if len(names) == 0 {
		return nil, false, &storage.Error{Op: "dashboard.selected", Kind: storage.KindInvalid, Text: "Tick the files first"}
	}
	return d.s.Objects.Selected(v.R.Context(), v.Caller, v.Params.ByName("name"), names, limit)
}

// deleteSelected deletes the ticked files and folders. In a bucket with versioning, it only adds delete markers.
func (d *Dashboard) deleteSelected(v *forms.Visit) error {
	for deleted := 0; deleted < deletedMax; {
		const atOnce = 1000
		found, more, err := d.selected(v, atOnce)
		if err != nil {
			return err
		}
		all := make([]meta.ObjectDeletion, len(found))
		for i, o := range found {
			all[i].Key = o.Key
		}
		results, err := d.s.Objects.DeleteMany(v.R.Context(), v.Caller, v.Params.ByName("name"), all, false)
		if err != nil {
			return err
		}
		for _, r := range results {
			if r.Err != nil {
				return about(r.Key, r.Err)
			}
		}
		if deleted += len(found); !more {
			return nil
		}
	}
	return &storage.Error{Op: "dashboard.deleteSelected", Kind: storage.KindTooLarge, Text: fmt.Sprintf("%s files were deleted, and there are more: delete again", site.Count(deletedMax))}
}

// moveSelected moves the ticked files and folders to the destination in the form field "to". A destination that
// is empty or ends with a slash is a folder. Any other destination is the new name of a single ticked item.
func (d *Dashboard) moveSelected(v *forms.Visit) error {
	invalid := func(text string) error {
		return &storage.Error{Op: "dashboard.moveSelected", Kind: storage.KindInvalid, Text: text}
	}
	to, names := strings.TrimPrefix(v.Field("to"), "/"), picked(v)
	intoFolder := to == "" || strings.HasSuffix(to, "/")
	if !intoFolder && len(names) > 1 {
		return invalid("To move several things, end the name of the folder with a slash")
	}
	found, more, err := d.selected(v, objects.MovedMax)
	if err != nil {
		return err
	}
	if more {
		return invalid(fmt.Sprintf("More than %s files can't be moved at once: tick fewer, or use an S3 client", site.Count(objects.MovedMax)))
	}
	// target returns the new name of a ticked file or folder.
	destination := func(name string) string {
		switch {
		case intoFolder:
			return to + lastName(name)
		case strings.HasSuffix(name, "/"):
			return to + "/"
		}
		return to
	}
	for _, name := range names {
		if strings.HasSuffix(name, "/") && strings.HasPrefix(destination(name), name) && destination(name) != name {
			return invalid("A folder can't be moved into itself")
		}
	}
	err = d.s.Objects.Move(v.R.Context(), v.Caller, found, func(key string) string {
		for _, name := range names {
			if key == name || strings.HasSuffix(name, "/") && strings.HasPrefix(key, name) {
				return destination(name) + strings.TrimPrefix(key, name)
			}
		}
		return key
	})
	return explainNameError(err)
}

// lastName returns the name of a file or folder without the folders that contain it. The name of a folder keeps
// its slash.
func lastName(key string) string {
	return key[strings.LastIndexByte(strings.TrimSuffix(key, "/"), '/')+1:]
}
