// Package logins serves the logins that need no key: by a one-time link, and by OpenID Connect for users and for the
// operator. It sets the same cookies as the logins with a key or a token. Package accounts decides who gets in.
package logins

import (
	"cmp"
	"embed"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

//go:embed templates
var files embed.FS

// Paths of this package. callbackPath must never change, because operators register it with their
// OpenID Connect provider.
const (
	userPath     = "/login/oidc"
	operatorPath = userPath + "/operator"
	connectPath  = userPath + "/connect"
	callbackPath = userPath + "/callback"
)

// toMax limits the length in bytes of the link to open after a login, as JSON. The link is stored in the
// ticket (the state of a pending login), which has to fit into a cookie of 4,096 bytes.
const toMax = 2200

// After returns the page to open after a login. The argument `to` is the requested page, and is not trusted.
type After func(to string) string

// Pages serves the logins by link and through the OpenID Connect provider.
type Pages struct {
	*web.Router

	s      *node.Service
	logins site.Logins
	pages  *site.Pages
	after  map[accounts.Purpose]After
}

// New returns the handler of the paths for which IsPage is true.
func New(s *node.Service, afterUser, afterOperator After) *Pages {
	parsed, err := site.ParseTemplates(files, "", nil)
	if err != nil {
		panic(err) // the templates are part of the program
	}
	p := &Pages{s: s, logins: site.Logins{Accounts: s.Accounts}, pages: parsed, after: map[accounts.Purpose]After{
		accounts.AsUser: afterUser, accounts.AsOperator: afterOperator,
		accounts.ToConnect: func(string) string { return site.DashboardPath + "/keys" },
	}}
	p.Router = web.NewRouter("logins", p.WriteError, web.RespondToOptions)
	p.Handle(http.MethodGet, userPath, web.NoBody, p.loginHandler(accounts.AsUser))
	p.Handle(http.MethodGet, operatorPath, web.NoBody, p.loginHandler(accounts.AsOperator))
	p.Handle(http.MethodPost, connectPath, web.FixedLimit(linkFormMax), p.startLinkingIdentity)
	p.Handle(http.MethodGet, callbackPath, web.NoBody, p.finishLogin)
	p.addLinkRoutes()
	return p
}

// IsPage reports whether a path belongs to this package.
func IsPage(path string) bool {
	return slices.Contains([]string{emailPath, signUpPath, accounts.LoginLinkPath, userPath}, path) || strings.HasPrefix(path, userPath+"/")
}

func (p *Pages) siteAddress(r *http.Request) site.Address {
	return site.BaseAddress(r, p.s.Config(), p.s.Config().PasteBaseURL, p.s.Settings().PasteWizard.BaseURL)
}

// loginHandler returns the handler that redirects to the provider. Login pages reach it by a link. A form would
// not work: browsers apply the CSP directive form-action 'self' also to the redirect to the provider.
func (p *Pages) loginHandler(purpose accounts.Purpose) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, _ httprouter.Params) error {
		query, base := r.URL.Query(), p.siteAddress(r).Base
		// If the request came in under another host name, redirect to the site's configured address first.
		// The provider returns the browser to that address, so the login's state cookie must be set there.
		// The parameter "moved" prevents a redirect loop behind a proxy that rewrites the Host header.
		if here := site.BaseAddress(r, p.s.Config()).Base; !strings.HasPrefix(base+"/", here+"/") && !query.Has("moved") {
			query.Set("moved", "1")
			return site.Redirect(w, http.StatusSeeOther, base+r.URL.Path+"?"+query.Encode())
		}
		to := p.requestedPage(r, purpose)
		location, err := p.beginLogin(w, r, accounts.Caller{}, purpose, to)
		if err != nil {
			return p.showLoginError(w, r, accounts.Ticket{Purpose: purpose, To: to}, err)
		}
		return site.Redirect(w, http.StatusSeeOther, location)
	}
}

// requestedPage returns the page to open after a login, which the query's parameter "to" names.
func (p *Pages) requestedPage(r *http.Request, purpose accounts.Purpose) string {
	to := p.after[purpose](r.URL.Query().Get("to"))
	if encoded, err := json.Marshal(to); err != nil || len(encoded) > toMax {
		return p.after[purpose]("")
	}
	return to
}

// startLinkingIdentity starts linking the user's account to an identity at the provider. The account page sends
// it as a form, not a link, so that other sites can't trigger it.
func (p *Pages) startLinkingIdentity(w http.ResponseWriter, r *http.Request, _ httprouter.Params) error {
	form, err := p.readForm(r)
	if err != nil {
		return err
	}
	c, err := p.logins.CurrentUser(r.Context(), r)
	if err != nil {
		return err
	}
	if err := forms.AccountTerms(c, p.logins.HeaderInfo(c)).Check(form); err != nil && c.Account != "" {
		return p.showLoginError(w, r, accounts.Ticket{Purpose: accounts.ToConnect}, err)
	}

	location, err := p.beginLogin(w, r, c, accounts.ToConnect, p.after[accounts.ToConnect](""))
	if err != nil {
		return p.showLoginError(w, r, accounts.Ticket{Purpose: accounts.ToConnect}, err)
	}
	return p.redirectWithRefresh(w, r, p.logins.HeaderInfo(c), "Redirecting to "+p.s.Accounts.ProviderName(accounts.ToConnect), location)
}

// beginLogin stores the state of a new login (its ticket) in a cookie, and returns the provider's login URL.
func (p *Pages) beginLogin(w http.ResponseWriter, r *http.Request, c accounts.Caller, purpose accounts.Purpose, to string) (location string, err error) {
	at := p.siteAddress(r)
	if at.Untrusted {
		return "", &storage.Error{Op: "logins.beginLogin", Kind: storage.KindForbidden, Code: codePlainHTTP}
	}
	ticket, location, err := p.s.Accounts.BeginLogin(r.Context(), c, purpose, to, at.Base+callbackPath)
	if err == nil {
		site.CookiesFor(w, r).SetTicket(ticket)
	}
	return location, err
}

// finishLogin finishes a login when the provider redirects the browser back. If the request does not
// match the cookie of the pending login, callback fails but keeps the cookie. That login may be
// running in another tab, and a third party must not be able to cancel it with a link.
func (p *Pages) finishLogin(w http.ResponseWriter, r *http.Request, _ httprouter.Params) error {
	ctx, query := r.Context(), r.URL.Query()
	t, err := p.s.Accounts.OpenTicket(site.TicketCookie(r), query)
	if err != nil {
		return err
	}
	site.CookiesFor(w, r).SetTicket("")
	var c accounts.Caller
	if t.Purpose == accounts.ToConnect {
		if c, err = p.logins.CurrentUser(ctx, r); err != nil {
			return p.showLoginError(w, r, t, err)
		}
	}
	cookie, who, err := p.s.Accounts.FinishLogin(ctx, c, t, query)
	if err != nil {
		if t.Purpose == accounts.AsOperator && storage.CodeOf(err) == errcode.RoleMissing {
			site.CookiesFor(w, r).SetOperator("", 0)
		}
		return p.showLoginError(w, r, t, err)
	}
	next := p.siteAddress(r).Prefix + t.To
	switch t.Purpose {
	case accounts.AsOperator:
		p.s.Operations.RecordLogin(ctx, who)
		site.CookiesFor(w, r).SetOperator(cookie, accounts.OperatorLife)
		return p.redirectWithRefresh(w, r, site.OperatorHeaderInfo(0, accounts.OperatorLife.Milliseconds()), "You are logged in", next)
	case accounts.AsUser:
		site.CookiesFor(w, r).SetLogin(cookie)
	case accounts.ToConnect: // the user keeps the current session
		connected := "The " + p.s.Accounts.ProviderName(t.Purpose) + " login of " + who + " is connected to this account"
		site.CookiesFor(w, r).SetOutcome(t.To, site.Outcome{Message: connected})
	}
	return site.Redirect(w, http.StatusSeeOther, next)
}

// redirectWithRefresh sends the browser to a URL by a page with a Refresh header instead of a redirect. The
// browser treats that as a new navigation that starts on this site. So the CSP directive
// form-action does not block it, and the browser sends the operator's SameSite=Strict cookie.
func (p *Pages) redirectWithRefresh(w http.ResponseWriter, r *http.Request, visitor site.Visitor, title, location string) error {
	w.Header().Set("Refresh", "0; url="+location)
	return p.pages.Show(w, r, site.Page{Site: p.siteData(r, visitor), Name: "onward", Title: title, Body: struct{ Title, Location string }{title, location}})
}

func (p *Pages) siteData(r *http.Request, visitor site.Visitor) site.Site {
	return site.Site{Base: p.siteAddress(r).Base, Now: p.s.Now(), Contact: p.s.Settings().Contact, Offer: site.OfferOf(p.s.Settings()), Visitor: visitor}
}

// WriteError responds with the page of an error.
func (p *Pages) WriteError(w http.ResponseWriter, r *http.Request, err error) {
	if p.showLoginError(w, r, accounts.Ticket{To: p.pageAfterLink(r)}, err) != nil {
		w.WriteHeader(http.StatusInternalServerError)
	}
}

// refusedPage explains why a login has failed, and leads back to its start.
type refusedPage struct {
	Message       string
	Back, BackFor string // the link, and its text
	RequestID     string
}

func (p *Pages) showLoginError(w http.ResponseWriter, r *http.Request, t accounts.Ticket, err error) error {
	web.RecordOf(r).Err = err
	frame := p.siteData(r, p.logins.HeaderInfo(accounts.Caller{}))
	back, backFor := "/login", "Back to login"
	switch t.Purpose {
	case accounts.AsOperator:
		back = site.OperatorPath + "/login"
	case accounts.ToConnect:
		back, backFor, t.To = site.DashboardPath+"/account", "Back to your account", ""
	case accounts.AsUser:
	}
	back += onwardQuery(t.To)
	status, message := explainLoginError(err, t.Purpose, cmp.Or(frame.Visitor.Provider, "The provider"))
	if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable {
		web.SetRetryAfter(w.Header(), err)
	}
	return p.pages.Show(w, r, site.Page{Site: frame, Name: "refused", Title: "Login failed", Status: status, Body: refusedPage{
		Message: message, Back: frame.Path(back), BackFor: backFor, RequestID: w.Header().Get("X-Request-Id"),
	}})
}
