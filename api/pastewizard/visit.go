package pastewizard

import (
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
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

// pageRoute is one page, with its handlers for GET and POST. Either may be nil.
type pageRoute struct {
	pattern    string
	access     access
	show, post func(*visit) error
}

func pageRoutes() []pageRoute {
	return []pageRoute{
		{notePattern, loginOptional, (*visit).showNote, (*visit).submitNoteForm},
		{"/s/:code", loginOptional, (*visit).redirectShortCode, nil},
		{loginPath, loginIgnored, (*visit).showLogin, (*visit).login},
		{logoutPath, loginIgnored, nil, (*visit).logout},
		{keysPath, loginRequired, (*visit).showTokens, (*visit).submitTokenForm},
		{tokensPath, adminRequired, (*visit).showTokens, (*visit).submitTokenForm},
		{logsPath, adminRequired, (*visit).showLogs, nil},
		{reportPath, loginIgnored, (*visit).showReport, (*visit).submitReport},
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

// newPageHandler returns the handler of the HTML pages.
func (d *Dialect) newPageHandler() *forms.Handler {
	var all []forms.Page
	for _, rt := range pageRoutes() {
		all = append(all, forms.Page{
			Pattern: rt.pattern, Show: d.requireLogin(rt.access, rt.show), Post: d.requireLogin(rt.access, rt.post),
			PostActions: slices.Sorted(maps.Keys(tokenActions(rt.pattern))),
		})
	}
	return forms.New(forms.Options{
		Name: accounts.APIPasteWizard, Pages: d.pages.frame, Address: d.siteAddress, Now: d.s.Now, Enter: d.fillPageFooter, WriteError: d.WritePageError,
	}, all)
}

// fillPageFooter fills in the footer of a page. The pages differ in the login that they need, so guard reads it.
func (d *Dialect) fillPageFooter(v *forms.Visit) (login string, err error) {
	v.Reports, v.Contact = true, d.s.Settings().Contact
	v.Offer = site.OfferOf(d.s.Settings())
	v.Visitor = site.Logins{Accounts: d.s.Accounts}.HeaderInfo(v.Caller)
	return "", nil
}

// requireLogin returns a handler that calls handle if the visitor's login suffices. It returns nil if handle is nil.
func (d *Dialect) requireLogin(need access, handle func(*visit) error) func(*forms.Visit) error {
	if handle == nil {
		return nil
	}
	return func(entered *forms.Visit) error {
		v := &visit{Visit: entered, d: d}
		if admitted, err := v.authorize(need); err != nil || !admitted {
			return err
		}
		return handle(v)
	}
}

// ServePage answers a request for a page.
func (d *Dialect) ServePage(w http.ResponseWriter, r *http.Request) { d.forms.ServeHTTP(w, r) }

// adminsOnly is the message for users on a page for administrators.
const adminsOnly = "This page is for administrators"

// WritePageError writes an error as a page.
func (d *Dialect) WritePageError(w http.ResponseWriter, r *http.Request, err error) {
	status, message := errorResponse(err)
	switch status {
	case http.StatusUnauthorized:
		status = http.StatusForbidden // 401 needs WWW-Authenticate, but pages take credentials from a form
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		web.SetRetryAfter(w.Header(), err)
	}
	v := &visit{Visit: d.forms.NewVisit(w, r, nil), d: d}
	_, _ = d.fillPageFooter(v.Visit) // never fails
	_ = v.loadLogin()                // on failure, the page is shown without the user's name
	if d.pages.frame.ShowError(w, r, v.Site, site.Problem{Status: status, Message: web.WithDetail(message, err)}, err) != nil {
		w.WriteHeader(http.StatusInternalServerError)
	}
}

// visit is one request for a page.
type visit struct {
	*forms.Visit

	d *Dialect
}

func (v *visit) service() *node.Service { return v.d.s }

func (v *visit) isHead() bool { return v.R.Method == http.MethodHead }

func (v *visit) clientAddr() netip.Addr {
	return web.ClientAddr(v.R, v.service().Config().TrustedProxies)
}

// authorize reads the login and checks that it suffices for the page. It returns
// false without an error if it has redirected the browser to the login page.
func (v *visit) authorize(need access) (admitted bool, err error) {
	if need == loginIgnored {
		return true, nil
	}
	if err := v.loadLogin(); err != nil {
		return false, err
	}
	if need == adminRequired && !v.Caller.Can(meta.TokenAdmin) && v.service().Settings().AdminAPI {
		if c, expires := v.logins().CurrentOperator(v.R); c.Operator {
			v.Caller, v.Visitor = c, site.OperatorHeaderInfo(v.Now, expires)
			v.Tabs, v.Numbers = site.OperatorTabs(v.service().Health())
			return true, nil
		}
	}
	switch {
	case need == loginOptional:
		return true, nil
	case v.Caller.Account == "":
		return false, v.redirect(v.redirectStatus(), loginPath+"?"+url.Values{"to": {v.R.URL.RequestURI()}}.Encode())
	}
	if err := checkPageScopes(v.Caller, need); err != nil {
		return false, err
	}
	v.Tabs = site.UserTabs(v.Caller, v.Visitor)
	return true, nil
}

// checkPageScopes refuses a login that lacks the scopes for a page.
func checkPageScopes(c accounts.Caller, need access) error {
	switch {
	case !c.Can(meta.TokenRead) && !c.Can(meta.TokenWrite):
		return clientError(storage.KindForbidden, needsScope+meta.TokenRead)
	case need == adminRequired && !c.Can(meta.TokenAdmin):
		return clientError(storage.KindForbidden, adminsOnly)
	}
	return nil
}

// redirectStatus returns 303 after a POST, so that the browser follows with GET,
// and 302 otherwise.
func (v *visit) redirectStatus() int {
	if v.R.Method == http.MethodPost {
		return http.StatusSeeOther
	}
	return http.StatusFound
}

// redirect responds with a redirect to another route of this site.
func (v *visit) redirect(status int, route string) error {
	h := v.W.Header()
	site.SetPageHeaders(h)
	h.Del("Content-Type")
	h.Set("Cache-Control", "no-store") // as in earlier releases
	h.Set("Location", v.At.Prefix+route)
	h.Set("Content-Length", "0")
	v.W.WriteHeader(status)
	return nil
}

func (v *visit) render(name, title string, body any) error {
	return v.renderWithStatus(http.StatusOK, name, title, body)
}

func (v *visit) renderWithStatus(status int, name, title string, body any) error {
	page := v.NewPage(name, title, body)
	page.Status = status
	return v.d.pages.show(v.W, v.R, page)
}

// pageFormMax is the largest body of a form, in bytes.
const pageFormMax = 64 << 10

// readForm reads the fields of a form in the body.
func (v *visit) readForm() (fields, error) {
	body, _, err := readBody(v.R, pageFormMax, pageFormMax)
	if err != nil {
		return nil, err
	}
	return parseBody(v.R.Header.Get("Content-Type"), body)
}

// queryFields reads the fields of a form in the URL.
func (v *visit) queryFields() fields { return parseForm(v.R.URL.RawQuery).dropBlank() }

// dropBlank removes blank fields from f and returns f. Browsers submit every input of a form, even those that
// the user left empty.
func (f fields) dropBlank() fields {
	maps.DeleteFunc(f, func(_ fieldName, v value) bool { return v.kind == valueText && strings.TrimSpace(v.text) == "" })
	return f
}

// siteAddress returns the address of the pages: the setting base_url or, if that is empty, the address
// in the request.
func (d *Dialect) siteAddress(r *http.Request) site.Address {
	cfg := d.s.Config()
	return site.BaseAddress(r, cfg, d.s.Settings().PasteWizard.BaseURL, cfg.PasteBaseURL)
}
