package site

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// PathAfterLogin returns the page to open after a login: the URL `to` if isPage accepts its path, or else `home`.
// `to` is untrusted, since anybody can write a link to the login page. Browsers resolve ".." in a redirect,
// however it is escaped, so isPage gets the resolved path.
func PathAfterLogin(to, home string, isPage func(route string) bool) string {
	u, err := url.Parse(to)
	if err != nil || u.Host != "" {
		return home
	}
	route := path.Clean(u.Path)
	if !isPage(route) {
		return home
	}
	return (&url.URL{Path: route, RawQuery: u.RawQuery}).String()
}

// publicPage matches the front page, other pages of one path segment, pastes, and the statistics of short links. It
// must match nothing that redirects to another site, as short links do.
var publicPage = regexp.MustCompile(`^/(|((p|s|share)/)?[\w-]{1,32}(\.[\w.+-]+)?|(u|url)/[\w-]+/stats)$`)

// IsPublicPage reports whether a login may return to a page that does not redirect anonymous visitors to the login.
func IsPublicPage(route string) bool {
	return publicPage.MatchString(route) && !slices.Contains([]string{loginPath, "/logout", OperatorPath}, route)
}

const loginPath = "/login"

// publicParameters select what a public page shows. Other parameters can hold a key, which no page may repeat.
var publicParameters = []string{"view", "from", "link", "start_date", "end_date"}

// loginLink returns the route of the header's link to the login, which leads back to the page of the request.
func loginLink(r *http.Request) string {
	to := pageToReturnTo(r)
	if to == "" || to == "/" { // the front page's own link returns to its form
		return loginPath
	}
	return loginPath + "?" + url.Values{"to": {to}}.Encode()
}

func pageToReturnTo(r *http.Request) string {
	query := r.URL.Query()
	if isCurrentTab(r.URL.Path, loginPath) {
		return query.Get("to")
	}
	if r.Method == http.MethodPost || !IsPublicPage(r.URL.Path) {
		return ""
	}

	maps.DeleteFunc(query, func(name string, _ []string) bool { return !slices.Contains(publicParameters, name) })
	return (&url.URL{Path: r.URL.Path, RawQuery: query.Encode()}).String()
}

// InvitationSite returns the value of [accounts.NewInvitation].SiteURL for an operator's request to the public port.
// With plain-http and no configured address, it is the one that the operator uses, because a node in a container
// knows neither the machine's name nor the published port.
func InvitationSite(r *http.Request, s *node.Service) string {
	cfg := s.Config()
	isConfigured := cfg.PasteBaseURL != "" || s.Settings().PasteWizard.BaseURL != ""
	if !cfg.PlainHTTP || isConfigured || web.IsLoopbackHost(r.Host) {
		return ""
	}

	return web.BaseURL(r, cfg.TrustedProxies, cfg.BehindTLS)
}

// Logins identifies the sender of a request by the login cookie. It leaves permission checks to package accounts.
type Logins struct{ Accounts *accounts.Service }

// CurrentUser returns the user who is logged in, or the zero Caller. The error says why this node could
// not check the login.
func (l Logins) CurrentUser(ctx context.Context, r *http.Request) (accounts.Caller, error) {
	cookie := LoginCookie(r)
	if cookie == "" {
		return accounts.Caller{}, nil
	}
	c, err := l.Accounts.Session(ctx, cookie)
	if storage.KindOf(err) == storage.KindUnauthenticated {
		err = nil
	}
	return c, err
}

// CurrentOperator checks the operator's login cookie. If it is valid, it returns the operator's Caller and the time
// when the login expires, in Unix milliseconds. Otherwise it returns the zero Caller.
func (l Logins) CurrentOperator(r *http.Request) (c accounts.Caller, expires int64) {
	cookie := cookieValue(r, operatorCookie)
	if cookie == "" {
		return accounts.Caller{}, 0
	}
	c, expires, err := l.Accounts.OperatorLogin(r.Context(), cookie)
	if err != nil {
		return accounts.Caller{}, 0
	}
	return c, expires
}

// Visitor is the logged-in person, as the page header shows them.
type Visitor struct {
	Name string // "": nobody
	Note string // the balance, or how long the login lasts; may be empty

	Own, Out       string // paths of the account page, and of the form for logging out
	Home, HomeName string // the link to the page that follows a login

	Billing      bool // billing is on, or the account has or had money
	BucketsFirst bool // the server is private, and the login may use buckets

	Provider string // name of the OpenID Connect provider for users; "": there is none

	EmailLogin, SignUp bool // what a visitor can request a link for
}

// Tab is a link in the navigation row below the page header.
type Tab struct{ Path, Name string }

// DashboardPath is the start page for logged-in users.
const DashboardPath = "/dashboard"

// OperatorPath is the start page for the cluster's operator.
const OperatorPath = "/admin"

// HeaderInfo returns what the page header shows about the user c. Anonymous visitors get a link to the dashboard
// too; it leads them to the login page.
func (l Logins) HeaderInfo(c accounts.Caller) Visitor {
	v := Visitor{Home: DashboardPath, HomeName: "Dashboard", Provider: l.Accounts.ProviderName(accounts.AsUser)}
	mode := l.Accounts.EmailLoginMode()
	v.EmailLogin, v.SignUp = mode.IsOn(), mode == meta.EmailLoginSignUp
	if c.Account == "" {
		return v
	}
	v.Name, v.Own, v.Out = "Account", DashboardPath+"/account", "/logout"
	v.BucketsFirst = l.Accounts.IsPrivateServer() && c.May(accounts.UseBuckets)
	if a, err := l.Accounts.ByID(c.Account); err == nil {
		if name := strings.TrimSpace(a.Name); name != "" {
			v.Name = name
		}
		showsBalance := l.Accounts.IsBillingOn() || a.BalanceCents != 0
		v.Billing = showsBalance || a.DepositedCents != 0
		if showsBalance && c.May(accounts.Spend) {
			v.Note = FormatMoney(a.BalanceCents)
		}
	}
	return v
}

// OperatorHeaderInfo returns what the page header shows about the logged-in operator. The session expires at
// `expires`. Both times are in Unix milliseconds.
func OperatorHeaderInfo(now, expires int64) Visitor {
	return Visitor{
		Name: "Operator", Note: formatApproximate(expires-now, "ends now", "%s left"), Own: OperatorPath, Out: OperatorPath + "/logout", Home: OperatorPath, HomeName: "Cluster",
	}
}

// UserTabs returns the pages that a user may open.
func UserTabs(c accounts.Caller, v Visitor) []Tab {
	tabs := []Tab{{DashboardPath, "Overview"}}
	for _, t := range []struct {
		need accounts.Permission
		tab  Tab
	}{
		{accounts.See, Tab{DashboardPath + "/files", "Files and pastes"}},
		{accounts.See, Tab{DashboardPath + "/links", "Links"}},
		{accounts.UseBins, Tab{DashboardPath + "/bins", "JSON"}},
		{accounts.UseBuckets, Tab{DashboardPath + "/buckets", "Buckets"}},
		{accounts.See, Tab{DashboardPath + "/keys", "Keys"}},
	} {
		if t.need == accounts.UseBuckets && v.BucketsFirst {
			tabs = slices.Insert(tabs, 1, t.tab)
		} else if c.May(t.need) {
			tabs = append(tabs, t.tab)
		}
	}
	if v.Billing && c.May(accounts.Spend) {
		tabs = append(tabs, Tab{DashboardPath + "/money", "Billing"})
	}
	tabs = append(tabs, Tab{DashboardPath + "/account", "Account"})
	if c.Can(meta.TokenAdmin) {
		tabs = append(tabs, tokenTabs...)
	}
	return tabs
}

// tokenTabs are the navigation links to the admin pages for API tokens. Only users with the scope
// meta.TokenAdmin see them. The cluster's operator has links on the pages "Accounts" and "Activity" instead.
var tokenTabs = []Tab{{"/admin/api_tokens", "All tokens"}, {"/admin/api_logs", "Requests with tokens"}}

// OperatorTabs returns the navigation links of the operator's pages, and the counts to show beside them, by
// path. The only count is the number of open abuse reports, which it takes from h.
func OperatorTabs(h health.Health) (tabs []Tab, numbers map[string]int64) {
	const reports = OperatorPath + "/takedowns"
	for _, r := range h.Reasons {
		if r.Code == health.CodeReports {
			numbers = map[string]int64{reports: r.Count}
		}
	}
	return []Tab{
		{OperatorPath, "Cluster"},
		{OperatorPath + "/accounts", "Accounts"},
		{OperatorPath + "/buckets", "Buckets"},
		{reports, "Reports"},
		{OperatorPath + "/activity", "Activity"},
		{OperatorPath + "/settings", "Settings"},
	}, numbers
}
