package dashboard

import (
	"bytes"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/paste69"
	"ringbin/api/paste69/pages"
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// composeFields are the fields of the form for new pastes that are shown again after a refusal.
var composeFields = []string{"content", "filename", "extension", "expires_in", "private", "password", "burn"}

// Limits of the form for new pastes.
const (
	termsBytesMax  = 4 << 10 // at its start, which has its terms
	typedFieldsMax = 32      // that are shown again
)

// checkPasteTerms returns an error if the account or the retention is not what the form for new pastes has shown. If the
// form was shown to a user whose session has ended since, the error is KindUnauthenticated.
func (d *Dashboard) checkPasteTerms(r *http.Request, user accounts.Caller) error {
	shown, err := peekTerms(r)
	if err != nil {
		return err
	}

	anonymous := new(forms.Visit).AccountTerms()
	if user.Account == "" && anonymous.Check(shown) != nil {
		return &storage.Error{Op: "dashboard.checkPasteTerms", Kind: storage.KindUnauthenticated}
	}
	return paste69.FormTerms(d.s.Service, user).Check(shown)
}

// peekTerms returns the terms with which a multipart form begins, and leaves the body unread.
func peekTerms(r *http.Request) (url.Values, error) {
	head, err := io.ReadAll(io.LimitReader(r.Body, termsBytesMax))
	if err != nil {
		return nil, fields.ClientError(err)
	}
	r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(head), r.Body))

	terms := url.Values{}
	typed, _ := readFilledInFields(bytes.NewReader(head), r.Header.Get("Content-Type"))
	for _, field := range typed {
		if strings.HasPrefix(field.Name, site.TermPrefix) {
			terms.Set(field.Name, field.Text)
		}
	}
	return terms, nil
}

// showRefusedPaste responds to a form whose terms no longer hold, and keeps its input.
func (d *Dashboard) showRefusedPaste(w http.ResponseWriter, r *http.Request, user accounts.Caller, refusal error) error {
	release, err := d.s.Notes.ReserveMemory(r.Context(), site.DraftMax)
	if err != nil {
		return err
	}
	defer release()

	body := web.LimitReader(r.Body, site.DraftMax, tooLargeError(site.DraftMax))
	typed, isComplete := readFilledInFields(body, r.Header.Get("Content-Type"))

	if storage.KindOf(refusal) == storage.KindUnauthenticated {
		// The page repeats the old terms, so its form works only after a login to the same account.
		problem := site.Problem{Login: "/login?to=%2F", Multipart: true}
		if isComplete {
			problem.Typed = typed
		}
		return d.ShowError(w, r, refusal, problem)
	}

	web.RecordOf(r).Err = refusal
	draft := draftOf(typed)
	_, draft.Wrong = forms.ExplainFormError(refusal)
	if !isComplete {
		draft.Wrong += ". This page cannot repeat a file or a very long text, so add it again, and check your choices"
	}
	return d.s.ShowPasteForm(w, r, user, draft)
}

func draftOf(typed []site.Typed) pages.Draft {
	form := url.Values{}
	for _, field := range typed {
		form.Set(field.Name, field.Text)
	}
	return pages.Draft{
		Filename: form.Get("filename"), Text: form.Get("content"), Extension: form.Get("extension"), ExpiresIn: form.Get("expires_in"),
		Private: form.Get("private") == "true", Burn: form.Has("burn"), HasPassword: form.Has("password"),
	}
}

// readFilledInFields returns the terms and the filled-in fields of the form for new pastes. isComplete is false if
// it has left out any, because the form is too large or has a file.
func readFilledInFields(body io.Reader, contentType string) (typed []site.Typed, isComplete bool) {
	parts, err := fields.NewMultipartReader(body, contentType)
	if err != nil {
		return nil, false
	}

	hasFile := false
	for len(typed) < typedFieldsMax {
		f, err := parts.Next()
		if err != nil {
			return typed, err == io.EOF && !hasFile //nolint:errorlint // never wrapped
		}
		if f.Filename != "" {
			hasFile = true
			continue
		}

		text, err := io.ReadAll(f.Value)
		if err != nil {
			break
		}
		isOwn := slices.Contains(composeFields, f.Name) || strings.HasPrefix(f.Name, site.TermPrefix)
		if isOwn && len(text) > 0 {
			typed = append(typed, site.Typed{Name: f.Name, Text: string(text)})
		}
	}
	return typed, false
}
