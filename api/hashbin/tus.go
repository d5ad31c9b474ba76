package hashbin

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Resumable uploads follow tus 1.0 (https://tus.io/protocols/resumable-upload), and add two GET requests.
const (
	uploadsPath   = "/api/uploads"
	tusVersion    = "1.0.0"
	tusExtensions = "creation,expiration,termination"
	chunkType     = "application/offset+octet-stream"
)

func (d *dialect) addResumableRoutes(rt *web.Router) {
	const one = uploadsPath + "/:id"
	chunkLimit := web.BodyLimit{Content: d.uploadLimit().Content}
	rt.Handle(http.MethodPost, uploadsPath, web.NoBody, d.withTus(d.beginResumable))
	rt.Handle(http.MethodGet, uploadsPath, web.NoBody, d.withTus(d.listResumables))
	rt.Handle(http.MethodGet, one, web.NoBody, d.withTus(d.getResumable))
	rt.Handle(http.MethodPatch, one, chunkLimit, d.withTus(d.appendChunk))
	rt.Handle(http.MethodDelete, one, web.NoBody, d.withTus(d.abortResumable))
	rt.Handle(http.MethodPost, one, chunkLimit, d.withTus(d.overrideMethod))
}

// respondToOptions adds the capabilities of the tus server to the response, if the request is for a resumable upload.
func (d *dialect) respondToOptions(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path, uploadsPath) {
		h := w.Header()
		h.Set("Tus-Resumable", tusVersion)
		h.Set("Tus-Version", tusVersion)
		h.Set("Tus-Extension", tusExtensions)
		h.Set("Tus-Max-Size", strconv.FormatInt(d.s.Settings().MaxUploadBytes, 10))
	}
	web.RespondToOptions(w, r)
}

// withTus requires a key, and the protocol's version on requests that add something.
func (d *dialect) withTus(h rest.CallerHandler) web.Handler {
	checked := d.requireUploader(func(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
		version := r.Header.Get("Tus-Resumable")
		isOptional := r.Method != http.MethodPost && r.Method != http.MethodPatch
		if version == tusVersion || version == "" && isOptional {
			return h(w, r, p, c)
		}
		w.Header().Set("Tus-Version", tusVersion)
		return &storage.Error{
			Op: "hashbin.withTus", Kind: storage.KindPrecondition, Code: errcode.PreconditionFailed, Text: "Send the header Tus-Resumable: " + tusVersion,
		}
	})
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		w.Header().Set("Tus-Resumable", tusVersion)
		return checked(w, r, p)
	}
}

// overrideMethod serves clients whose HTTP library has no PATCH, as tus requires.
func (d *dialect) overrideMethod(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	const name = "X-HTTP-Method-Override"
	switch r.Header.Get(name) {
	case http.MethodPatch:
		return d.appendChunk(w, r, p, c)
	case http.MethodDelete:
		return d.abortResumable(w, r, p, c)
	}
	return storage.Invalid("hashbin.overrideMethod", errcode.InvalidHeader, name, "PATCH or DELETE, for a POST to an upload")
}

func (d *dialect) beginResumable(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	if err := fields.RejectProtections(r); err != nil {
		return err
	}
	terms, err := parseTerms(r)
	if err != nil {
		return err
	}
	idem, err := rest.ParseIdempotency(r, "")
	if err != nil {
		return err
	}

	u, replayed, err := d.s.Content.Resumables().Begin(r.Context(), c, terms, idem)
	if err != nil {
		return err
	}
	rest.MarkReplayed(w, replayed)
	w.Header().Set("Location", uploadsPath+"/"+u.ID) // without a host, because it is valid on every node
	setProgress(w.Header(), u)
	return rest.RespondJSON(w, http.StatusCreated, renderResumable(u))
}

// parseTerms reads the parameters of an ordinary upload, and the two keys of Upload-Metadata that tus clients agree on.
func parseTerms(r *http.Request) (meta.ResumableTerms, error) {
	var f headerFaults
	terms := meta.ResumableTerms{Metadata: r.Header.Get("Upload-Metadata")}
	terms.Length = parseByteCount(r.Header, "Upload-Length", &f)
	terms.CID = parseContentHash(r.Header, false, &f)
	terms.Days = parseRetentionDays(r.Header, true, &f)
	terms.CostMax = parseCostMax(r.URL.Query()[costMaxName], &f)

	values, ok := parseMetadata(terms.Metadata)
	if !ok || len(r.Header.Values("Upload-Metadata")) > 1 {
		f.add(errcode.InvalidHeader, "Upload-Metadata", "at most 4096 bytes of distinct keys, each followed by a space and a value in base64, separated by commas")
	}
	terms.Filename = cmp.Or(parseFilename(r, &f), values["filename"])
	if fields.CheckContentType(values["filetype"]) != nil {
		f.add(errcode.InvalidHeader, "Upload-Metadata", "filetype must be a media type, optionally with a charset")
	}
	terms.ContentType = web.UploadType(values["filetype"])
	return terms, f.err()
}

// parseByteCount reads a required header with a length or an offset.
func parseByteCount(h http.Header, name string, f *headerFaults) int64 {
	if h.Get(name) == "" {
		f.add("missing_header", name, "required: a number of bytes")
		return 0
	}
	n, ok := web.ParseUint(h.Get(name), storage.ContentMax)
	if !ok || len(h.Values(name)) > 1 {
		f.add(errcode.InvalidHeader, name, "must be one number of bytes")
	}
	return n
}

// parseMetadata decodes the value of Upload-Metadata.
func parseMetadata(header string) (values map[string]string, ok bool) {
	isUnprintable := func(r rune) bool { return r < ' ' || r > '~' }
	if len(header) > meta.ResumableMetadataMax || strings.ContainsFunc(header, isUnprintable) {
		return nil, false
	}
	if header == "" {
		return nil, true
	}

	values = map[string]string{}
	for pair := range strings.SplitSeq(header, ",") {
		key, encoded, _ := strings.Cut(strings.TrimSpace(pair), " ")
		value, err := base64.StdEncoding.DecodeString(encoded)
		if _, repeated := values[key]; repeated || key == "" || err != nil {
			return nil, false
		}
		values[key] = string(value)
	}
	return values, true
}

func (d *dialect) appendChunk(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	if mediaType, _ := web.MediaType(r.Header.Get("Content-Type")); mediaType != chunkType {
		details := map[string]any{"field": "Content-Type", "Content-Type": "must be " + chunkType}
		return rest.RespondJSON(w, http.StatusUnsupportedMediaType, newErrorBody(errcode.InvalidHeader, "Invalid header: Content-Type", details))
	}
	var f headerFaults
	offset := parseByteCount(r.Header, "Upload-Offset", &f)
	rejectCompressed(r.Header, &f)
	if err := f.err(); err != nil {
		return err
	}

	ctx, cancel := d.outliveClient(r)
	defer cancel()
	u, err := d.s.Content.Resumables().Append(ctx, c, content.Chunk{Upload: p.ByName("id"), Offset: offset, Size: r.ContentLength, Body: r.Body})
	if err != nil {
		return err
	}
	setProgress(w.Header(), u)
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// outliveClient returns a request's context that ends only once the connection is gone and the node is closing.
func (d *dialect) outliveClient(r *http.Request) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(r.Context()))
	stop := context.AfterFunc(r.Context(), func() {
		select {
		case <-d.s.Closing().Done():
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, func() {
		stop()
		cancel()
	}
}

// getResumable also serves HEAD, with which tus clients ask for the offset.
func (d *dialect) getResumable(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	u, err := d.s.Content.Resumables().Get(r.Context(), c, p.ByName("id"))
	if err != nil {
		return err
	}
	h, terms := w.Header(), u.Resumable.Terms
	setProgress(h, u)
	h.Set("Upload-Length", strconv.FormatInt(terms.Length, 10))
	if terms.Metadata != "" {
		h.Set("Upload-Metadata", terms.Metadata)
	}
	return rest.RespondJSON(w, http.StatusOK, renderResumable(u))
}

func (d *dialect) listResumables(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	text, isFiltered, err := queryParameter(r, "cid")
	if err != nil {
		return err
	}
	var only *storage.CID
	if isFiltered {
		cid, err := storage.ParseCID(text)
		if err != nil {
			return storage.Invalid("hashbin.listResumables", errcode.InvalidParameter, "cid", "a 256t CID")
		}
		only = &cid
	}

	items, next, err := rest.ReadPage(r, func(limit int, cursor string) (state.Page[meta.Upload], error) {
		return d.s.Content.Resumables().List(r.Context(), c, only, limit, cursor)
	}, renderResumable)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Items []resumableJSON `json:"items"`
		Next  *string         `json:"next_cursor"`
	}{items, next})
}

func (d *dialect) abortResumable(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	if err := d.s.Content.Resumables().Abort(r.Context(), c, p.ByName("id")); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// setProgress reports an upload's offset, and either its expiry or its CID.
func setProgress(h http.Header, u meta.Upload) {
	h.Set("Upload-Offset", strconv.FormatInt(u.Resumable.Offset, 10))
	if u.Resumable.IsFinished() {
		h.Set("X-Content-Hash", u.Resumable.Result.CID.String())
		return
	}
	h.Set("Upload-Expires", time.UnixMilli(u.Expires).UTC().Format(http.TimeFormat))
}

type resumableJSON struct {
	ID          string       `json:"id"`
	Length      int64        `json:"length"`
	Offset      int64        `json:"offset"`
	ExpiresAt   string       `json:"expires_at"`
	CID         *storage.CID `json:"cid"`
	Days        int          `json:"retention_days"`
	Filename    *string      `json:"filename"`
	ContentType *string      `json:"content_type"`
	CostMax     *int64       `json:"max_cost_cents"`
	Receiving   bool         `json:"receiving,omitempty"`
	Result      *uploadJSON  `json:"result,omitempty"`
}

func renderResumable(u meta.Upload) resumableJSON {
	terms := u.Resumable.Terms
	shown := resumableJSON{
		ID: u.ID, Length: terms.Length, Offset: u.Resumable.Offset, ExpiresAt: rest.FormatTime(u.Expires), CID: terms.CID, Days: terms.Days,
		Filename: web.OrNull(terms.Filename), ContentType: web.OrNull(terms.ContentType), CostMax: terms.CostMax, Receiving: u.Resumable.Receiving,
	}
	if u.Resumable.IsFinished() {
		shown.Result = new(renderUpload(*u.Resumable.Result))
	}
	return shown
}
