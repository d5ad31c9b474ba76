package pastewizard

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// The names of the fields in a token's forms that are not words.
const (
	rateField   = "rate_limit_per_minute"
	scopePrefix = "scope_" // followed by a scope
)

// tokenForm is a submitted form of a page that lists tokens.
type tokenForm struct {
	fields fields
	values url.Values // the same fields, and the hidden ones that say what the page showed
	edits  *forms.Edits
	query  url.Values // selects the page of the list that had the form
	isPage bool       // a page has sent it, and not a script that only knows the fields
}

func (v *visit) readTokenForm() (*tokenForm, error) {
	body, _, err := readBody(v.R, pageFormMax, pageFormMax)
	if err != nil {
		return nil, err
	}
	parsed, err := parseBody(v.R.Header.Get("Content-Type"), body)
	if err != nil {
		return nil, err
	}

	form := &tokenForm{fields: parsed, values: url.Values{}, query: listQuery(parsed["back"].text)}
	sent, _ := url.ParseQuery(string(body)) // pages send their forms URL-encoded, so other bodies have no hidden fields
	for name, values := range sent {
		if strings.HasPrefix(name, site.ShownPrefix) || strings.HasPrefix(name, site.TermPrefix) {
			form.values[name], form.isPage = values, true
		}
	}
	for name, field := range parsed {
		text, _ := field.asText()
		if isUnticked := strings.HasPrefix(string(name), scopePrefix) && field.text != "1"; !isUnticked {
			form.values.Set(string(name), text)
		}
	}
	form.edits = forms.NewEdits(form.values)
	return form, nil
}

// tickedScopes returns the scopes whose boxes are ticked.
func (f *tokenForm) tickedScopes(offered []string) []string {
	return slices.DeleteFunc(slices.Clone(offered), func(scope string) bool { return !f.values.Has(scopePrefix + scope) })
}

func (v *visit) submitTokenForm() error {
	form, err := v.readTokenForm()
	if err != nil {
		return err
	}

	do := tokenActions(v.R.URL.Path)[form.values.Get("action")]
	if do == nil {
		return invalidFieldError("action")
	}

	if err := do(v, form); err != nil {
		return v.showRefusedForm(form, err)
	}
	return nil
}

// tokenActions returns the handlers of a page's forms for tokens, by the value of their field "action".
func tokenActions(path string) map[string]func(*visit, *tokenForm) error {
	switch path {
	case keysPath:
		return map[string]func(*visit, *tokenForm) error{"create": (*visit).createToken, "revoke": (*visit).revokeToken}
	case tokensPath:
		return map[string]func(*visit, *tokenForm) error{"create": (*visit).createToken, "revoke": (*visit).revokeToken, "edit": (*visit).editToken}
	}
	return nil
}

// showRefusedForm shows the list again, with the reason and with what was typed. It returns the refusal if it cannot.
func (v *visit) showRefusedForm(form *tokenForm, refusal error) error {
	status, message := explainRefusal(refusal)
	if status == http.StatusInternalServerError {
		return refusal
	}
	page, err := v.loadTokensPage(form.query)
	if err != nil {
		return refusal
	}

	web.RecordOf(v.R).Err = refusal
	page.Wrong = message
	switch typed := form.values; typed.Get("action") {
	case "create":
		page.New.User, page.New.Name, page.New.Rate = typed.Get("user_id"), typed.Get("name"), typed.Get(rateField)
		page.New.Ticked = form.tickedScopes(page.New.Offered)
	case "edit":
		for i, row := range page.Tokens.Items {
			if fmt.Sprint(row.Number) == typed.Get("token_id") {
				page.Tokens.Items[i].Editor = refusedEditor(row.Key, form.edits)
			}
		}
	}
	return v.renderTokens(status, page)
}

// fieldAdvice says what the fields of a token's forms accept, where their errors do not.
var fieldAdvice = map[string]string{
	"scopes":  "tick at least one",
	"user_id": "enter the number that the list shows beside the user's name",
}

// explainRefusal is [errorResponse] with the next step, and with the conflicts that the API does not have.
func explainRefusal(err error) (status int, message string) {
	switch storage.KindOf(err) { //nolint:exhaustive // the API words the other kinds
	case storage.KindConflict, storage.KindPrecondition, storage.KindUnavailable, storage.KindUnknown:
		return forms.ExplainFormError(err)
	}

	status, message = errorResponse(err)
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Text == "" && fieldAdvice[e.Field] != "" {
		return status, message + ": " + fieldAdvice[e.Field]
	}
	return status, web.WithDetail(message, err)
}

// backTo returns the route of the page that had the form.
func (v *visit) backTo(form *tokenForm) string { return v.R.URL.Path + querySuffix(form.query) }

// finish leads back to the page that had the form, which shows the outcome.
func (v *visit) finish(form *tokenForm, outcome site.Outcome) error {
	web.RecordOf(v.R).Unchanged = outcome.Unchanged
	site.CookiesFor(v.W, v.R).SetOutcome(v.backTo(form), outcome)
	return v.redirect(http.StatusSeeOther, v.backTo(form))
}

// describeToken names a token in a message.
func describeToken(k meta.Key) string { return fmt.Sprintf("token %d, “%s”", k.Number, k.Name) }

// createToken creates an API token and redirects to the list, which shows the token's secret once. The redirect keeps a
// reload from resubmitting the form and creating a second token.
func (v *visit) createToken(form *tokenForm) error {
	if err := v.AccountTerms().Check(form.values); err != nil {
		return err
	}
	t, err := v.parseNewToken(form)
	if err != nil {
		return err
	}
	if slices.Contains(t.Scopes, meta.TokenAdmin) {
		if asked, err := v.askBeforeAdminScope(form, t.Account, t.Name); asked || err != nil {
			return err
		}
	}

	_, secret, err := v.service().Accounts.CreateToken(v.R.Context(), v.Caller, t)
	if err != nil {
		return err
	}
	site.CookiesFor(v.W, v.R).SetNewKey(v.R.URL.Path, secret)
	return v.redirect(http.StatusSeeOther, v.R.URL.Path)
}

func (v *visit) parseNewToken(form *tokenForm) (accounts.NewToken, error) {
	in := form.fields.dropBlank().newParser()
	t := accounts.NewToken{Account: v.Caller.Account, Scopes: form.tickedScopes(v.offeredScopes())}
	if v.managesAllTokens() {
		t.Account = cmp.Or(v.resolveAccount(in), t.Account)
		t.RatePerMinute = in.parseNumber(rateField, 0, rateMax)
	}
	if t.Account == "" {
		in.fail(badRequestError("The operator has no account. Enter the email address or the ID of the account that gets the token"))
	}

	t.Name = in.parseName()
	if len(t.Scopes) == 0 {
		in.addFault("scopes")
	}
	return t, in.err
}

// revokeToken revokes an API token. Tokens that were created with it stay valid, so it shows a page that lists them.
func (v *visit) revokeToken(form *tokenForm) error {
	before, err := v.findToken(form)
	if err != nil {
		return err
	}
	key, err := v.service().Accounts.RevokeToken(v.R.Context(), v.Caller, before.Number)
	if err != nil {
		return err
	}

	left, err := v.service().Accounts.CreatedTokens(v.Caller, key)
	if err != nil {
		return err
	}
	if len(left) > 0 {
		rows, err := v.newTokenRows(left)
		if err != nil {
			return err
		}
		return v.render("revoked", "Token revoked", revokedPage{Number: key.Number, Left: rows, Back: v.backTo(form)})
	}

	if before.Revoked != 0 {
		return v.finish(form, site.Outcome{Message: "Nothing was changed, because " + describeToken(key) + ", had already been revoked", Unchanged: true})
	}
	outcome := site.Outcome{Message: "Revoked " + describeToken(key)}
	if key.ID == v.Caller.Key { // that has closed the visitor's session
		site.CookiesFor(v.W, v.R).SetOutcome(loginPath, outcome)
		return v.redirect(http.StatusSeeOther, v.backTo(form))
	}
	return v.finish(form, outcome)
}

// findToken returns the token that a form names, even if it is revoked.
func (v *visit) findToken(form *tokenForm) (meta.Key, error) {
	in := form.fields.newParser()
	number := in.parseTokenID()
	if in.err != nil {
		return meta.Key{}, in.err
	}
	return v.service().Accounts.Token(v.R.Context(), v.Caller, number)
}
