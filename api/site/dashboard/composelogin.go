package dashboard

import (
	"errors"
	"io"
	"net/http"
	"slices"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// composeFields are the fields of the form for new pastes that an error page repeats.
var composeFields = []string{"content", "filename", "extension", "expires_in", "private", "password", "burn"}

// createAnonymousPaste creates a paste for a visitor without a session. The form offers protections only after a
// login, so if it has one, the session has expired since: the visitor is asked to log in, and keeps the text.
func (d *Dashboard) createAnonymousPaste(w http.ResponseWriter, r *http.Request) error {
	if forms.WantsJSON(r) { // the page's script keeps the form
		err := d.s.CreatePaste(w, r, accounts.Caller{})
		if isLoginRequiredError(err) {
			return loginExpiredError()
		}
		return err
	}
	kept := d.s.Pastes.Keep(r.Context(), r.Body)
	defer kept.Close()
	r.Body = io.NopCloser(kept)
	if err := d.s.CreatePaste(w, r, accounts.Caller{}); !isLoginRequiredError(err) {
		return err
	}
	release, err := d.s.Notes.ReserveMemory(r.Context(), site.DraftMax)
	if err != nil {
		return err
	}
	defer release()
	again, err := kept.Again()
	if err != nil {
		return err
	}
	typed := readFilledInFields(web.LimitReader(again, site.DraftMax, tooLargeError(site.DraftMax)), r.Header.Get("Content-Type"))
	return d.ShowError(w, r, loginExpiredError(), site.Problem{Typed: typed, Login: "/login?to=%2F", Multipart: true})
}

func isLoginRequiredError(err error) bool {
	return errors.Is(err, fields.ErrUnsupportedProtection) || storage.KindOf(err) == storage.KindUnauthenticated
}

func loginExpiredError() error {
	return &storage.Error{Op: "dashboard.loginExpiredError", Kind: storage.KindUnauthenticated}
}

// readFilledInFields returns the filled-in fields of the form for new pastes. It returns nil if an error page can't
// repeat all of them, because the form is too large or has a file. The visitor then goes back to the original form.
func readFilledInFields(body io.Reader, contentType string) (typed []site.Typed) {
	parts, err := fields.NewMultipartReader(body, contentType)
	if err != nil {
		return nil
	}
	for len(typed) <= len(composeFields) {
		f, err := parts.Next()
		if err == io.EOF { //nolint:errorlint // never wrapped
			return typed
		}
		if err != nil || f.Filename != "" {
			break
		}
		text, err := io.ReadAll(f.Value)
		if err != nil {
			break
		}
		if len(text) > 0 && slices.Contains(composeFields, f.Name) {
			typed = append(typed, site.Typed{Name: f.Name, Text: string(text)})
		}
	}
	return nil
}
