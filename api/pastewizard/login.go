package pastewizard

import (
	"net/http"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/dashboard"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/storage"
)

// loginKeyMax is the length of the longest API key that the login form accepts, in bytes.
const loginKeyMax = 256

// identify sets v.Caller to the user who is logged in. Without a valid session it
// stays zero.
func (v *visit) identify() (err error) {
	v.Caller, err = v.logins().User(v.R.Context(), v.R)
	v.Visitor = v.logins().Visitor(v.Caller)
	return err
}

func (v *visit) logins() site.Logins { return site.Logins{Accounts: v.service().Accounts} }

// AfterLogin returns the page to open after a login. That is the requested URL `to` if it is the front page or a
// page that needs a login, and the dashboard otherwise. See [site.AfterLogin].
func AfterLogin(to string) string {
	return site.AfterLogin(to, site.DashboardPath, func(path string) bool {
		return dashboard.IsPage(path) || slices.Contains([]string{"/", keysPath, tokensPath, logsPath}, path)
	})
}

func (v *visit) showLogin() error {
	to := v.query().input().text("to") // "" if it is not valid text
	return v.render("login", "Log in", loginPage{To: AfterLogin(to), Lost: v.At.Untrusted})
}

// Messages of the login page for keys that are refused.
const (
	keyRefused    = "This key is not known, or is not valid any more"
	loginsRefused = "This key has as many logins as it may have: log out of one first"
)

// login opens a session with the API key from the form.
func (v *visit) login() error {
	form, err := v.form()
	if err != nil {
		return err
	}
	to, key := form.input().text("to"), strings.TrimSpace(form.input().text("key"))
	if len(key) > loginKeyMax {
		key = "" // never a valid key
	}
	_, cookie, err := v.service().Accounts.OpenSession(v.R.Context(), key)
	if err == nil {
		site.SetLogin(v.W, cookie)
		return v.redirect(http.StatusSeeOther, AfterLogin(to))
	}
	page := loginPage{To: AfterLogin(to), Lost: v.At.Untrusted}
	switch {
	case storage.KindOf(err) == storage.KindUnauthenticated:
		if err := v.service().Limits.Admit(limits.RateWrongSecrets, accounts.Caller{}, v.addr()); err != nil {
			return err
		}
		page.Wrong = keyRefused
	case storage.CodeOf(err) == "session_limit":
		page.Wrong = loginsRefused
	default:
		return err
	}
	return v.renderAs(http.StatusForbidden, "login", "Log in", page)
}

func (v *visit) logout() error {
	if cookie := site.LoginCookie(v.R); cookie != "" {
		if err := v.service().Accounts.CloseSession(v.R.Context(), cookie); err != nil {
			return err
		}
	}
	site.SetLogin(v.W, "")
	return v.redirect(http.StatusSeeOther, loginPath)
}
