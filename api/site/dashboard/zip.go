package dashboard

import (
	"archive/zip"
	"cmp"
	"compress/flate"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web"
	"ringbin/api/web/portable"
	"ringbin/node/fairshare"
	"ringbin/node/service/objects"
	"ringbin/storage"
)

// Limits of a ZIP file.
const (
	zipFilesMax  = 10_000
	zipBytesMax  = 10 << 30
	zipLevelsMax = 150_000 // folder levels in the paths of all files together
)

// What a ZIP file reserves in the node's memory budget, in bytes.
const (
	zipPlanMemory   = 64 << 20 // while its files are listed and named
	zipWriterMemory = 2 << 20  // while it is sent
	zipEntryMemory  = 512      // for each file while it is sent, in addition to key and name
)

// zipEntry is an object and its path in a ZIP file.
type zipEntry struct{ key, name string }

// zipSelected responds with a ZIP file of the selected files and folders, which it writes while it reads the objects.
func (d *Dashboard) zipSelected(v *forms.Visit) error {
	entries, err := d.planZip(v)
	if err != nil {
		return err
	}
	memory := int64(zipWriterMemory)
	for _, e := range entries {
		memory += int64(zipEntryMemory + len(e.key) + len(e.name))
	}
	release, err := d.s.Content.ReserveMemory(v.R.Context(), "dashboard.zipSelected", memory, zipPlanMemory)
	if err != nil {
		return err
	}
	defer release()
	v.Next = ""
	name := cmp.Or(strings.Trim(baseName(requestedFolder(v)), "/"), v.Params.ByName("name")) + ".zip"
	h := v.W.Header()
	h.Set("Content-Type", "application/zip")
	h.Set("Content-Disposition", web.AttachmentDisposition(name))
	h.Set("Cache-Control", site.CacheSecret)
	web.SetContentPolicy(h, web.OnSite)
	if err := d.writeZip(v, entries); err != nil { // cut the connection, so that the client can't mistake a partial ZIP file for a complete one
		web.RecordOf(v.R).Err = err
		panic(http.ErrAbortHandler)
	}
	return nil
}

// planZip lists the selected objects, checks the limits, and gives each object a portable path.
func (d *Dashboard) planZip(v *forms.Visit) ([]zipEntry, error) {
	const op = "dashboard.planZip"
	ctx := v.R.Context()
	defer fairshare.Mark(ctx)()
	fairshare.Expect(ctx, zipPlanMemory)
	if _, err := fairshare.Reserve(ctx, op, zipPlanMemory-objects.SelectedMemory(zipFilesMax)); err != nil {
		return nil, err
	}
	found, more, err := d.selectedFiles(v, selectedNames(v), zipFilesMax)
	if err != nil {
		return nil, err
	}
	folder, size, levels := requestedFolder(v), int64(0), 0
	for _, o := range found {
		size += o.Size
		levels += strings.Count(strings.TrimPrefix(o.Key, folder), "/")
	}
	if more || size > zipBytesMax || levels > zipLevelsMax {
		return nil, &storage.Error{Op: op, Kind: storage.KindTooLarge, Text: fmt.Sprintf(
			"A ZIP file is limited to %s files, %s, and %s folder levels in all paths together: select fewer files",
			site.FormatCount(zipFilesMax), site.FormatSize(zipBytesMax), site.FormatCount(zipLevelsMax))}
	}
	names, entries := portable.New(), make([]zipEntry, 0, len(found))
	for _, o := range found {
		wish := strings.TrimPrefix(o.Key, folder)
		if wish != "" && needsClientKey(o) {
			return nil, &storage.Error{Op: op, Kind: storage.KindInvalid, Text: fmt.Sprintf(
				"“%s” is encrypted with a client’s key (SSE-C), so only an S3 client with that key can download it: select other files", wish)}
		}
		if o.MetadataHidden && !strings.HasSuffix(o.Key, "/") {
			return nil, &storage.Error{Op: op, Kind: storage.KindForbidden, Text: fmt.Sprintf("“%s” was taken down, or the bucket policy denies reading it: select other files", wish)}
		}
		if inner, isFolder := strings.CutSuffix(wish, "/"); isFolder {
			entries = append(entries, zipEntry{o.Key, names.AllocateFolder(inner)})
		} else if wish != "" { // "" is the placeholder of the page's own folder
			entries = append(entries, zipEntry{o.Key, names.AllocateFile(downloadName(wish, o.Header.ContentEncoding))})
		}
	}
	return entries, nil
}

// writeZip sends a ZIP file. It does not compress, because most large files are compressed already. It still uses the
// method Deflate: an entry's size follows its bytes, and streaming readers can't find the end of a stored entry.
func (d *Dashboard) writeZip(v *forms.Visit, entries []zipEntry) error {
	deflate, err := flate.NewWriter(io.Discard, flate.NoCompression)
	if err != nil {
		return err
	}
	out := zip.NewWriter(v.W)
	out.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) {
		deflate.Reset(w)
		return deflate, nil
	})
	for _, e := range entries {
		if err := d.addToZip(v, out, e); err != nil {
			return err
		}
	}
	return out.Close()
}

// addToZip adds an object to the ZIP file. It skips an object that was deleted after it was listed.
func (d *Dashboard) addToZip(v *forms.Visit, out *zip.Writer, e zipEntry) error {
	o, content, err := d.s.Objects.Open(v.R.Context(), v.Caller, objects.Name{Bucket: v.Params.ByName("name"), Key: e.key})
	if storage.KindOf(err) == storage.KindNotFound {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }() // only read
	w, err := out.CreateHeader(&zip.FileHeader{Name: e.name, Method: zip.Deflate, Modified: time.UnixMilli(o.Modified).UTC()})
	if err != nil || strings.HasSuffix(e.name, "/") {
		return err
	}
	n, err := io.Copy(w, content)
	if err == nil && n != o.Size {
		err = io.ErrUnexpectedEOF
	}
	return err
}
