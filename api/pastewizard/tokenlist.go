package pastewizard

import (
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// This file has the two pages that list tokens: the user's own, and those of all accounts for administrators.

// tokensPerPage is the number of tokens on a page.
const tokensPerPage = 50

// Scopes that users and administrators can give to tokens.
var (
	userScopes  = []string{meta.TokenRead, meta.TokenWrite}
	adminScopes = []string{meta.TokenRead, meta.TokenWrite, meta.TokenAdmin}
)

// tokensPage lists the user's own tokens or, for administrators, those of any account.
type tokensPage struct {
	NewSecret    string // a token that was just created; no other page ever shows it
	Wrong        string // why a form was refused; "": it was not
	Tokens       forms.List[tokenRow]
	Revoked      bool   // the list includes revoked tokens
	User         string // the account that the list is limited to, as typed; "" for all
	Back         string // URL query of this page, so that a form can redirect back to it
	DefaultLimit int64  // requests per minute
	ByOperator   bool
	New          tokenInput
}

// tokenRow is a token in a list.
type tokenRow struct {
	meta.Key

	User     int64 // number of the account; 0 if it is gone
	UserName string
	Creator  string // the key that created it, in words; "" if that is not known
	IsOwn    bool   // the visitor has logged in with it
	Editor   tokenInput
}

// Scopes returns the token's scopes as text.
func (t tokenRow) Scopes() string { return strings.Join(t.Key.Scopes, ", ") }

// RateLimitText returns the token's rate limit as text.
func (t tokenRow) RateLimitText() string {
	if t.RatePerMinute == 0 {
		return "unlimited"
	}
	return site.FormatCount(t.RatePerMinute) + " per minute"
}

// tokenInput is the content of a form that creates or edits a token.
type tokenInput struct {
	User, Name, Rate string
	Offered, Ticked  []string      // scopes
	Hidden           template.HTML // what the page showed, or its terms
	IsRefused        bool
}

// Has reports whether the box of a scope is ticked.
func (in tokenInput) Has(scope string) bool { return slices.Contains(in.Ticked, scope) }

// revokedPage is shown after an API token is revoked. It lists the still valid tokens that were created with it.
type revokedPage struct {
	Number int64 // of the revoked token
	Left   []tokenRow
	Back   string // route of the token list, where tokens can be revoked
}

// listQuery returns the parameters of a URL query that select a page of tokens.
func listQuery(raw string) url.Values {
	asked, _ := url.ParseQuery(strings.TrimPrefix(raw, "?")) // it keeps the well-formed parameters
	query := url.Values{}
	for _, name := range []string{"user_id", "revoked", "cursor", "page"} {
		if text := strings.TrimSpace(asked.Get(name)); text != "" {
			query.Set(name, text)
		}
	}
	return query
}

// querySuffix returns what follows the path in a URL with this query.
func querySuffix(query url.Values) string {
	if len(query) == 0 {
		return ""
	}
	return "?" + query.Encode()
}

func (v *visit) showTokens() error {
	page, err := v.loadTokensPage(listQuery(v.R.URL.RawQuery))
	if err != nil {
		return err
	}
	page.NewSecret = site.TakeNewKeyCookie(v.W, v.R)
	return v.renderTokens(http.StatusOK, page)
}

// managesAllTokens reports whether the request is for the administrators' page.
func (v *visit) managesAllTokens() bool { return v.R.URL.Path == tokensPath }

func (v *visit) offeredScopes() []string {
	if v.managesAllTokens() {
		return adminScopes
	}
	return userScopes
}

func (v *visit) renderTokens(status int, page tokensPage) error {
	f := v.NewPage("keys", "My API Keys", page)
	if v.managesAllTokens() {
		f = v.NewPage("tokens", "All tokens", page)
	}
	f.Status, f.Secret = status, page.NewSecret != ""
	return v.d.pages.show(v.W, v.R, f)
}

func (v *visit) loadTokensPage(query url.Values) (page tokensPage, err error) {
	in := parseForm(query.Encode()).newParser()
	q := accounts.TokenQuery{Account: v.Caller.Account, Limit: tokensPerPage, Revoked: in.parseBool("revoked", false), Cursor: in.text("cursor")}
	if v.managesAllTokens() {
		q.Account = v.resolveAccount(in)
	}
	if in.err != nil {
		return page, in.err
	}

	list, err := v.service().Accounts.Tokens(v.R.Context(), v.Caller, q)
	if err != nil {
		return page, err
	}
	total, err := v.service().Accounts.CountTokens(v.Caller, q)
	if err != nil {
		return page, err
	}
	rows, err := v.newTokenRows(list.Items)
	if err != nil {
		return page, err
	}

	at := forms.PositionAt(v.Path(v.R.URL.Path), query, "", tokensPerPage)
	return tokensPage{
		Tokens: forms.NewList(at, rows, list.Next, total), Revoked: q.Revoked, User: query.Get("user_id"), Back: querySuffix(query),
		DefaultLimit: v.service().Settings().PasteWizard.RateLimitDefault, ByOperator: v.Caller.Operator,
		New: tokenInput{User: query.Get("user_id"), Offered: v.offeredScopes(), Ticked: userScopes, Hidden: v.AccountTerms().Fields()},
	}, nil
}

// resolveAccount is [Dialect.resolveUserID] for pages, on which the operator may also enter what the operator's own pages
// show: an account's email address or id.
func (v *visit) resolveAccount(in *input) string {
	typed := strings.TrimSpace(in.fields["user_id"].text)
	isNumber := strings.Trim(typed, "0123456789") == ""
	if isNumber || !v.Caller.Operator {
		return v.d.resolveUserID(v.R.Context(), v.Caller, in)
	}

	account, err := v.service().Accounts.Find(v.R.Context(), v.Caller, typed)
	in.fail(err)
	return account.ID
}

func (v *visit) newTokenRows(keys []meta.Key) ([]tokenRow, error) {
	rows := make([]tokenRow, len(keys))
	for i, key := range keys {
		creator, err := v.describeCreator(key)
		if err != nil {
			return nil, err
		}
		rows[i] = tokenRow{Key: key, Creator: creator, IsOwn: key.ID == v.Caller.Key, Editor: newEditor(key)}
		rows[i].User, rows[i].UserName, _ = v.service().Accounts.PublicProfile(key.Account)
	}
	return rows, nil
}

func (v *visit) describeCreator(key meta.Key) (string, error) {
	creator, found, err := v.service().Accounts.Creator(key)
	switch {
	case err != nil || !found:
		return "", err
	case creator.Account != key.Account:
		return "an administrator's token", nil
	case creator.Number != 0:
		return "token " + strconv.FormatInt(creator.Number, 10), nil
	}
	return "key " + creator.Name, nil
}
