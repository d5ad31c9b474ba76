package dashboard

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"time"
	"unicode/utf8"

	"ringbin/api/paste69"
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web"
	"ringbin/api/web/expiry"
	"ringbin/api/web/fields"
	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/node/service/notes"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// composePath is where the form for new pastes is sent. A GET of this path is served by package paste69.
const composePath = "/submit"

// IsNewPasteForm reports whether a request is the form for new pastes.
func IsNewPasteForm(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Path == composePath
}

// ServeNewPasteForm makes a paste from the form on the front page, with or without a login. A paste with a
// password, or one that burns after reading, is stored as a note, the only kind of record that supports these.
func (d *Dashboard) ServeNewPasteForm(w http.ResponseWriter, r *http.Request) {
	rec := web.RecordOf(r)
	rec.Dialect, rec.Route, rec.Path, rec.Render = "dashboard", composePath, composePath, d.WriteError
	if err := paste69.PasteLimit(d.s.Service).Enforce(r, func() error { return d.createPasteFromForm(w, r) }); err != nil {
		rec.Err = err
		if sent, ok := w.(*web.Response); ok && sent.Status() != 0 {
			panic(http.ErrAbortHandler) // part of the response was sent already
		}
		d.WriteError(w, r, d.rewordForForm(r, err))
	}
}

// rewordForForm replaces the API's messages for mistakes that the page's script would have prevented.
func (d *Dashboard) rewordForForm(r *http.Request, err error) error {
	if storage.CodeOf(err) == errcode.TooManySources {
		return secondTextError()
	}
	if storage.KindOf(err) != storage.KindTooLarge || forms.WantsJSON(r) {
		return err
	}

	user, loginErr := d.logins.CurrentUser(r.Context(), r)
	mayUpload := loginErr == nil && user.Account != "" && user.May(accounts.Spend)
	limit := d.s.Settings().MaxUploadBytes
	if !mayUpload || limit <= d.s.Pastes.UploadLimit(user) {
		return err
	}

	_, message := forms.ExplainError(err)
	return &storage.Error{
		Op: "dashboard.rewordForForm", Kind: storage.KindTooLarge,
		Text: message + ". To share a file of up to " + site.FormatSize(limit) + " with anyone who has its link, upload it at " + d.siteAddress(r).Base + "/dashboard/upload",
	}
}

func (d *Dashboard) createPasteFromForm(w http.ResponseWriter, r *http.Request) error {
	if err := d.siteAddress(r).CheckForm(r); err != nil {
		return err
	}
	user, err := d.logins.CurrentUser(r.Context(), r)
	if err != nil {
		return err
	}

	err = d.checkPasteTerms(r, user)
	haveChanged := storage.KindOf(err) == storage.KindConflict || storage.KindOf(err) == storage.KindUnauthenticated
	if haveChanged && !forms.WantsJSON(r) { // the page's script keeps the form itself
		return d.showRefusedPaste(w, r, user, err)
	}
	if err != nil {
		return err
	}

	// The page's script marks a plain paste with note=0. Otherwise the body is read twice, first to find a password
	// or burn after reading, because these options may come after the text.
	if user.Account == "" || r.URL.Query().Get("note") == "0" {
		return d.s.CreatePaste(w, r, user)
	}
	if err := fields.RejectProtections(r); err != nil {
		return err
	}
	limit := d.s.Pastes.UploadLimit(user)
	body := web.LimitReader(r.Body, limit+1<<20, tooLargeError(limit))
	kept := d.s.Pastes.Keep(r.Context(), body)
	defer kept.Close()
	_, isNote, err := d.readNoteForm(kept, r.Header.Get("Content-Type"), false)
	if err := errors.Join(kept.Err(), err); err != nil {
		return err
	}
	again, err := kept.Again()
	if err != nil {
		return err
	}
	if !isNote {
		r.Body = io.NopCloser(again)
		return d.s.CreatePaste(w, r, user)
	}
	size := d.s.Settings().PasteWizard.ContentMaxBytes
	if r.ContentLength >= 0 {
		size = min(size, r.ContentLength)
	}
	fairshare.Expect(r.Context(), 3*size) // the text before and after its line ends are converted, and an encrypted copy
	release, err := d.s.Notes.ReserveMemory(r.Context(), 2*size)
	if err != nil {
		return err
	}
	defer release()
	n, _, err := d.readNoteForm(again, r.Header.Get("Content-Type"), true)
	if err != nil {
		return err
	}
	return d.createNote(w, r, user, n)
}

func (d *Dashboard) createNote(w http.ResponseWriter, r *http.Request, user accounts.Caller, n notes.NewNote) error {
	if err := d.s.Limits.Admit(r.Context(), limits.RateWrites, user, web.ClientAddr(r, d.s.Config().TrustedProxies)); err != nil {
		return err
	}
	made, err := d.s.Notes.CreateNote(r.Context(), user, n)
	if err != nil {
		return err
	}
	link := d.siteAddress(r).Base + "/p/" + made.Hash
	if !forms.WantsJSON(r) {
		return site.Redirect(w, http.StatusSeeOther, link)
	}
	w.Header().Set("Cache-Control", "no-store")
	return web.WriteJSON(w, http.StatusOK, map[string]any{"success": true, "url": link})
}

// readNoteForm parses the form for new pastes. isNote reports whether it asks for a password or burn after
// reading, which only notes support. If the argument `content` is false, readNoteForm skips the text.
func (d *Dashboard) readNoteForm(body io.Reader, contentType string, content bool) (n notes.NewNote, isNote bool, err error) {
	parts, err := fields.NewMultipartReader(body, contentType)
	if err != nil {
		return n, false, fields.ClientError(err)
	}
	for {
		f, err := parts.Next()
		if err == io.EOF { //nolint:errorlint // never wrapped
			return n, n.Burn || n.Password != "", nil
		}
		if err != nil {
			return n, false, fields.ClientError(err)
		}
		switch isText := f.Name == "content" || f.Name == "file"; {
		case !isText && !f.HoldsFile():
			err = d.readNoteOption(f, &n)
		case content && isText:
			err = d.readNoteText(f, &n)
		case content:
			err = secondTextError()
		}
		if err != nil {
			return n, false, err
		}
	}
}

func (d *Dashboard) readNoteOption(f *fields.Field, n *notes.NewNote) error {
	text, err := f.Text()
	if err != nil || text == "" {
		return err
	}
	switch f.Name {
	case "filename":
		n.Title = text
	case "extension":
		n.Language = site.LanguageOf(text)
	case "private":
		n.Privacy = meta.PrivacyUnlisted
		if fields.RequestsProtection(f.Name, text) {
			n.Privacy = meta.PrivacyPrivate
		}
	case "password":
		n.Password = text
	case "burn":
		n.Burn = n.Burn || fields.RequestsProtection(f.Name, text)
	case "expires_in":
		e, err := expiry.ParseRetention(text, time.UnixMilli(d.s.Now()).UTC())
		n.Expiry = toNoteExpiry(e)
		return err
	default:
		if fields.RequestsProtection(f.Name, text) {
			return fields.UnsupportedProtectionError(f.Name)
		}
	}
	return nil
}

// readNoteText reads the text of a note. In typed text it turns CRLF into LF, because browsers send all line ends as
// CRLF.
func (d *Dashboard) readNoteText(f *fields.Field, n *notes.NewNote) error {
	limit := d.s.Settings().PasteWizard.ContentMaxBytes
	text, err := io.ReadAll(io.LimitReader(f.Value, limit+1))
	if charset := fields.Charset(f.ContentType); charset != "" && int64(len(text)) <= limit {
		text = []byte(fields.DecodeCharset(string(text), charset))
	}
	switch {
	case err != nil:
		return fields.ClientError(err)
	case len(text) == 0:
		return nil
	case n.Content != nil:
		return secondTextError()
	case int64(len(text)) > limit:
		return tooLargeError(limit)
	case !utf8.Valid(text):
		return storage.Invalid("dashboard.readNoteText", errcode.InvalidParameter, "file", "text: only text can have a password or burn")
	case !f.IsFile:
		text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	case n.Title == "":
		n.Title = f.Filename
	}
	n.Content = text
	return nil
}

func secondTextError() error {
	return invalidFormError("A paste holds either text or one file. Send each of them separately", nil)
}

func tooLargeError(limit int64) error {
	return &storage.Error{
		Op: "dashboard.createPasteFromForm", Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge, Details: map[string]any{"max_bytes": limit},
	}
}
