package dashboard

import (
	"archive/zip"
	"cmp"
	"fmt"
	"io"
	"mime"
	"net/http"
	"path"
	"strings"
	"time"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage"
)

// Limits of a ZIP file.
const (
	zipFilesMax = 10_000
	zipBytesMax = 10 << 30
)

// zipSelected responds with a ZIP file of the ticked files and folders. It writes the file while it
// reads the objects, and does not compress them: most large files are compressed already.
func (d *Dashboard) zipSelected(v *forms.Visit) error {
	found, more, err := d.selected(v, zipFilesMax)
	if err != nil {
		return err
	}
	size := int64(0)
	for _, o := range found {
		size += o.Size
	}
	if more || size > zipBytesMax {
		return &storage.Error{
			Op: "dashboard.zipSelected", Kind: storage.KindTooLarge, Text: fmt.Sprintf("A ZIP file can have %s files and %s: tick fewer", site.Count(zipFilesMax), site.Size(zipBytesMax)),
		}
	}
	v.Next = ""
	folder := folderOf(v)
	name := cmp.Or(strings.Trim(lastName(folder), "/"), v.Params.ByName("name")) + ".zip"
	h := v.W.Header()
	h.Set("Content-Type", "application/zip")
	h.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	h.Set("Cache-Control", site.CacheSecret)
	out, names := zip.NewWriter(v.W), zipNames{map[string]string{}, map[string]bool{}}
	for _, o := range found {
		if err = d.addToZip(v, out, o, names.of(strings.TrimPrefix(o.Key, folder))); err != nil {
			break
		}
	}
	if err == nil {
		err = out.Close()
	}
	if err != nil { // cut the connection, so that the client can't mistake a partial ZIP file for a complete one
		web.RecordOf(v.R).Err = err
		panic(http.ErrAbortHandler)
	}
	return nil
}

// addToZip adds an object to the ZIP file. It skips an object that was deleted after it was listed.
func (d *Dashboard) addToZip(v *forms.Visit, out *zip.Writer, o objects.Object, name string) error {
	o, content, err := d.s.Objects.Open(v.R.Context(), v.Caller, objects.Name{Bucket: o.Bucket, Key: o.Key})
	if storage.KindOf(err) == storage.KindNotFound {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }() // only read
	w, err := out.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store, Modified: time.UnixMilli(o.Modified).UTC()})
	if err != nil || strings.HasSuffix(name, "/") {
		return err
	}
	n, err := io.Copy(w, content)
	if err == nil && n != o.Size {
		err = io.ErrUnexpectedEOF
	}
	return err
}

// zipNames chooses the names of the files and folders in a ZIP file. The names are valid and distinct on all
// operating systems. None of them escapes the folder into which the file is unpacked.
type zipNames struct {
	given map[string]string // the name chosen for each key of an object or folder
	taken map[string]bool   // names in use: in lower case, without a slash at the end
}

// of returns the name in the ZIP file for the key of an object or a folder.
func (z zipNames) of(key string) string {
	if key == "" {
		return ""
	}
	if name, found := z.given[key]; found {
		return name
	}
	last := lastName(key)
	folder, isFolder := z.of(strings.TrimSuffix(key, last)), strings.HasSuffix(last, "/")
	last = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f || strings.ContainsRune(`\:*?"<>|`, r) {
			return '_'
		}
		return r
	}, strings.TrimSuffix(last, "/"))
	if strings.Trim(last, ". ") == "" {
		last = "_"
	}
	name, extension := folder+last, path.Ext(last)
	for n := 2; z.taken[strings.ToLower(name)]; n++ {
		name = fmt.Sprintf("%s%s (%d)%s", folder, strings.TrimSuffix(last, extension), n, extension)
	}
	z.taken[strings.ToLower(name)] = true
	if isFolder {
		name += "/"
	}
	z.given[key] = name
	return name
}
