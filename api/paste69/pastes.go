package paste69

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/api/web/naming"
	"ringbin/node/service/pastes"
	"ringbin/node/service/spool"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// contentMax is the size in bytes of the longest paste whose text is included in a response with metadata.
const contentMax = 1 << 20

// pasteID returns the paste id in the path. It ignores everything from the first dot on.
func (c *call) pasteID() string {
	id, _, _ := strings.Cut(c.params.ByName("id"), ".")
	return id
}

// addPasteFields adds the JSON fields of a paste to the response u, except its delete URL.
func addPasteFields(u *responseBuilder, p meta.Paste) {
	tail := pasteURLSuffix(p)
	u.add("id", p.ID)
	u.add("filename", p.Filename)
	u.add("size", p.CID.Size())
	u.add("mime_type", p.MediaType)
	u.add("created_at", formatTime(p.Created))
	u.add("expires_at", formatTimeOrNull(p.Expires))
	u.add("private", p.Private)
	u.addURL("url", "/"+tail)
	u.addURL("raw_url", "/raw/"+tail)
	u.addURL("download_url", "/download/"+tail)
}

// addOwnedPasteFields adds a paste's JSON fields and its delete URL to the response u. An anonymous paste gets no
// delete URL, because that URL would have to contain the paste's secret delete key.
func addOwnedPasteFields(u *responseBuilder, p meta.Paste) {
	addPasteFields(u, p)
	if p.Account != "" {
		u.addURL("delete_url", deletionURLPath(p.ID, ""))
	}
}

// createPaste handles an upload in any format. It checks whether the caller may upload before it
// reads the body.
func (c *call) createPaste() error {
	return c.createFromUpload(func(p meta.Paste, deleteKey string) error {
		if wantsPlainLink(c.r) {
			return c.respondWithPlainURL(p, deleteKey)
		}
		u := c.newResponse()
		addPasteFields(u, p)
		u.addURL("delete_url", deletionURLPath(p.ID, deleteKey))
		return c.sendSuccess(u, "")
	})
}

// createAtRoot handles POST /, which scripts written for the file host 0x0.st use. If the setting plain_links
// is on, it treats a multipart upload as that host does: it responds with only the link, and reads the field
// "expires" as hours. Requests whose Accept header names application/json are handled as ordinary uploads.
func (c *call) createAtRoot() error {
	mediaType, _ := web.MediaType(c.r.Header.Get("Content-Type"))
	c.plain = c.service().Settings().Paste69.PlainLinks && mediaType == "multipart/form-data" &&
		!acceptsType(web.ParseAccept(c.r.Header), "application/json")
	if !c.plain {
		return c.createPaste()
	}
	return c.createFromUpload(c.respondWithPlainURL)
}

// createPasteFromPut stores the body under the name in the path, if any, as curl -T sends it, and responds with the
// link as text.
func (c *call) createPasteFromPut() error {
	if name := c.params.ByName("id"); name != "" {
		c.r.Header.Set("X-Filename", name)
	}
	c.treatBodyAsRaw()
	return c.createFromUpload(c.respondWithPlainURL)
}

// createHastebinDocument handles POST /documents, the upload of the pastebin "hastebin". It stores the raw body as a
// paste and responds with the paste's id.
func (c *call) createHastebinDocument() error {
	c.r.Body = newBucketFormRejecter(c.r.Body, c.r.Header.Get("Content-Type"))
	c.treatBodyAsRaw()
	return c.createFromUpload(func(p meta.Paste, _ string) error { return c.respondWithJSONObject(object{{"key", p.ID}}) })
}

// treatBodyAsRaw replaces the request's media type, so that its body is stored unparsed even if it looks like a form.
func (c *call) treatBodyAsRaw() {
	contentType := "application/octet-stream"
	if charset := fields.Charset(c.r.Header.Get("Content-Type")); charset != "" {
		contentType += "; charset=" + charset
	}
	c.r.Header.Set("Content-Type", contentType)
}

// createFromUpload reads an upload and creates a paste. A browser that posts a form gets a page. For all other clients,
// the callback `respond` sends the response.
func (c *call) createFromUpload(respond func(p meta.Paste, deleteKey string) error) error {
	s, anonymous := c.service(), c.caller.Account == ""
	if anonymous {
		if err := rejectStrayKey(c.r); err != nil {
			return err
		}
	}
	if anonymous && !s.Settings().Paste69.AnonymousUploads {
		return &storage.Error{Op: "paste69.createPaste", Kind: storage.KindUnauthenticated, Code: errcode.AnonymousDisabled}
	}
	if !c.typed { // a login is no credential that a retry could present
		if err := c.acceptIdempotencyKey(""); err != nil {
			return err
		}
	}
	formPost := !c.plain && isBrowser(c.r) && isFormPost(c.r)
	limit := s.Pastes.UploadLimit(c.caller)
	in, err := openUpload(c.r, createOptions{Limit: limit, Keep: c.spoolBody, Typed: formPost || c.typed, OwnForm: c.typed, Hours: c.plain, Now: c.now, Anonymous: anonymous})
	if err != nil {
		return err
	}
	defer in.close()
	if url := in.FetchURL(); url != "" {
		if err := c.fetchFromURL(in, url, limit); err != nil {
			return err
		}
	}
	p, deleteKey, err := c.storePaste(in)
	if err != nil {
		return err
	}
	if formPost {
		return c.redirectToPaste(p, deleteKey)
	}
	if c.typed { // the page's script opens the paste next
		c.setDeleteKeyCookie(p, deleteKey)
	}
	return respond(p, deleteKey)
}

// respondWithPlainURL responds with nothing but the URL of a new paste, for people at a command line.
func (c *call) respondWithPlainURL(p meta.Paste, deleteKey string) error {
	c.setPrivateHeaders()
	h, base := c.w.Header(), c.baseURL()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("X-Url-Delete", base+deletionURLPath(p.ID, deleteKey))
	_, err := io.WriteString(c.w, base+"/"+pasteURLSuffix(p)+"\n")
	return err
}

// spoolBody wraps a request body in a reader that copies the bytes to disk, so that they can be read a second time.
func (c *call) spoolBody(body io.Reader) *spool.TwiceRead {
	return c.service().Pastes.Keep(c.r.Context(), body)
}

// storePaste stores the uploaded content, reads any form fields that follow it in the body, and creates the paste.
func (c *call) storePaste(in *upload) (p meta.Paste, deleteKey string, err error) {
	incoming, err := c.service().Pastes.Begin(c.r.Context(), c.caller, pastes.Announcement{ContentLength: in.declaredSize()})
	if err != nil {
		return p, "", err
	}
	defer incoming.Close()
	if err := incoming.Read(c.r.Context(), in); err != nil {
		return p, "", err
	}
	paste, err := in.readTrailingFields(incoming.Head())
	if err != nil {
		return p, "", err
	}
	paste.Reserved = c.d.IsReservedID

	request := []string{
		"create paste", incoming.CID().String(), paste.Filename, paste.Extension, paste.Charset, strconv.FormatBool(paste.Private), describeExpiry(paste.Expiry),
	}
	first, err := c.once(request, func() (err error) {
		p, deleteKey, err = incoming.Commit(c.r.Context(), paste)
		return err
	})
	if first == nil {
		return p, deleteKey, err
	}
	return meta.Paste{
		ID: first.ID, Account: c.caller.Account, CID: incoming.CID(), Filename: paste.Filename, Extension: paste.Extension, MediaType: paste.MediaType,
		Private: paste.Private, Created: first.Created, Expires: first.Expires,
	}, first.DeleteKey, nil
}

// fetchFromURL downloads the content of an upload by URL.
func (c *call) fetchFromURL(in *upload, url string, limit int64) error {
	if !c.service().Settings().Paste69.FetchUploads {
		return &storage.Error{Op: "paste69.fetchFromURL", Kind: storage.KindForbidden, Code: "fetch_disabled", Text: "URL uploads are disabled"}
	}
	if err := c.requireKey(); err != nil {
		return err
	}
	file, err := c.d.fetcher.Get(c.r.Context(), url, limit)
	if err != nil {
		return err
	}
	in.useFetchedContent(file)
	return nil
}

// readPaste responds with a paste in the form that the client asks for: page, bytes or metadata.
func (c *call) readPaste() error {
	wanted := negotiateFormat(c.r)
	p, err := c.findPaste()
	if err != nil {
		return err
	}
	if wanted == formView || wanted == formBytes && wantsPreview(c.r, p.MediaType) {
		return c.servePastePage(p)
	}
	c.w.Header().Add("Vary", "Accept")
	if wanted == formBytes {
		return c.sendPasteContent(p)
	}
	u := c.newResponse()
	addPasteFields(u, p)
	u.add("views", p.Views)
	if wanted == formContent {
		release, err := c.reserveJSONMemory(p)
		if err != nil {
			return err
		}
		defer release()
		text, _, err := c.readPasteText(p, contentMax, false)
		if err != nil {
			return err
		}
		u.add("mimeType", p.MediaType)
		u.add("content", string(text))
		c.countView(p)
	}
	return c.sendSuccess(u, "")
}

// findPaste returns the paste whose id is in the path, if the caller may read it.
func (c *call) findPaste() (meta.Paste, error) {
	p, err := c.service().Pastes.Paste(c.r.Context(), c.caller, c.pasteID())
	return p, c.withNotFoundMessage(err, noPaste)
}

// countView counts a view for GET, but not for HEAD.
func (c *call) countView(p meta.Paste) {
	if c.r.Method == http.MethodGet {
		c.service().Counts.View(p.ID)
	}
}

// readPasteText returns the content of a paste, or nil if it is longer than limit bytes or not UTF-8. If `part` is
// true, as for display on a page, readPasteText instead truncates long content and converts other text encodings to
// UTF-8, if it knows them. isGuessed is the result of [naming.IsGuessed].
func (c *call) readPasteText(p meta.Paste, limit int64, part bool) (text []byte, isGuessed bool, err error) {
	if !p.UTF8 && (!part || !isLegacyEncodedText(p)) || p.CID.Size() > limit && !part {
		return nil, false, nil
	}
	content, err := c.service().Pastes.Content(c.r.Context(), p)
	if err != nil {
		return nil, false, c.withNotFoundMessage(err, noPaste)
	}
	text, err = io.ReadAll(io.LimitReader(content, limit))
	if err := errors.Join(err, content.Close()); err != nil {
		return nil, false, storage.E("paste69.readPasteText", storage.KindUnavailable, err)
	}
	if p.UTF8 {
		return text, false, nil
	}
	return naming.ToUTF8(text, p.Charset), naming.IsGuessed(text, p.Charset, false), nil
}

// isLegacyEncodedText reports whether a paste is text in UTF-16, in a legacy encoding such as Latin-1, or in UTF-8 with
// invalid bytes. Pages convert it to UTF-8 for display; the stored bytes do not change.
func isLegacyEncodedText(p meta.Paste) bool {
	return !p.UTF8 && (p.Charset != "" || strings.HasPrefix(p.MediaType, "text/"))
}

func (c *call) serveRawPaste() error {
	p, err := c.findPaste()
	if err != nil {
		return err
	}
	if (p.UTF8 || p.Charset != "") && !opensInBrowser(p.MediaType) {
		p.MediaType = "text/plain"
	}
	return c.sendPasteContent(p)
}

// opensInBrowser reports whether browsers display text of a media type. They save other types,
// such as calendars and tables, as files.
func opensInBrowser(mediaType string) bool {
	switch mediaType {
	case "text/plain", "text/html", "text/css", "text/javascript", "text/xml", "text/markdown",
		"application/json", "application/javascript", "application/xml", "application/xhtml+xml", "image/svg+xml", "application/pdf":
		return true
	}
	return false
}

func (c *call) downloadPaste() error {
	p, err := c.findPaste()
	if err != nil {
		return err
	}
	c.w.Header().Set("Content-Disposition", web.AttachmentDisposition(p.Filename))
	return c.sendPasteContent(p)
}

// sendPasteContent responds with a paste's bytes.
func (c *call) sendPasteContent(p meta.Paste) error {
	content, err := c.service().Pastes.Content(c.r.Context(), p)
	if err != nil {
		return c.withNotFoundMessage(err, noPaste)
	}
	defer func() { _ = content.Close() }() // only read, and Read has already returned all errors that matter
	h := c.w.Header()
	h.Set("Content-Type", c.pasteContentType(p))
	web.SetContentPolicy(h, web.InPaste)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("ETag", `"`+p.CID.String()+`"`)
	h.Set("Cache-Control", "public, no-cache")
	if p.Private {
		h.Set("Cache-Control", "private, no-store")
	}
	if err := web.ServeContent(c.w, c.r, content, time.UnixMilli(p.Created)); err != nil {
		return err
	}
	if web.SentFirstByte(c.w, c.r) {
		c.service().Counts.View(p.ID)
	}
	return nil
}

// pasteContentType returns the Content-Type for a paste's bytes. An HTML page could run scripts with the
// origin of this host. So it is sent as plain text unless the operator allows HTML.
func (c *call) pasteContentType(p meta.Paste) string {
	mediaType := p.MediaType
	if (mediaType == "text/html" || mediaType == "application/xhtml+xml") && !c.service().Settings().Paste69.ServeHTML {
		mediaType = "text/plain"
	}
	if p.UTF8 {
		return mediaType + "; charset=utf-8"
	}
	if p.Charset != "" {
		return mediaType + "; charset=" + p.Charset
	}
	return mediaType
}

func (c *call) setPasteExpiry() error {
	e, err := c.readNewExpiry()
	if err == nil {
		err = c.checkPasteConditions(c.caller)
	}
	if err != nil {
		return err
	}
	s, id, deleteKey := c.service().Pastes, c.pasteID(), c.deleteKeyFromRequest()
	p, err := changeOnce(c, []string{"expire paste", id, describeExpiry(e)},
		func() (meta.Paste, error) { return s.SetPasteExpiry(c.r.Context(), c.caller, id, deleteKey, e) },
		func() (meta.Paste, error) { return s.FindManaged(c.r.Context(), c.caller, id, deleteKey) })
	if err := c.countDeleteKeyFailure(c.withNotFoundMessage(err, noPaste)); err != nil {
		return err
	}
	u := c.newResponse()
	addOwnedPasteFields(u, p)
	return c.sendSuccess(u, "")
}

// readNewExpiry reads the new expiry from a request. If the request has neither a delete key nor
// an API key, it returns an error before it reads the body.
func (c *call) readNewExpiry() (pastes.Expiry, error) {
	if c.deleteKeyFromRequest() == "" {
		if err := c.requireKey(); err != nil {
			return pastes.Expiry{}, err
		}
	}
	return readExpiry(c.r, c.now())
}

func (c *call) listPastes() error {
	order, err := parsePaging(c.r.URL.Query())
	if err != nil {
		return err
	}
	page, total, err := c.service().Pastes.List(c.r.Context(), c.caller, order)
	if err != nil {
		return err
	}
	u := c.newResponse()
	data, flat := renderDataAndFlatItems(u, page, func(u *responseBuilder, p meta.Paste) {
		addOwnedPasteFields(u, p)
		u.add("views", p.Views)
	})
	return c.respondWithList(u, data, flat, total, order)
}

func (c *call) respondWithList(u *responseBuilder, data, flat []object, total int, order pastes.ListOrder) error {
	u.addWithSeparateValues("items", data, flat)
	u.add("total", total)
	u.add("page", order.Page)
	u.add("limit", order.Limit)
	return c.sendSuccess(u, "")
}
