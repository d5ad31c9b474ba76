package pastewizard

import (
	"net/http"
	"net/url"
	"strconv"

	"ringbin/api/site"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// tokensPerPage is the number of tokens on a page.
const tokensPerPage = 50

// loadTokensPage returns one page of an account's tokens, or of all tokens if account is "". It builds the links to
// other pages from the request's `path` and `query`, and modifies `query` in doing so.
func (v *visit) loadTokensPage(path, account string, query fields) (tokensPage, error) {
	page := tokensPage{DefaultLimit: v.service().Settings().PasteWizard.RateLimitDefault}
	in := query.newParser()
	q := accounts.TokenQuery{Account: account, Limit: tokensPerPage, Revoked: in.parseBool("revoked", false), Cursor: in.text("cursor")}
	if in.err != nil {
		return page, in.err
	}
	list, err := v.service().Accounts.Tokens(v.R.Context(), v.Caller, q)
	if err != nil {
		return page, err
	}
	page.Revoked = q.Revoked
	for _, key := range list.Items {
		row, err := v.newTokenRow(key)
		if err != nil {
			return page, err
		}
		page.Tokens = append(page.Tokens, row)
	}
	page.Back = tokensQuery(query)
	if list.Next != "" {
		query["cursor"] = textValue(list.Next)
		page.Next = path + tokensQuery(query)
	}
	delete(query, "cursor")
	if delete(query, "revoked"); !q.Revoked {
		query["revoked"] = textValue("1")
	}
	page.Other = path + tokensQuery(query)
	return page, nil
}

func (v *visit) newTokenRow(key meta.Key) (row tokenRow, err error) {
	row.Key = key
	row.User, row.UserName, _ = v.service().Accounts.PublicProfile(key.Account)
	creator, found, err := v.service().Accounts.Creator(key)
	switch {
	case err != nil || !found:
	case creator.Account != key.Account:
		row.Creator = "an administrator's token"
	case creator.Number != 0:
		row.Creator = "token " + strconv.FormatInt(creator.Number, 10)
	default:
		row.Creator = "key " + creator.Name
	}
	return row, err
}

// tokensQuery returns the URL query that reproduces a list of tokens, with its filters and cursor. It begins
// with "?", or is "" if no field is set.
func tokensQuery(asked fields) string {
	query := url.Values{}
	for _, name := range []fieldName{"user_id", "revoked", "cursor"} {
		if text := asked[name].text; text != "" {
			query.Set(string(name), text)
		}
	}
	if len(query) == 0 {
		return ""
	}
	return "?" + query.Encode()
}

func (v *visit) showKeys() error {
	page, err := v.loadTokensPage(keysPath, v.Caller.Account, v.queryFields())
	if err != nil {
		return err
	}
	page.New = scopeBoxes{userScopes, userScopes}
	page.NewSecret = site.TakeNewKeyCookie(v.W, v.R)
	return v.renderTokens("keys", "My API Keys", page)
}

func (v *visit) renderTokens(name, title string, page tokensPage) error {
	f := v.NewPage(name, title, page)
	f.Secret = page.NewSecret != ""
	return v.d.pages.show(v.W, v.R, f)
}

// submitKeysForm handles the form on the page that lists a user's API tokens. It either creates a token with the
// default rate limit, or revokes a token.
func (v *visit) submitKeysForm() error {
	form, err := v.readForm()
	if err != nil {
		return err
	}
	switch form["action"].text {
	case "create":
		return v.createToken(accounts.NewToken{Scopes: form.checkedScopes(userScopes)}, form.newParser(), keysPath)
	case "revoke":
		return v.revokeToken(form, keysPath)
	}
	return invalidFieldError("action")
}

// checkedScopes returns the scopes whose boxes are ticked in a form.
func (f fields) checkedScopes(offered []string) []string {
	var scopes []string
	for _, scope := range offered {
		if f["scope_"+fieldName(scope)].text == "1" {
			scopes = append(scopes, scope)
		}
	}
	return scopes
}

// createToken creates an API token and redirects to the path `back`. That page shows the token's secret once.
// The redirect keeps a reload from resubmitting the form and creating a second token.
func (v *visit) createToken(t accounts.NewToken, in *input, back string) error {
	if t.Name = in.parseName(); len(t.Scopes) == 0 {
		in.addFault("scopes")
	}
	if in.err != nil {
		return in.err
	}
	_, token, err := v.service().Accounts.CreateToken(v.R.Context(), v.Caller, t)
	if err != nil {
		return err
	}
	site.CookiesFor(v.W, v.R).SetNewKey(back, token)
	return v.redirect(http.StatusSeeOther, back)
}

// revokeToken revokes an API token. Tokens that were created with the revoked one stay valid, so it shows a page
// that lists them. If there are none, it redirects to the path `back`.
func (v *visit) revokeToken(form fields, back string) error {
	in := form.newParser()
	number := in.parseTokenID()
	if in.err != nil {
		return in.err
	}
	key, err := v.service().Accounts.RevokeToken(v.R.Context(), v.Caller, number)
	if err != nil {
		return err
	}
	left, err := v.service().Accounts.CreatedTokens(v.Caller, key)
	if err != nil {
		return err
	}
	if len(left) == 0 {
		return v.redirect(http.StatusSeeOther, back)
	}
	page := revokedPage{Number: number, Back: back}
	for _, key := range left {
		row, err := v.newTokenRow(key)
		if err != nil {
			return err
		}
		page.Left = append(page.Left, row)
	}
	return v.render("revoked", "Token revoked", page)
}
