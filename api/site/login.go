package site

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"ringbin/node"
	"ringbin/node/accounts"
	"ringbin/node/health"
	"ringbin/storage"
)

// Names of the login cookies. With the prefix __Host-, browsers accept a cookie only if it is Secure and
// limited to this host. Browsers count plain HTTP to localhost as secure.
const (
	userCookie     = "__Host-ringbin"
	operatorCookie = "__Host-ringbin-operator"
	ticketCookie   = "__Host-ringbin-ticket" // during a login at the OpenID Connect provider
)

// LoginCookie returns the value of the user's login cookie, or "".
func LoginCookie(r *http.Request) string { return cookieOf(r, userCookie) }

func cookieOf(r *http.Request, name string) string {
	cookie, err := r.Cookie(name)
	if err != nil {
		return ""
	}
	return cookie.Value
}

// SetLogin sets the cookie of a user's login; "" deletes it.
func SetLogin(w http.ResponseWriter, value string) {
	cookie := &http.Cookie{Name: userCookie, Value: value, Path: "/", HttpOnly: true, Secure: true, SameSite: http.SameSiteLaxMode}
	if value == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(w, cookie)
}

// SetOperatorLogin sets the cookie of the operator's login, valid for the duration `life`. An empty value deletes it.
func SetOperatorLogin(w http.ResponseWriter, value string, life time.Duration) {
	cookie := &http.Cookie{
		Name: operatorCookie, Value: value, Path: "/", MaxAge: int(life.Seconds()), HttpOnly: true, Secure: true, SameSite: http.SameSiteStrictMode,
	}
	if value == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(w, cookie)
}

// TicketCookie returns the ticket of the OpenID Connect login that this browser has begun, or "".
func TicketCookie(r *http.Request) string { return cookieOf(r, ticketCookie) }

// SetTicket sets the cookie that tracks an OpenID Connect login in progress; "" deletes it. It is SameSite=Lax,
// because the browser would not send a Strict cookie when it returns from the provider's site.
func SetTicket(w http.ResponseWriter, value string) {
	cookie := &http.Cookie{
		Name: ticketCookie, Value: value, Path: "/", MaxAge: int(accounts.TicketLife.Seconds()), HttpOnly: true, Secure: true, SameSite: http.SameSiteLaxMode,
	}
	if value == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(w, cookie)
}

// AfterLogin returns the page to open after a login: the URL `to` if isPage accepts its path, or else `home`.
// `to` is untrusted, since anybody can write a link to the login page. Browsers resolve ".." in a redirect,
// however it is escaped, so isPage gets the resolved path.
func AfterLogin(to, home string, isPage func(route string) bool) string {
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

// newKeyCookie carries a new API key from the form that made it to the page that shows it once. The route of
// that page is appended to the name, so that no other page shows the key. The prefix __Host- keeps other hosts
// in the same domain from setting this cookie.
const (
	newKeyCookie  = "__Host-ringbin-new-key"
	newKeySeconds = 60
)

// KeepSecret passes a new key to the page at `route` in a short-lived cookie. It ignores any query in `route`.
func KeepSecret(w http.ResponseWriter, route, secret string) {
	route, _, _ = strings.Cut(route, "?")
	http.SetCookie(w, newKeyAt(route, secret, newKeySeconds))
}

func newKeyAt(route, secret string, seconds int) *http.Cookie {
	return &http.Cookie{
		Name: newKeyCookie + strings.ReplaceAll(route, "/", "."), Value: url.QueryEscape(secret), Path: "/", MaxAge: seconds, HttpOnly: true, Secure: true,
		SameSite: http.SameSiteStrictMode,
	}
}

// TakeSecret returns the key from KeepSecret and deletes it from the browser, or returns "".
func TakeSecret(w http.ResponseWriter, r *http.Request) string {
	gone := newKeyAt(r.URL.Path, "", -1)
	secret, err := url.QueryUnescape(cookieOf(r, gone.Name))
	if err != nil || secret == "" {
		return ""
	}
	http.SetCookie(w, gone)
	return secret
}

// Logins identifies the sender of a request by its login cookie. It returns a Caller, whose rights package
// accounts decides.
type Logins struct{ Accounts *accounts.Service }

// User returns the user who is logged in, or the zero Caller. The error says why this node could
// not check the login.
func (l Logins) User(ctx context.Context, r *http.Request) (accounts.Caller, error) {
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

// Operator checks the operator's login cookie. If it is valid, it returns the operator's Caller and the time
// when the login expires, in Unix milliseconds. Otherwise it returns the zero Caller.
func (l Logins) Operator(r *http.Request) (c accounts.Caller, ends int64) {
	cookie := cookieOf(r, operatorCookie)
	if cookie == "" {
		return accounts.Caller{}, 0
	}
	c, ends, err := l.Accounts.OperatorLogin(cookie)
	if err != nil {
		return accounts.Caller{}, 0
	}
	return c, ends
}

// Visitor is the logged-in person, as the page header shows them.
type Visitor struct {
	Name string // "": nobody
	Note string // the balance, or how long the login lasts; may be empty

	Own, Out       string // paths of the account page, and of the form for logging out
	Home, HomeName string // the link to the page that follows a login

	Provider string // name of the OpenID Connect provider for users; "": there is none
}

// Tab is a link in the navigation row below the page header.
type Tab struct{ Path, Name string }

// DashboardPath is the first page of a user.
const DashboardPath = "/dashboard"

// OperatorPath is the first page of the operator.
const OperatorPath = "/admin"

// Visitor describes a user for the page header. An anonymous visitor also gets the link to the dashboard,
// which then asks for a login.
func (l Logins) Visitor(c accounts.Caller) Visitor {
	v := Visitor{Home: DashboardPath, HomeName: "Dashboard", Provider: l.Accounts.ProviderName(accounts.AsUser)}
	if c.Account == "" {
		return v
	}
	v.Name, v.Own, v.Out = "somebody", DashboardPath+"/account", "/logout"
	if a, err := l.Accounts.ByID(c.Account); err == nil {
		if name := strings.TrimSpace(a.Name); name != "" {
			v.Name = name
		}
		if c.May(accounts.Spend) {
			v.Note = Money(a.BalanceCents)
		}
	}
	return v
}

// OperatorVisitor describes the operator, whose login ends at a time in Unix milliseconds.
func OperatorVisitor(now, ends int64) Visitor {
	return Visitor{
		Name: "Operator", Note: span(ends-now, "ends now", "%s left"), Own: OperatorPath, Out: OperatorPath + "/logout", Home: OperatorPath, HomeName: "Cluster",
	}
}

// Tabs returns the pages that a user may open.
func Tabs(c accounts.Caller) []Tab {
	tabs := []Tab{{DashboardPath, "Overview"}}
	for _, t := range []struct {
		need accounts.Act
		tab  Tab
	}{
		{accounts.See, Tab{DashboardPath + "/files", "Files and pastes"}},
		{accounts.See, Tab{DashboardPath + "/links", "Links"}},
		{accounts.UseBins, Tab{DashboardPath + "/bins", "JSON"}},
		{accounts.UseBuckets, Tab{DashboardPath + "/buckets", "Buckets"}},
		{accounts.See, Tab{DashboardPath + "/keys", "Keys"}},
		{accounts.Spend, Tab{DashboardPath + "/money", "Billing"}},
	} {
		if c.May(t.need) {
			tabs = append(tabs, t.tab)
		}
	}
	tabs = append(tabs, Tab{DashboardPath + "/account", "Account"})
	if c.Can(accounts.TokenAdmin) {
		tabs = append(tabs, tokenTabs...)
	}
	return tabs
}

// tokenTabs are the tabs of PasteWizard's admin pages, for users with the scope accounts.TokenAdmin. The
// operator reaches these pages by links on the pages "Accounts" and "Activity".
var tokenTabs = []Tab{{"/admin/api_tokens", "All tokens"}, {"/admin/api_logs", "Requests with tokens"}}

// OperatorTabs returns the operator's tabs, and the counts to show beside them, which it takes from a health report.
func OperatorTabs(h node.Health) (tabs []Tab, numbers map[string]int64) {
	const reports = OperatorPath + "/takedowns"
	for _, r := range h.Reasons {
		if r.Code == health.CodeReports {
			numbers = map[string]int64{reports: r.Count}
		}
	}
	return []Tab{
		{OperatorPath, "Cluster"},
		{OperatorPath + "/accounts", "Accounts"},
		{reports, "Reports"},
		{OperatorPath + "/activity", "Activity"},
		{OperatorPath + "/settings", "Settings"},
	}, numbers
}
