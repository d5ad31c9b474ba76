package pastewizard

import (
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// access is the kind of login that a page needs.
type access uint8

const (
	loginIgnored  access = iota // the session cookie is not read
	loginOptional               // a login is used if there is one
	loginRequired
	adminRequired // the login of an administrator
)

// pageRoute is one method of one page.
type pageRoute struct {
	method, pattern string
	access          access
	do              func(*visit) error
}

func pageRoutes() []pageRoute {
	const get, post = http.MethodGet, http.MethodPost
	return []pageRoute{
		{get, notePattern, loginOptional, (*visit).showNote},
		{post, notePattern, loginOptional, (*visit).openNote},
		{get, "/s/:code", loginOptional, (*visit).followCode},
		{get, loginPath, loginIgnored, (*visit).showLogin},
		{post, loginPath, loginIgnored, (*visit).login},
		{post, logoutPath, loginIgnored, (*visit).logout},
		{get, keysPath, loginRequired, (*visit).showKeys},
		{post, keysPath, loginRequired, (*visit).changeKeys},
		{get, tokensPath, adminRequired, (*visit).showTokens},
		{post, tokensPath, adminRequired, (*visit).changeTokens},
		{get, logsPath, adminRequired, (*visit).showLogs},
		{get, reportPath, loginIgnored, (*visit).showReport},
		{post, reportPath, loginIgnored, (*visit).sendReport},
	}
}

// notePattern is the path of notes. Paste69 uses the same path for its pastes.
const notePattern = "/p/:hash"

// Paths of the pages for logging in and out, and for API tokens and their request log.
const (
	loginPath  = "/login"
	logoutPath = "/logout"
	keysPath   = "/api_keys.php"
	tokensPath = "/admin/api_tokens"
	logsPath   = "/admin/api_logs"
)

// newPageRouter returns the router for the HTML pages.
func (d *Dialect) newPageRouter() *web.Router {
	router := web.NewRouter(accounts.APIPasteWizard, d.WritePageError, func(w http.ResponseWriter, _ *http.Request, _ []string) {
		w.WriteHeader(http.StatusNoContent)
	})
	for _, rt := range pageRoutes() {
		router.Handle(rt.method, rt.pattern, func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
			v := &visit{d: d, w: w, r: r, params: p, at: d.addressOf(r)}
			if r.Method == http.MethodPost && !v.at.IsOwn(r) {
				return &storage.Error{Op: "pastewizard.ServePage", Kind: storage.KindForbidden, Text: site.CrossSite}
			}
			admitted, err := v.authorize(rt.access)
			if err != nil || !admitted {
				return err
			}
			return rt.do(v)
		})
	}
	return router
}

// ServePage answers a request for a page.
func (d *Dialect) ServePage(w http.ResponseWriter, r *http.Request) { d.pageRouter.ServeHTTP(w, r) }

// adminsOnly is the message for users on a page for administrators.
const adminsOnly = "This page is for administrators"

// WritePageError writes an error as a page.
func (d *Dialect) WritePageError(w http.ResponseWriter, r *http.Request, err error) {
	status, message := explain(err)
	switch status {
	case http.StatusUnauthorized:
		status = http.StatusForbidden // 401 needs WWW-Authenticate, but pages take credentials from a form
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		web.SetRetryAfter(w.Header(), err)
	}
	v := &visit{d: d, w: w, r: r, at: d.addressOf(r)}
	_ = v.identify() // on failure, the page is shown without the user's name
	if d.pages.frame.ShowProblem(w, r, v.siteData(), site.Problem{Status: status, Message: message}, err) != nil {
		w.WriteHeader(http.StatusInternalServerError)
	}
}

// visit is one request for a page.
type visit struct {
	d       *Dialect
	w       http.ResponseWriter
	r       *http.Request
	params  httprouter.Params
	at      site.Address
	caller  accounts.Caller // who is logged in; zero for nobody
	expires int64           // end of the operator's login in Unix milliseconds; 0: caller is no operator
}

func (v *visit) service() *node.Service { return v.d.s }

func (v *visit) isHead() bool { return v.r.Method == http.MethodHead }

func (v *visit) addr() netip.Addr {
	return web.ClientAddr(v.r, v.service().Config().TrustedProxies)
}

// authorize reads the login and checks that it suffices for the page. It returns
// false without an error if it has redirected the browser to the login page.
func (v *visit) authorize(need access) (admitted bool, err error) {
	if need == loginIgnored {
		return true, nil
	}
	if err := v.identify(); err != nil {
		return false, err
	}
	if need == adminRequired && !v.caller.Can(meta.TokenAdmin) && v.service().Settings().AdminAPI {
		if c, expires := v.logins().Operator(v.r); c.Operator {
			v.caller, v.expires = c, expires
			return true, nil
		}
	}
	switch {
	case need == loginOptional:
	case v.caller.Account == "":
		return false, v.redirect(v.redirectStatus(), loginPath+"?"+url.Values{"to": {v.r.URL.Path}}.Encode())
	case !v.caller.Can(meta.TokenRead) && !v.caller.Can(meta.TokenWrite):
		return false, refused(storage.KindForbidden, insufficientScope)
	case need == adminRequired && !v.caller.Can(meta.TokenAdmin):
		return false, refused(storage.KindForbidden, adminsOnly)
	}
	return true, nil
}

// redirectStatus returns 303 after a POST, so that the browser follows with GET,
// and 302 otherwise.
func (v *visit) redirectStatus() int {
	if v.r.Method == http.MethodPost {
		return http.StatusSeeOther
	}
	return http.StatusFound
}

// redirect responds with a redirect to another route of this site.
func (v *visit) redirect(status int, route string) error {
	h := v.w.Header()
	site.SetHeaders(h)
	h.Del("Content-Type")
	h.Set("Cache-Control", "no-store") // as in earlier releases
	h.Set("Location", v.at.Prefix+route)
	h.Set("Content-Length", "0")
	v.w.WriteHeader(status)
	return nil
}

// siteData returns the data for the layout that all pages share, such as the header and footer.
func (v *visit) siteData() site.Site {
	shown := site.Site{Base: v.at.Base, Now: v.service().Now(), Reports: v.service().Abuse.Open(), Contact: v.service().Settings().Contact, Visitor: v.logins().Visitor(v.caller)}
	if v.expires != 0 {
		shown.Visitor = site.OperatorVisitor(shown.Now, v.expires)
	}
	return shown
}

// buildPage builds the site.Page for the template `name`: the page's own data, plus the shared header and navigation.
func (v *visit) buildPage(name, title string, body any) site.Page {
	f := site.Page{Site: v.siteData(), Name: name, Title: title, Body: body}
	switch {
	case name != "keys" && name != "tokens" && name != "logs" && name != "revoked":
	case v.caller.Operator:
		f.Tabs, f.Numbers = site.OperatorTabs(v.service().Health())
	default:
		f.Tabs = site.Tabs(v.caller)
	}
	return f
}

func (v *visit) render(name, title string, body any) error {
	return v.renderAs(http.StatusOK, name, title, body)
}

func (v *visit) renderAs(status int, name, title string, body any) error {
	page := v.buildPage(name, title, body)
	page.Status = status
	return v.d.pages.show(v.w, v.r, page)
}

// pageFormMax is the largest body of a form, in bytes.
const pageFormMax = 64 << 10

// form reads the fields of a form in the body.
func (v *visit) form() (fields, error) {
	body, _, err := readBody(v.r, pageFormMax, func(int64) (func(), error) { return func() {}, nil })
	if err != nil {
		return nil, err
	}
	return parseBody(v.r.Header.Get("Content-Type"), body)
}

// query reads the fields of a form in the URL.
func (v *visit) query() fields { return parseForm(v.r.URL.RawQuery).dropBlank() }

// dropBlank removes blank fields from f and returns f. Browsers submit every input of a form, even those that
// the user left empty.
func (f fields) dropBlank() fields {
	maps.DeleteFunc(f, func(_ fieldName, v value) bool { return v.kind == valueText && strings.TrimSpace(v.text) == "" })
	return f
}

// addressOf returns the address of the pages: the setting base_url or, if that is empty, the address
// in the request.
func (d *Dialect) addressOf(r *http.Request) site.Address {
	cfg := d.s.Config()
	return site.AddressOf(r, cfg, d.s.Settings().PasteWizard.BaseURL, cfg.PasteBaseURL)
}
