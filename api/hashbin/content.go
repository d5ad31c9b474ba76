package hashbin

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/api/web/naming"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func (d *dialect) getContent(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
	cid, err := rest.PathCID(p)
	if err != nil {
		return err
	}
	return d.serveContent(w, r, cid, "")
}

// getContentAtRoot serves content at the path /<CID>, as the specification of content identifiers (named "256t")
// requires. A file extension after the CID only sets the Content-Type. A malformed CID or extension gives 404.
func (d *dialect) getContentAtRoot(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
	name, ext, dotted := strings.Cut(p.ByName("file"), ".")
	cid, err := storage.ParseCID(name)
	if err != nil || dotted && !isExtension(ext) && !naming.IsCompressedTar(ext) {
		return &storage.Error{Op: "hashbin.getContentAtRoot", Kind: storage.KindNotFound, Code: errcode.EndpointNotFound}
	}
	return d.serveContent(w, r, cid, ext)
}

// serveContent sends the content with the given CID. If the file extension ext is not empty, it determines
// the media type, overriding the stored one.
func (d *dialect) serveContent(w http.ResponseWriter, r *http.Request, cid storage.CID, ext string) error {
	c, err := d.s.Content.Content(r.Context(), cid)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // only read, and Read has already returned all errors that matter
	h := w.Header()
	name := cid.String()
	values := [...]string{`"` + name + `"`, c.ContentType, "public, max-age=" + strconv.FormatInt(int64(c.MaxAge/time.Second), 10) + ", immutable"}
	h["Etag"], h["Content-Type"], h["Cache-Control"], h["Vary"] = values[0:1:1], values[1:2:2], values[2:3:3], byWorker
	if ext != "" {
		h.Set("Content-Type", contentTypeForExtension(ext[strings.LastIndexByte(ext, '.')+1:], c.ContentType))
		name += "." + ext
	}
	if r.URL.RawQuery != "" {
		setDisposition(h, r.URL.Query(), name)
	}
	web.SetContentPolicy(h, web.OnSite)
	return web.ServeContent(w, r, c, time.Time{})
}

// setDisposition applies the parameters "download" and "filename". It ignores a filename that no upload can have, and
// uses `name` without one.
func setDisposition(h http.Header, query url.Values, name string) {
	filename, isDownload := query.Get("filename"), query.Get("download") == "true"
	isNamed := filename != "" && content.CheckFilename(filename) == nil

	switch {
	case isNamed && isDownload:
		h.Set("Content-Disposition", web.AttachmentDisposition(path.Base(filename)))
	case isNamed:
		h.Set("Content-Disposition", "inline"+strings.TrimPrefix(web.AttachmentDisposition(path.Base(filename)), "attachment"))
	case isDownload:
		h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	}
}

func (d *dialect) getMetadata(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
	cid, err := rest.PathCID(p)
	if err != nil {
		return err
	}
	c, err := d.s.Content.Metadata(r.Context(), cid)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, newItemJSON(cid, c.Uploaded, c.Expires, c.ContentType))
}

// itemJSON describes stored content, or the caller's upload of it. Status is "active", unless the owner has asked
// for expired uploads.
type itemJSON struct {
	CID         string `json:"cid"`
	Size        int64  `json:"size"`
	Uploaded    string `json:"uploaded"`
	Expires     string `json:"expires"`
	Status      string `json:"status"`
	ContentType string `json:"content_type"`
}

func newItemJSON(cid storage.CID, uploaded, expires int64, contentType string) itemJSON {
	return itemJSON{cid.String(), cid.Size(), rest.FormatTime(uploaded), rest.FormatTime(expires), "active", contentType}
}

func (d *dialect) checkExists(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
	there := false
	if cid, err := storage.ParseCID(p.ByName("cid")); err == nil {
		if there, err = d.s.Content.Exists(r.Context(), cid); err != nil {
			return err
		}
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Exists bool   `json:"exists"`
		CID    string `json:"cid"`
	}{there, p.ByName("cid")})
}

func (d *dialect) listContent(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	return respondWithItems(w, r, d.uploadPageReader(r, c))
}

// uploadPageReader returns the function that reads a page of the caller's uploads.
func (d *dialect) uploadPageReader(r *http.Request, c accounts.Caller) func(limit int, cursor string) (state.Page[meta.Reference], error) {
	return func(limit int, cursor string) (state.Page[meta.Reference], error) {
		return d.s.Content.References(r.Context(), c, limit, cursor)
	}
}

// listUploads lists the caller's uploads in the format of the original HashBin service. That service
// also reports the numbers of uploads and downloads, which ringbin does not count.
func (d *dialect) listUploads(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	if sort := r.URL.Query().Get("sort"); sort != "" && sort != "uploaded_at_desc" {
		return storage.Invalid("hashbin.listUploads", errcode.InvalidParameter, "sort", "uploaded_at_desc (the only supported order)")
	}
	type upload struct {
		CID        string `json:"cid"`
		Size       int64  `json:"size_bytes"`
		UploadedAt string `json:"uploaded_at"`
		CreatedAt  string `json:"created_at"` // the same time
		ExpiresAt  string `json:"expires_at"`
		Inline     bool   `json:"is_inline"` // the CID contains the content
	}
	uploads, next, err := rest.ReadPage(r, d.uploadPageReader(r, c), func(ref meta.Reference) upload {
		uploaded := rest.FormatTime(ref.Uploaded)
		return upload{ref.CID.String(), ref.CID.Size(), uploaded, uploaded, rest.FormatTime(ref.Expires), ref.CID.Inline()}
	})
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Uploads []upload `json:"uploads"`
		More    bool     `json:"has_more"`
		Next    *string  `json:"cursor"`
	}{uploads, next != nil, next})
}

func (d *dialect) extendRetention(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	cid, err := rest.PathCIDToChange(r, p)
	if err != nil {
		return err
	}
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	extension, err := requestedExtension(cid, in, r.URL.Query())
	if err != nil {
		return err
	}
	extension.Idem, err = rest.ParseIdempotency(r, in.CanonicalJSON())
	if err != nil {
		return err
	}
	got, again, err := d.retention().Extend(r.Context(), c, extension)
	if err != nil {
		if e, ok := errors.AsType[*storage.Error](err); ok && e.Field == "days" && !in.Has("days") {
			// Extend reports the error for the field "days", but the client sent
			// another one instead. Report it under the name that the client used.
			field := "additional_months"
			if in.Has(conditionalDays) {
				field = conditionalDays
			}
			return storage.Invalid(e.Op, e.Code, field, fmt.Sprint(e.Details["days"]))
		}
		return err
	}
	rest.MarkReplayed(w, again)
	expires := rest.FormatTime(got.Expires)
	return rest.RespondJSON(w, http.StatusOK, struct {
		CID         string `json:"cid"`
		Size        int64  `json:"size"`
		Cost        int64  `json:"cost_cents"`
		Expiration  string `json:"expiration"`
		ExpiresAt   string `json:"expires_at"`
		DaysAdded   int    `json:"days_added"`
		MonthsAdded int    `json:"months_added"`
		Balance     int64  `json:"new_balance_cents"`
	}{got.CID.String(), got.CID.Size(), got.CostCents, expires, expires, got.Days, got.Days / daysOfMonth, got.BalanceCents})
}

// requestedExtraDays returns the days to add to the retention. The body must have either days or
// additional_months, not both.
func requestedExtraDays(in *web.Object) (int, error) {
	const op = "hashbin.extendRetention"
	field := "days"
	if in.Has(conditionalDays) {
		field = conditionalDays
	}
	days, months := in.IntMember(field), in.IntMember("additional_months")
	if err := in.Err(); err != nil {
		return 0, err
	}
	switch {
	case field == conditionalDays && (in.Has("days") || months != nil):
		return 0, storage.Invalid(op, errcode.InvalidParameter, field, "not together with days or additional_months")
	case (days == nil) == (months == nil):
		return 0, storage.Invalid(op, errcode.InvalidParameter, "days", "exactly one of days and additional_months is required")
	case days != nil && (*days < 1 || *days%daysOfMonth != 0 || *days > retentionMax):
		return 0, storage.Invalid(op, errcode.InvalidParameter, field, "a positive multiple of 30, at most 36480")
	case days != nil:
		return int(*days), nil
	case *months < 1 || *months > monthsMax:
		return 0, storage.Invalid(op, errcode.InvalidParameter, "additional_months", "integer from 1 to 1216")
	}
	return int(*months) * daysOfMonth, nil
}

func (d *dialect) deleteContent(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	cid, err := rest.PathCIDToChange(r, p)
	if err != nil {
		return err
	}
	idem, err := rest.ParseIdempotency(r, "")
	if err != nil {
		return err
	}
	name, named, err := queryParameter(r, "filename")
	if err != nil {
		return err
	}
	var got meta.DeleteResult
	var again bool
	if named {
		got, again, err = d.s.Content.DeleteFile(r.Context(), c, cid, name, idem)
	} else {
		got, again, err = d.s.Content.Delete(r.Context(), c, cid, idem)
	}
	if err != nil {
		return err
	}
	rest.MarkReplayed(w, again)
	return rest.RespondJSON(w, http.StatusOK, struct {
		Success bool   `json:"success"`
		CID     string `json:"cid"`
		Exists  bool   `json:"exists"`
	}{true, got.CID.String(), got.Exists})
}
