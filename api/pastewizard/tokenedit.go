package pastewizard

import (
	"cmp"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// newEditor returns the content of the form in which an administrator edits a token.
func newEditor(k meta.Key) tokenInput {
	rate := strconv.FormatInt(k.RatePerMinute, 10)
	hidden := site.ShownText("name", k.Name) + site.ShownText(rateField, rate) + shownScopes(k)
	return tokenInput{Name: k.Name, Rate: rate, Offered: adminScopes, Ticked: k.Scopes, Hidden: hidden}
}

// refusedEditor is [newEditor] with the edits of a form that was refused.
func refusedEditor(k meta.Key, edits *forms.Edits) tokenInput {
	rate := strconv.FormatInt(k.RatePerMinute, 10)
	return tokenInput{
		Name: edits.Text("name", k.Name), Rate: edits.Text(rateField, rate), Offered: adminScopes, Ticked: editedScopes(k, edits),
		Hidden: edits.Shown("name", k.Name) + edits.Shown(rateField, rate) + shownScopes(k), IsRefused: true,
	}
}

func shownScopes(k meta.Key) (hidden template.HTML) {
	for _, scope := range adminScopes {
		hidden += site.ShownTick(scopePrefix+scope, slices.Contains(k.Scopes, scope))
	}
	return hidden
}

// editedScopes returns a token's present scopes, with those that the user has ticked and without those that the user
// has cleared.
func editedScopes(k meta.Key, edits *forms.Edits) []string {
	return slices.DeleteFunc(slices.Clone(adminScopes), func(scope string) bool {
		return !edits.Tick(scopePrefix+scope, slices.Contains(k.Scopes, scope))
	})
}

// editToken applies the edits of a token's name, rate limit and scopes.
func (v *visit) editToken(form *tokenForm) error {
	before, err := v.findToken(form)
	if err != nil {
		return err
	}
	if before.Revoked != 0 {
		return clientError(storage.KindNotFound, "Token not found: "+describeToken(before)+", has been revoked")
	}

	patch, err := parseTokenPatch(form, before)
	if err != nil {
		return err
	}
	if patch.Name == nil && patch.RatePerMinute == nil && patch.Scopes == nil {
		return v.finish(form, site.Outcome{Message: "Nothing was saved, because the form had no changes for " + describeToken(before), Unchanged: true})
	}

	grantsAdmin := patch.Scopes != nil && slices.Contains(*patch.Scopes, meta.TokenAdmin) && !slices.Contains(before.Scopes, meta.TokenAdmin)
	if grantsAdmin {
		if asked, err := v.askBeforeAdminScope(form, before.Account, before.Name); asked || err != nil {
			return err
		}
	}

	after, err := v.service().Accounts.EditToken(v.R.Context(), v.Caller, before.Number, patch)
	if err != nil {
		return err
	}

	saved := tokenRow{Key: after}
	message := "Saved " + describeToken(after) + ". Scopes: " + saved.Scopes() + ". Requests: " + saved.RateLimitText()
	if grantsAdmin {
		message += ". Its account is an administrator"
	}
	return v.finish(form, site.Outcome{Message: message})
}

// parseTokenPatch returns the edits in a form that differ from the token k.
func parseTokenPatch(form *tokenForm, k meta.Key) (patch accounts.TokenPatch, err error) {
	in := form.fields.newParser()
	if form.edits.Has("name", "The name", k.Name) {
		if name := strings.TrimSpace(in.parseName()); name != k.Name {
			patch.Name = &name
		}
	}
	if form.edits.Has(rateField, "The rate limit", strconv.FormatInt(k.RatePerMinute, 10)) {
		if rate := in.parseNumber(rateField, 0, rateMax); rate != nil && *rate != k.RatePerMinute {
			patch.RatePerMinute = rate
		}
	}

	scopes := editedScopes(k, form.edits)
	if len(scopes) == 0 {
		in.addFault("scopes")
	}
	if accounts.TokenScopesOf(scopes) != accounts.TokenScopesOf(k.Scopes) {
		patch.Scopes, patch.IfScopes = &scopes, k.Scopes
	}

	if err := form.edits.Err(); err != nil {
		return patch, err
	}
	return patch, in.err
}

// adminScopePage asks before a token gets the scope admin.
type adminScopePage struct {
	Token     string // its name
	Statement string
	Hidden    template.HTML // the submitted form, and the term
	Back      string        // route of the list
}

// askBeforeAdminScope shows what the scope admin does to an account, unless the form confirms exactly that. A request
// that no page has sent cannot answer, so it is not asked.
func (v *visit) askBeforeAdminScope(form *tokenForm, account, tokenName string) (asked bool, err error) {
	if !form.isPage {
		return false, nil
	}
	term, err := v.adminScopeTerm(account)
	if err != nil {
		return false, err
	}
	termField := site.TermPrefix + term.Name
	if form.values.Get(termField) == term.Fingerprint() {
		return false, nil
	}

	page := adminScopePage{Token: tokenName, Statement: term.Statement, Hidden: forms.Terms{term}.Fields(), Back: v.backTo(form)}
	for _, name := range slices.Sorted(maps.Keys(form.values)) {
		if name != termField {
			page.Hidden += site.HiddenField(name, form.values.Get(name))
		}
	}
	return true, v.render("adminscope", "Grant the admin scope?", page)
}

// adminScopeTerm says what granting the scope admin to one of its tokens does to an account.
func (v *visit) adminScopeTerm(account string) (forms.Term, error) {
	term := forms.Term{Name: "admin", Basis: account}
	a, err := v.service().Accounts.ByID(account)
	if err != nil {
		return term, err
	}

	who := fmt.Sprintf("%s (user %d)", cmp.Or(a.Name, "the account"), a.Number)
	if v.Caller.Operator && a.Email != "" {
		who = a.Email
	}
	if a.Admin {
		term.Statement = "The token belongs to " + who + ", who is already an administrator"
		return term, nil
	}

	term.Statement = "This makes " + who + " an administrator. Only the operator can remove that role, and revoking the token does not"
	dormant, err := v.countAdminTokens(account)
	if dormant > 0 {
		term.Statement += ". It also re-enables the admin scope of " + site.Pluralize(dormant, "other token", "other tokens") + " of this account"
	}
	return term, err
}

// countAdminTokens returns how many valid tokens of an account have the scope admin.
func (v *visit) countAdminTokens(account string) (n int64, err error) {
	q := accounts.TokenQuery{Account: account, Limit: pageMax}
	for {
		page, err := v.service().Accounts.Tokens(v.R.Context(), v.Caller, q)
		if err != nil {
			return 0, err
		}
		for _, k := range page.Items {
			if slices.Contains(k.Scopes, meta.TokenAdmin) {
				n++
			}
		}

		if q.Cursor = page.Next; q.Cursor == "" {
			return n, nil
		}
	}
}
