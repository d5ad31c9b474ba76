// Package operator is the web pages of the cluster's operator: nodes, accounts, buckets, reports, activity and settings.
// They have their own short-lived login, with the operator's token or through OpenID Connect (package logins).
package operator

import (
	"embed"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

//go:embed templates
var files embed.FS

// Pages serves the pages of the operator.
type Pages struct {
	*forms.Handler

	s      *node.Service
	logins site.Logins
}

const (
	loginPath   = site.OperatorPath + "/login"
	bucketsPath = site.OperatorPath + "/buckets"
)

// New returns the handler of the pages.
func New(s *node.Service) *Pages {
	parsed, err := site.ParseTemplates(files, "shared.html", template.FuncMap{
		"api": keyPurpose, "accountPath": accountPath, "accountName": accountName, "exactSize": site.FormatQuota,
	})
	if err != nil {
		panic(err) // the templates are part of the program
	}
	p := &Pages{s: s, logins: site.Logins{Accounts: s.Accounts}}
	type do = map[string]func(*forms.Visit) error
	p.Handler = forms.New(forms.Options{
		Name: "operator", Pages: parsed, Now: s.Now, Enter: p.authenticate,
		Address: func(r *http.Request) site.Address { return site.BaseAddress(r, s.Config(), s.Config().PasteBaseURL) },
	}, []forms.Page{
		{Pattern: site.OperatorPath, Show: p.showCluster, Do: do{"hold": p.pauseRebalance, "release": p.resumeRebalance}},
		{Pattern: site.OperatorPath + "/nodes/:name", Show: p.showMember, Do: do{"drain": p.drainMember, "stay": p.abortLeave, "remove": p.removeMember}},
		{Pattern: loginPath, Show: p.showLogin, Do: do{"": p.login}},
		{Pattern: site.OperatorPath + "/logout", Show: redirectToCluster, Do: do{"": p.logout}},
		{Pattern: site.OperatorPath + "/accounts", Show: p.showAccounts, Do: do{"create": p.createAccount}},
		{Pattern: site.OperatorPath + "/accounts/:id", Show: p.showAccount, Do: do{
			"deposit": p.deposit, "change": p.changeAccount, "key": p.createKey, "revoke": p.revokeKey, "undo": p.undoDeletion, "stop": p.stopDeletion,
			"invite": p.invite, "reverse": p.reverseDeposit,
		}},
		{Pattern: site.OperatorPath + "/accounts/:id/delete", Show: p.showDeletion, Do: do{"delete": p.deleteAccount}},
		{Pattern: bucketsPath, Show: p.showBuckets},
		{Pattern: bucketsPath + "/:name", Show: p.showBucket, Do: do{"quota": p.setBucketQuota}},
		{Pattern: site.OperatorPath + "/activity", Show: p.showActivity},
		{Pattern: site.OperatorPath + "/settings", Show: p.showSettings, Do: do{"review": p.reviewSettings, "edit": p.showSettings, "apply": p.applySettings}},
		{Pattern: takedownsPath, Show: p.showTakedowns, Do: do{"block": p.takeDownByURL, "allow": p.undoTakedownByURL, "dismiss": p.dismissReports}},
	})
	return p
}

// IsPage reports whether a path is one of the operator's pages. Paths that begin with /admin/api_
// are not: they belong to PasteWizard.
func IsPage(path string) bool {
	rest, found := strings.CutPrefix(path, site.OperatorPath)
	return found && (rest == "" || rest[0] == '/' && !strings.HasPrefix(rest, "/api_"))
}

// authenticate checks the operator's login, and returns the URL of the login page if there is none. If the setting
// admin_api switches the operator's API off on the public port, these pages do not exist there either.
func (p *Pages) authenticate(v *forms.Visit) (login string, err error) {
	v.Contact = p.s.Settings().Contact
	if !p.s.Settings().AdminAPI {
		return "", &storage.Error{Op: "operator.authenticate", Kind: storage.KindNotFound, Code: errcode.EndpointNotFound}
	}
	c, expires := p.logins.CurrentOperator(v.R)
	if !c.Operator {
		if v.Visitor = p.logins.HeaderInfo(accounts.Caller{}); v.R.URL.Path == loginPath {
			return "", nil
		}
		return loginPath + "?" + url.Values{"to": {v.R.URL.RequestURI()}}.Encode(), nil
	}
	h := p.s.Health()
	v.Caller, v.Visitor, v.Waiting = c, site.OperatorHeaderInfo(v.Now, expires), int64(len(h.Waiting()))
	v.Tabs, v.Numbers = site.OperatorTabs(h)
	return "", nil
}

type loginPage struct {
	Warning  string // about the connection
	Provider string // name of the OpenID Connect provider; "": login is only possible with the token
}

func (p *Pages) showLogin(v *forms.Visit) error {
	return v.Show("login", "Log in as the operator", loginPage{Warning: v.At.LoginWarning(v.R), Provider: p.s.Accounts.ProviderName(accounts.AsOperator)})
}

// tokenPages are PasteWizard's pages that accept the operator's login.
var tokenPages = []string{site.OperatorPath + "/api_tokens", site.OperatorPath + "/api_logs"}

// PathAfterLogin returns the page that follows the operator's login, see [site.PathAfterLogin].
func PathAfterLogin(to string) string {
	return site.PathAfterLogin(to, site.OperatorPath, func(path string) bool {
		return IsPage(path) && path != loginPath || slices.Contains(tokenPages, path)
	})
}

// tokenRefused is the message for a wrong token.
const tokenRefused = "Invalid admin token"

// explainRefusedToken names the right kind of secret if the token has the form of another kind.
func explainRefusedToken(token string) string {
	if advice := accounts.WrongKindAdvice(accounts.KindAdminToken, token); advice != "" {
		return tokenRefused + ": " + advice
	}
	return tokenRefused
}

func (p *Pages) login(v *forms.Visit) error {
	cookie, err := p.s.Accounts.OpenOperatorLogin(v.R.Context(), strings.TrimSpace(v.Field("token")))
	if storage.KindOf(err) == storage.KindUnauthenticated {
		if err := p.s.Limits.Admit(v.R.Context(), limits.RateWrongSecrets, accounts.Caller{}, web.ClientAddr(v.R, p.s.Config().TrustedProxies)); err != nil {
			return err
		}
		return &storage.Error{Op: "operator.login", Kind: storage.KindForbidden, Text: explainRefusedToken(strings.TrimSpace(v.Field("token")))}
	}
	if err != nil {
		return err
	}
	p.s.Operations.RecordLogin(v.R.Context(), "")
	site.CookiesFor(v.W, v.R).SetOperator(cookie, accounts.OperatorLife)
	v.Next, web.RecordOf(v.R).Unchanged = PathAfterLogin(v.Field("to")), true
	return v.Done("You are logged in as the operator")
}

// redirectToCluster answers a GET of the logout, which is where a login leads after an expired session was logged out.
func redirectToCluster(v *forms.Visit) error {
	return site.Redirect(v.W, http.StatusSeeOther, v.Path(site.OperatorPath))
}

func (p *Pages) logout(v *forms.Visit) error {
	site.CookiesFor(v.W, v.R).SetOperator("", 0)
	v.Next, web.RecordOf(v.R).Unchanged = loginPath, true
	return v.Done("You are logged out")
}
