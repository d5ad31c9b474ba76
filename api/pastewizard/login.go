package pastewizard

import (
	"net/http"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/dashboard"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// loginKeyMax is the length of the longest API key that the login form accepts, in bytes.
const loginKeyMax = 256

// loadLogin sets v.Caller to the user who is logged in. Without a valid session it
// stays zero.
func (v *visit) loadLogin() (err error) {
	v.Caller, err = v.logins().CurrentUser(v.R.Context(), v.R)
	v.Visitor = v.logins().HeaderInfo(v.Caller)
	return err
}

func (v *visit) logins() site.Logins { return site.Logins{Accounts: v.service().Accounts} }

// PathAfterLogin returns the page to open after a login. That is the requested URL `to` if it is a public page or a
// page that needs a login, and the dashboard otherwise. See [site.PathAfterLogin].
func PathAfterLogin(to string) string {
	return site.PathAfterLogin(to, site.DashboardPath, func(path string) bool {
		return dashboard.IsPage(path) || site.IsPublicPage(path) || slices.Contains([]string{keysPath, tokensPath, logsPath}, path)
	})
}

func (v *visit) showLogin() error {
	to := v.queryFields().newParser().text("to") // "" if it is not valid text
	return v.render("login", "Log in", v.newLoginPage(to))
}

func (v *visit) newLoginPage(to string) loginPage {
	mode := v.service().Accounts.KeysMode()
	return loginPage{To: PathAfterLogin(to), Warning: v.At.LoginWarning(v.R), KeyRequests: mode != "closed"}
}

// Messages of the login page for keys that are refused.
const (
	keyRefused     = "This key is not known. It may have expired or been revoked"
	accountRefused = "This account is disabled. Contact the operator"
)

// explainRefusedKey returns the message for a key that opened no session. It depends only on the form of the key.
func explainRefusedKey(key string) string {
	kind := accounts.KindOfSecret(key)
	if kind == accounts.KindMasterKey {
		return keyRefused + ", or be restricted to a collection"
	}
	opensNone := []accounts.KeyKind{accounts.KindS3Key, accounts.KindUploadKey, accounts.KindAdminToken, accounts.KindBackupToken, accounts.KindPaymentToken}
	if !slices.Contains(opensNone, kind) {
		return keyRefused
	}
	lead := "Cannot log in: "
	if kind == accounts.KindAdminToken {
		lead = "Operators log in at " + site.OperatorPath + ". Cannot log in here: "
	}
	return lead + accounts.WrongKindAdvice(accounts.KindHashBinKey, key)
}

// login opens a session with the API key from the form.
func (v *visit) login() error {
	form, err := v.readForm()
	if err != nil {
		return err
	}
	to, key := form.newParser().text("to"), strings.TrimSpace(form.newParser().text("key"))
	if len(key) > loginKeyMax {
		key = "" // never a valid key
	}
	_, cookie, err := v.service().Accounts.OpenSession(v.R.Context(), key)
	if err == nil {
		site.CookiesFor(v.W, v.R).SetLogin(cookie)
		return v.redirect(http.StatusSeeOther, PathAfterLogin(to))
	}
	page := v.newLoginPage(to)
	switch {
	case storage.KindOf(err) == storage.KindUnauthenticated:
		if err := v.service().Limits.Admit(v.R.Context(), limits.RateWrongSecrets, accounts.Caller{}, v.clientAddr()); err != nil {
			return err
		}
		if page.Wrong = explainRefusedKey(key); storage.CodeOf(err) == errcode.AccountDisabled {
			page.Wrong = accountRefused
		}
	case storage.CodeOf(err) == errcode.SessionLimit:
		_, page.Wrong = forms.ExplainError(err)
	default:
		return err
	}
	return v.renderWithStatus(http.StatusForbidden, "login", "Log in", page)
}

func (v *visit) logout() error {
	if cookie := site.LoginCookie(v.R); cookie != "" {
		if err := v.service().Accounts.CloseSession(v.R.Context(), cookie); err != nil {
			return err
		}
	}
	site.CookiesFor(v.W, v.R).SetLogin("")
	return v.redirect(http.StatusSeeOther, loginPath)
}
