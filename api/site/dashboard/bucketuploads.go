package dashboard

import (
	"fmt"
	"io"
	"net/http"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web/fields"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// uploadToBucket stores files in a bucket. The page's script sends each file in its own request, with the object key
// in the query. It sends large files in parts. Without the script, all files come in one form.
func (d *Dashboard) uploadToBucket(v *forms.Visit) error {
	if err := accounts.RequirePermission("dashboard.uploadToBucket", v.Caller, accounts.UseBuckets); err != nil {
		return err
	}
	if !v.R.URL.Query().Has("key") {
		return d.storeFormFiles(v)
	}
	v.Next = ""
	if v.Field(shownPrivateField) != "" {
		if err := d.checkStillPrivate(v); err != nil {
			return err
		}
	}
	return explainNameError(d.s.Upload(v.W, asS3Request(v.R), v.Caller, v.Params.ByName("name"), v.Field("key")))
}

// asS3Request removes the page's folder, which is empty at the top level. S3 takes an empty parameter for a subresource.
func asS3Request(r *http.Request) *http.Request {
	query := r.URL.Query()
	query.Del("folder")

	r = r.Clone(r.Context())
	r.URL.RawQuery = query.Encode()
	return r
}

// shownPrivateField is sent, before any file, by a page whose folder was private.
const shownPrivateField = "private"

func (d *Dashboard) publishesUploads(b meta.Bucket, folder string) bool {
	return d.s.Objects.IsOpen(b, objects.Object{Key: folder})
}

// checkStillPrivate refuses an upload to a folder that has become public.
func (d *Dashboard) checkStillPrivate(v *forms.Visit) error {
	b, err := d.enterBucket(v)
	if err != nil || !d.publishesUploads(b.Bucket, requestedFolder(v)) {
		return err
	}
	return &storage.Error{
		Op: "dashboard.checkStillPrivate", Kind: storage.KindConflict,
		Text: "Not uploaded, because this folder has become public since you opened the page. To publish the files, open the folder and upload them again",
	}
}

// storeFormFiles stores the files of a form in the folder that the page shows. If it can't store one of them, it
// goes on with the others.
func (d *Dashboard) storeFormFiles(v *forms.Visit) error {
	parts, err := fields.NewMultipartReader(v.R.Body, v.R.Header.Get("Content-Type"))
	if err != nil {
		return fields.ClientError(err)
	}
	var first error
	stored, refused, replace := 0, 0, false
	for {
		f, err := parts.Next()
		if err == io.EOF { //nolint:errorlint // never wrapped
			break
		}
		if err != nil {
			return fields.ClientError(err)
		}
		if f.Name == shownPrivateField {
			if err := d.checkStillPrivate(v); err != nil {
				return err
			}
		}
		replace = replace || f.Name == "replace"
		if f.Filename == "" { // another field, or nothing was chosen
			continue
		}
		err = d.s.StoreFile(v.R, v.Caller, v.Params.ByName("name"), requestedFolder(v)+f.Filename, f, replace)
		if err == nil {
			stored++
			continue
		}
		if refused++; first == nil {
			first = prefixError(f.Filename, explainNameError(err))
		}
	}
	switch {
	case stored+refused == 0:
		return storage.Invalid("dashboard.storeFormFiles", errcode.InvalidParameter, "file", "a file")
	case refused > 0 && stored+refused > 1:
		return prefixError(fmt.Sprintf("Only %d of %d files were uploaded", stored, stored+refused), first)
	case refused > 0:
		return first
	}
	return v.Done("Uploaded " + site.Pluralize(int64(stored), "file", "files") + " to " + v.Params.ByName("name") + "/" + requestedFolder(v))
}

// prefixError returns err with the prefix "name: " in its message for users.
func prefixError(name string, err error) error {
	_, message := forms.ExplainFormError(err)
	return &storage.Error{Op: "dashboard.prefixError", Kind: storage.KindOf(err), Text: name + ": " + message, Err: err}
}

// explainNameError adds a message for users to an error about a file's name. It returns other errors unchanged.
func explainNameError(err error) error {
	text := map[string]string{
		errcode.PreconditionFailed: "A file with this name already exists. To overwrite it, select “Overwrite existing files”",
		errcode.KeyTooLong:         "The name is too long: the limit is 1,024 bytes, including its folders",
		errcode.InvalidKey:         "Invalid file name: use UTF-8 without NUL characters",
	}[storage.CodeOf(err)]
	if text == "" {
		return err
	}
	return &storage.Error{Op: "dashboard.uploadToBucket", Kind: storage.KindOf(err), Text: text, Err: err}
}
