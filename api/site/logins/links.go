package logins

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Paths of the forms that request a login link. They are below /login, because /signup may be a user's short link.
const (
	emailPath  = "/login/email"
	signUpPath = "/login/signup"
)

// linkFormMax is the size limit of a form with an address or a token, in bytes.
const linkFormMax = 4 << 10

func (p *Pages) addLinkRoutes() {
	for _, path := range []string{emailPath, signUpPath} {
		p.Handle(http.MethodGet, path, web.NoBody, p.showEmailForm)
		p.Handle(http.MethodPost, path, web.FixedLimit(linkFormMax), p.requestLink)
	}
	p.Handle(http.MethodGet, accounts.LoginLinkPath, web.NoBody, p.showLink)
	p.Handle(http.MethodPost, accounts.LoginLinkPath, web.FixedLimit(linkFormMax), p.redeemLink)
}

// pageAfterLink returns the page that the visitor wanted before requesting a link, or "" if there is none. It travels
// in the query of each step, including the mailed link, which may be opened in another browser.
func (p *Pages) pageAfterLink(r *http.Request) string {
	to := p.requestedPage(r, accounts.AsUser)
	if to == p.after[accounts.AsUser]("") {
		return ""
	}
	return to
}

// onwardQuery returns the query that passes the page `to` on to the next step of a login.
func onwardQuery(to string) string {
	if to == "" {
		return ""
	}
	return "?" + url.Values{"to": {to}}.Encode()
}

// emailPage is the form that requests a link, or its result.
type emailPage struct {
	site.Site

	Title, Action string
	Onward        string // see onwardQuery
	SignUp        bool
	Email         string // as typed into a refused form
	Wrong         string
	Warning       string // about the connection
	Sent          bool
}

// newEmailPage returns the form for the request's path, or why this node does not offer it.
func (p *Pages) newEmailPage(r *http.Request) (emailPage, error) {
	if err := p.s.Accounts.CheckEmailLogin(); err != nil {
		return emailPage{}, err
	}
	frame := p.siteData(r, p.logins.HeaderInfo(accounts.Caller{}))
	warning := p.siteAddress(r).LoginWarning(r)
	onward := onwardQuery(p.pageAfterLink(r))
	if r.URL.Path != signUpPath {
		return emailPage{Site: frame, Title: "Log in by email", Action: emailPath + onward, Onward: onward, Warning: warning}, nil
	}
	if !frame.Visitor.SignUp {
		return emailPage{}, &storage.Error{Op: "logins.newEmailPage", Kind: storage.KindForbidden, Text: "Sign-up is off on this server. Ask the operator for an invitation"}
	}
	return emailPage{Site: frame, Title: "Sign up", Action: signUpPath + onward, Onward: onward, SignUp: true, Warning: warning}, nil
}

func (p *Pages) showEmailForm(w http.ResponseWriter, r *http.Request, _ httprouter.Params) error {
	page, err := p.newEmailPage(r)
	if err != nil {
		return err
	}
	return p.pages.Show(w, r, site.Page{Site: page.Site, Name: "email", Title: page.Title, Body: page})
}

func (p *Pages) requestLink(w http.ResponseWriter, r *http.Request, _ httprouter.Params) error {
	page, err := p.newEmailPage(r)
	if err != nil {
		return err
	}
	if page.Email, err = p.readField(r, "email"); err != nil {
		return err
	}

	status := http.StatusOK
	if err := p.mailLink(r, page.Email); err != nil {
		web.RecordOf(r).Err = err
		status, page.Wrong = explainLoginError(err, accounts.AsUser, "")
		if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable {
			web.SetRetryAfter(w.Header(), err)
		}
		page.Wrong = cmp.Or(explainLinkAllowance(err), page.Wrong)
	}
	page.Sent = page.Wrong == ""
	return p.pages.Show(w, r, site.Page{Site: page.Site, Name: "email", Title: page.Title, Status: status, Body: page})
}

func (p *Pages) mailLink(r *http.Request, email string) error {
	client := web.ClientAddr(r, p.s.Config().TrustedProxies)
	if err := p.s.Limits.Admit(r.Context(), limits.RateKeyRequests, accounts.Caller{}, client); err != nil {
		return err
	}
	return p.s.Accounts.RequestLoginLink(r.Context(), client, email, p.pageAfterLink(r))
}

// linkPage names the account of a link, so that a visitor notices a link that belongs to another person.
type linkPage struct {
	site.Site

	Account meta.Account // for a sign-up, it has only its Email
	Token   string
	Onward  string // see onwardQuery
	Warning string // about the connection
}

// showLink only asks for confirmation, because mail scanners fetch links too.
func (p *Pages) showLink(w http.ResponseWriter, r *http.Request, _ httprouter.Params) error {
	token := r.URL.Query().Get("token")
	account, err := p.s.Accounts.PendingLogin(r.Context(), token)
	if err != nil {
		return err
	}
	frame := p.siteData(r, p.logins.HeaderInfo(accounts.Caller{}))
	page := linkPage{Site: frame, Account: account, Token: token, Onward: onwardQuery(p.pageAfterLink(r)), Warning: p.siteAddress(r).LoginWarning(r)}
	return p.pages.Show(w, r, site.Page{Site: frame, Name: "link", Title: "Log in", Secret: true, Body: page})
}

// redeemLink leads to the page that the visitor wanted. Without one it leads to the keys, because a new user needs one,
// and so does a user who has lost theirs.
func (p *Pages) redeemLink(w http.ResponseWriter, r *http.Request, _ httprouter.Params) error {
	token, err := p.readField(r, "token")
	if err != nil {
		return err
	}
	cookie, err := p.s.Accounts.RedeemLoginLink(r.Context(), token)
	if err != nil {
		return err
	}
	site.CookiesFor(w, r).SetLogin(cookie)
	next := cmp.Or(p.pageAfterLink(r), site.DashboardPath+"/keys?api="+accounts.APIHashBin)
	return site.Redirect(w, http.StatusSeeOther, p.siteAddress(r).Prefix+next)
}

// readField returns one field of [Pages.readForm].
func (p *Pages) readField(r *http.Request, name string) (string, error) {
	form, err := p.readForm(r)
	return strings.TrimSpace(form.Get(name)), err
}

// readForm returns the fields of a form that a page of this site has sent.
func (p *Pages) readForm(r *http.Request) (url.Values, error) {
	const op = "logins.readForm"
	at := p.siteAddress(r)
	if at.Untrusted {
		return nil, &storage.Error{Op: op, Kind: storage.KindForbidden, Code: codePlainHTTP}
	}
	if err := at.CheckForm(r); err != nil {
		return nil, err
	}

	body, release, err := web.ReadBody(r, linkFormMax, web.OneCopy)
	defer release()
	if err != nil {
		return nil, err
	}
	form, err := url.ParseQuery(string(body))
	if err != nil {
		return nil, storage.Invalid(op, errcode.InvalidBody, "form", "URL-encoded")
	}
	return form, nil
}
