package pastewizard

import (
	"net/http"
	"net/url"
	"strings"

	"ringbin/api/site"
	"ringbin/node/service/accounts"
	"ringbin/node/service/requestlog"
	"ringbin/storage"
)

// This file has the web pages for administrators. They offer the same functions as the API's endpoints for
// tokens and logs.

func (v *visit) showTokens() error {
	query := v.queryFields()
	user := query["user_id"].text
	in := query.newParser()
	account := v.d.resolveUserID(v.R.Context(), v.Caller, in)
	if in.err != nil {
		return in.err
	}
	page, err := v.loadTokensPage(tokensPath, account, query)
	if err != nil {
		return err
	}
	page.User, page.New = user, scopeBoxes{adminScopes, userScopes}
	page.NewSecret = site.TakeNewKeyCookie(v.W, v.R)
	return v.renderTokens("tokens", "All tokens", page)
}

func (v *visit) submitAdminTokensForm() error {
	form, err := v.readForm()
	if err != nil {
		return err
	}
	back := tokensPath + tokensQuery(parseForm(strings.TrimPrefix(form["back"].text, "?")))
	switch form["action"].text {
	case "create":
		return v.createTokenForAccount(form)
	case "edit":
		return v.editToken(form, back)
	case "revoke":
		return v.revokeToken(form, back)
	}
	return invalidFieldError("action")
}

// createTokenForAccount creates a token for any account.
func (v *visit) createTokenForAccount(form fields) error {
	in := form.dropBlank().newParser()
	t := accounts.NewToken{Scopes: form.checkedScopes(adminScopes), Account: v.d.resolveUserID(v.R.Context(), v.Caller, in)}
	t.RatePerMinute = in.parseNumber("rate_limit_per_minute", 0, rateMax)
	return v.createToken(t, in, tokensPath)
}

// editToken changes the name, the rate limit and the scopes of an API token.
func (v *visit) editToken(form fields, back string) error {
	in := form.newParser()
	number, name, limit := in.parseTokenID(), in.parseName(), in.parseNumber("rate_limit_per_minute", 0, rateMax)
	scopes := form.checkedScopes(adminScopes)
	if len(scopes) == 0 {
		in.addFault("scopes")
	}
	if in.err != nil {
		return in.err
	}
	patch := accounts.TokenPatch{Name: &name, Scopes: &scopes, RatePerMinute: limit}
	if _, err := v.service().Accounts.EditToken(v.R.Context(), v.Caller, number, patch); err != nil {
		return err
	}
	return v.redirect(http.StatusSeeOther, back)
}

// logFilters returns the fields of the search form above the logs.
func logFilters(asked fields) []filter {
	all := []filter{
		{"from", "From (UTC)", "", "2026-11-22 09:00:00"},
		{"to", "To (exclusive)", "", "2026-11-22 10:00:00"},
		{"token_id", "Token", "", "7"},
		{"user_id", "User", "", "123"},
		{"endpoint", "Endpoint", "", "paste.php"},
		{"status", "Status", "", "200"},
		{"ip", "Address", "", "203.0.113.9"},
	}
	for i := range all {
		all[i].Value = asked[fieldName(all[i].Name)].text
	}
	return all
}

func (v *visit) showLogs() error {
	query := v.queryFields()
	page := logsPage{Filters: logFilters(query)}
	in := query.newParser()
	q := in.parseLogQuery()
	err := in.err
	var list requestlog.Page
	if err == nil {
		list, err = v.service().Requests.Browse(v.R.Context(), v.Caller, q)
	}
	if storage.KindOf(err) == storage.KindInvalid { // show the form again, with the filters as typed
		var status int
		status, page.Wrong = errorResponse(err)
		return v.renderWithStatus(status, "logs", "API request log", page)
	}
	if err != nil {
		return err
	}
	page.Logs, page.Missing = list.Logs, list.Missing
	if list.Next != "" {
		next := url.Values{"cursor": {list.Next}}
		for _, field := range page.Filters {
			if field.Value != "" {
				next.Set(field.Name, field.Value)
			}
		}
		page.Next = logsPath + "?" + next.Encode()
	}
	return v.render("logs", "API request log", page)
}
