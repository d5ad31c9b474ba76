package pastewizard

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/deletion"
	"ringbin/api/site/highlight"
	"ringbin/api/web"
	"ringbin/api/web/encrypted"
	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/node/service/notes"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// After a visitor has entered a paste's password, the unlock cookie replaces that password for a while. It holds
// a token from notes.Service.UnlockNote, which expires at the same time as the cookie.
const (
	unlockCookie  = "paste_" // followed by the hash of the note
	unlockSeconds = 10 * 60
)

// readerCredentials collects the visitor's credentials for reading a paste; it does not check them. A visitor who
// logged in with an API key that lacks the read scope counts as anonymous.
func (v *visit) readerCredentials(hash string) notes.NoteReader {
	r := notes.NoteReader{Web: true, Addr: v.clientAddr()}
	if v.Caller.Can(meta.TokenRead) {
		r.Caller = v.Caller
	}
	if cookie, err := v.R.Cookie(unlockCookie + hash); err == nil {
		r.Unlock = cookie.Value
	}
	return r
}

// showNote answers GET for a note. If the note burns after reading, it shows a
// warning instead: browsers and chat programs that prefetch a link must not burn it.
func (v *visit) showNote() error {
	hash := v.Params.ByName("hash")
	reader := v.readerCredentials(hash)
	n, err := v.service().Notes.CheckNote(v.R.Context(), reader, hash)
	switch {
	case isPasswordError(err):
		return v.askPassword(hash, false)
	case err != nil:
		return err
	case n.Burn:
		page, title := warningPage{Hash: hash, Expires: n.Expires, Encrypted: v.isEncrypted(n)}, "Burn After Read paste"
		if page.Ready, err = v.shareLinkCard(n); err != nil {
			return err
		}
		if page.Ready != nil {
			title = page.Ready.Title
		}
		return v.render("warning", title, page)
	case v.isHead():
		site.SetPageHeaders(v.W.Header())
		v.W.WriteHeader(http.StatusOK)
		return nil
	}
	return v.readAndShowNote(reader, n)
}

// submitNoteForm handles the two forms that a reader can submit for a note: the password prompt, and the confirmation
// to show and delete a burn-after-reading note.
func (v *visit) submitNoteForm() error {
	hash := v.Params.ByName("hash")
	form, err := v.readForm()
	if err != nil {
		return err
	}
	if form.hasValue("reply") {
		v.replyToProgram(hash, form.newParser())
		return nil
	}
	reader, in := v.readerCredentials(hash), form.newParser()
	reader.Password = in.parsePassword()
	confirmed := in.parseBool("confirm", false)
	if in.err != nil {
		return in.err
	}
	unlock := ""
	if reader.Password != "" {
		if unlock, err = v.service().Notes.UnlockNote(v.R.Context(), reader, hash); err != nil {
			return v.handleReadError(err, hash)
		}
		reader.Password, reader.Unlock = "", unlock // replaces the password, and is faster to check
	}
	n, err := v.service().Notes.CheckNote(v.R.Context(), reader, hash)
	switch {
	case err != nil:
		return v.handleReadError(err, hash)
	case n.Burn && confirmed:
		return v.readAndShowNote(reader, n)
	}
	if unlock != "" {
		v.setUnlockCookie(hash, unlock)
	}
	return v.redirect(http.StatusSeeOther, routeWithView(hash, v.R.URL.Query()))
}

// routeWithView returns the route of a note, with those parameters of a query that select how it is shown.
func routeWithView(hash string, query url.Values) string {
	maps.DeleteFunc(query, func(name string, _ []string) bool { return name != "view" && name != "raw" && name != "download" })
	return (&url.URL{Path: "/p/" + hash, RawQuery: query.Encode()}).String()
}

func (v *visit) isEncrypted(n meta.Note) bool {
	return site.IsEncryptedNote(v.R.Context(), v.service(), n)
}

// shareLinkCard returns the box that shows an author the link for sharing a paste. It returns nil if the visitor is not
// the author, or if the paste is neither burn-after-reading nor protected by a password.
func (v *visit) shareLinkCard(n meta.Note) (*site.Ready, error) {
	if n.Account != v.Caller.Account || !n.Burn && n.Password == "" {
		return nil, nil
	}
	outlook, err := v.service().Undo.ItemOutlook(v.R.Context(), v.Caller, undo.Notes, n.Hash)
	if err != nil {
		return nil, err
	}

	at := v.Site
	card := &site.Ready{
		Encrypted: v.isEncrypted(n),
		Title:     "Your secret link is ready", Link: at.URL("/p/" + n.Hash), Delete: deletion.ForItem(cmp.Or(n.Title, "Paste "+n.Hash), outlook).Form(v.Visit, "delete"),
		Files: at.Path(site.DashboardPath + "/files"), Home: at.Path("/"), Burns: n.Burn, Expires: n.Expires,
	}
	card.Delete.Action = at.Path(site.DashboardPath + "/files/note/" + n.Hash)
	if n.Burn {
		card.Advice = "Send it to one person. The text is shown once, then erased."
		card.Facts = append(card.Facts, "Deleted after the first view")
	}
	if n.Password != "" {
		card.Facts = append(card.Facts, "Requires the password that you set. Share it separately")
	}
	if n.Privacy == meta.PrivacyPrivate {
		card.Advice = ""
		card.Facts = append(card.Facts, "Only you can read it, when logged in")
	}
	return card, nil
}

// isPasswordError reports whether a note was refused because its password is missing
// or wrong.
func isPasswordError(err error) bool {
	code := storage.CodeOf(err)
	return code == errcode.PasswordRequired || code == errcode.PasswordInvalid
}

// handleReadError handles an error from reading a note. If the password is missing or wrong, it asks
// for the password again. It returns all other errors.
func (v *visit) handleReadError(err error, hash string) error {
	if !isPasswordError(err) {
		return err
	}
	return v.askPassword(hash, storage.CodeOf(err) == errcode.PasswordInvalid)
}

func (v *visit) askPassword(hash string, wrong bool) error {
	return v.renderWithStatus(http.StatusForbidden, "password", "Password required", passwordPage{Hash: hash, Wrong: wrong, Warning: v.At.ConnectionWarning()})
}

func (v *visit) setUnlockCookie(hash, unlock string) {
	http.SetCookie(v.W, &http.Cookie{ //nolint:gosec // Secure on HTTPS only: on plain HTTP browsers would drop it
		Name: unlockCookie + hash, Value: unlock, Path: v.At.Prefix + "/p/" + hash, MaxAge: unlockSeconds,
		HttpOnly: true, Secure: v.At.Secure, SameSite: http.SameSiteLaxMode,
	})
}

// readAndShowNote reads a paste and responds with the page that shows it. It reserves memory for the page before it
// reads. Reading deletes a burn-after-reading paste, so running out of memory afterwards would lose the content.
func (v *visit) readAndShowNote(reader notes.NoteReader, n meta.Note) error {
	ctx := v.R.Context()
	if size := n.CID.Size(); size <= highlight.BytesMax {
		fairshare.Expect(ctx, highlight.Memory(size)+size) // ReadNote reserves the content
		release, err := highlight.Reserve(ctx, size)
		if err != nil {
			return err
		}
		defer release()
	}
	view, err := v.service().Notes.ReadNote(ctx, reader, n.Hash)
	if err != nil {
		return v.handleReadError(err, n.Hash)
	}
	defer view.Close()
	if asked := v.R.URL.Query(); !view.Note.Burn && (asked.Has("raw") || asked.Has("download")) {
		return v.sendText(view, asked.Has("download"))
	}
	page := notePage{
		Hash: n.Hash, Now: v.service().Now(), Size: int64(len(view.Content)),
		Burned: view.Note.Burn, Language: view.Note.Language, Created: view.Note.Created, Expires: view.Note.Expires, Views: view.Views,
	}
	if !n.Burn {
		if page.Ready, err = v.shareLinkCard(n); err != nil {
			return err
		}
		page.Editable = n.Account == v.Caller.Account && v.Caller.May(accounts.Change)
	}
	if view.Note.Privacy != meta.PrivacyPublic {
		page.Privacy = privacyName(view.Note.Privacy)
	}
	title := cmp.Or(view.Note.Title, "Paste "+view.Note.Hash)
	f := v.NewPage("note", title, nil)
	if !view.Note.Burn && view.Note.Privacy != meta.PrivacyPrivate {
		f.About = f.URL("/p/" + n.Hash)
		if view.Note.Password == "" && !encrypted.IsEncrypted(view.Content) {
			f.Preview = &site.Preview{Link: f.About, Text: site.Excerpt(view.Content)}
		}
	}
	return v.d.pages.showNote(v.W, v.R, f, page, view.Content, v.R.URL.Query().Get("view") == "rendered")
}

// sendText responds with a paste's content as plain text, without an HTML page around it.
func (v *visit) sendText(view *notes.NoteView, download bool) error {
	h := v.W.Header()
	site.SetPageHeaders(h)
	h.Set("Content-Type", "text/plain; charset=utf-8")
	web.SetContentPolicy(h, web.OnSite)
	h.Set("Content-Length", strconv.Itoa(len(view.Content)))
	if download {
		name := view.Note.Title
		if name == "" || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == '/' || r == '\\' }) {
			name = view.Note.Hash + ".txt"
		}
		h.Set("Content-Disposition", web.AttachmentDisposition(name))
	}
	v.W.WriteHeader(http.StatusOK)
	_, _ = v.W.Write(view.Content) // fails only if the connection is broken
	return nil
}

// redirectShortCode redirects from a short URL (/s/CODE) to its paste, even if the paste has expired or was deleted on
// reading. For another user's private paste it answers 404, as the paste's own page does.
//
// Older versions gave unlisted pastes codes of only 6 characters, which can be guessed. So each unknown code counts
// against the client's rate limit for failed guesses. A client over that limit is refused before the lookup.
func (v *visit) redirectShortCode() error {
	if err := v.service().Limits.CheckWrongSecrets(v.clientAddr()); err != nil {
		return err
	}
	n, err := v.service().Notes.NoteByCode(v.R.Context(), notes.NoteReader{Caller: v.Caller}, v.Params.ByName("code"))
	if storage.KindOf(err) == storage.KindNotFound {
		if limited := v.service().Limits.Admit(v.R.Context(), limits.RateWrongSecrets, accounts.Caller{}, v.clientAddr()); limited != nil {
			return limited
		}
	}
	if err != nil {
		return err
	}
	return v.redirect(http.StatusFound, "/p/"+n.Hash)
}
