// Package forms serves pages with forms. It reads the fields and refuses cross-site submissions. If a form is
// refused, it shows the same page again with the input filled in. Each page supplies a function that shows it,
// and handlers for its forms.
package forms

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Page is a web page whose forms post to the page's own path. A form's field "do" selects the handler in the
// map Do. The handler ends with [Visit.Done], [Visit.Unchanged], a response of its own or an error. After the first
// two, the browser is redirected to Visit.Next.
type Page struct {
	Pattern string
	Show    func(*Visit) error // nil: the path has no GET
	Do      map[string]func(*Visit) error
	// Max returns the size limit of the page's forms in bytes. If Max is set, memory is reserved for each form;
	// if it is nil, the limit is formMax.
	Max func() int64
	// Files handles file uploads from forms, and PUT and DELETE requests from the page's JavaScript. It must
	// read the request body itself, because the body may not fit into memory. Files may be nil.
	Files func(*Visit) error
	// FilesMax returns the size limit of the files in one request, in bytes. It is required if Files is set.
	FilesMax func() int64
	// Post replaces Do on a page whose forms have a released format of their own. It reads the request body and
	// sends the response itself. Post may be nil.
	Post func(*Visit) error
	// PostActions names the forms that Post tells apart, if there are several.
	PostActions []string
}

// formMax is the size of the largest form in bytes, unless the page has another limit.
const formMax = 64 << 10

// bodyLimit returns the limit of the requests that the page receives.
func (p Page) bodyLimit() web.BodyLimit {
	switch {
	case p.Files != nil: // the framing leaves room for the page's other forms
		return web.BodyLimit{Content: p.FilesMax, Framing: web.FormFraming}
	case p.Max != nil:
		return web.BodyLimit{Content: p.Max}
	}
	return web.FixedLimit(formMax)
}

// Options configure a Handler. They apply to all of its pages.
type Options struct {
	Name    string // of the package, in the access log
	Pages   *site.Pages
	Address func(*http.Request) site.Address
	Now     func() int64 // Unix milliseconds
	// Enter identifies the logged-in user and fills in the Visit. It returns the path of the login page if the
	// visitor has to log in first, and "" otherwise.
	Enter func(*Visit) (login string, err error)
	// WriteError replaces [Handler.WriteError] for pages with released error messages. It may be nil.
	WriteError func(http.ResponseWriter, *http.Request, error)
}

// Handler serves pages with forms.
type Handler struct {
	o      Options
	router *web.Router
	pages  []Page
}

// New returns a handler for pages.
func New(o Options, pages []Page) *Handler {
	h := &Handler{o: o, pages: pages}
	if o.WriteError == nil {
		o.WriteError = h.WriteError
	}
	h.router = web.NewRouter(o.Name, o.WriteError, web.RespondToOptions)
	for _, p := range pages {
		if p.Show != nil {
			h.router.Handle(http.MethodGet, p.Pattern, web.NoBody, func(w http.ResponseWriter, r *http.Request, params httprouter.Params) error {
				return h.serveWithLogin(h.NewVisit(w, r, params), p.Show)
			})
		}
		var methods []string
		if p.Do != nil || p.Post != nil {
			methods = append(methods, http.MethodPost)
		}
		if p.Files != nil {
			methods = append(methods, http.MethodPut, http.MethodDelete)
		}
		for _, method := range methods {
			h.router.Handle(method, p.Pattern, p.bodyLimit(), func(w http.ResponseWriter, r *http.Request, params httprouter.Params) error {
				return h.handleSubmit(h.NewVisit(w, r, params), p)
			})
		}
	}
	return h
}

// Routes lists the routes of the pages.
func (h *Handler) Routes() []web.Route { return h.router.Routes() }

// BodyLimits returns the limit that each route has declared.
func (h *Handler) BodyLimits() map[web.Route]web.BodyLimit { return h.router.BodyLimits() }

// ServeHTTP answers a request for a page.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) { h.router.ServeHTTP(w, r) }

// serveWithLogin identifies the visitor and calls handle, or redirects to the login page.
func (h *Handler) serveWithLogin(v *Visit, handle func(*Visit) error) error {
	login, err := h.o.Enter(v)
	if err != nil {
		return err
	}
	if login != "" {
		return site.Redirect(v.W, http.StatusSeeOther, v.Path(login))
	}
	return handle(v)
}

// NewVisit returns the Visit of a request, before [Options.Enter] has identified the visitor.
func (h *Handler) NewVisit(w http.ResponseWriter, r *http.Request, p httprouter.Params) *Visit {
	v := &Visit{W: w, R: r, Params: p, At: h.o.Address(r), fields: r.URL.Query(), pages: h.o.Pages}
	v.Base, v.Now = v.At.Base, h.o.Now()
	v.edits = NewEdits(v.fields)
	return v
}

// handleSubmit handles a submitted form. If the form fails and its page can't be shown again, for example because
// there is no Raft leader, handleSubmit responds with an error page that repeats all input.
func (h *Handler) handleSubmit(v *Visit, p Page) error {
	if err := v.At.CheckForm(v.R); err != nil {
		return err
	}
	if p.Post != nil {
		return h.serveWithLogin(v, p.Post)
	}
	login, err := h.o.Enter(v)
	if p.Files != nil && !isURLEncodedPost(v.R) {
		switch {
		case err != nil:
			return err
		case login != "":
			return &storage.Error{Op: "forms.handleSubmit", Kind: storage.KindUnauthenticated}
		}
		return h.runAction(v, p, p.Files)
	}
	release, readErr := h.readForm(v, p, login != "")
	defer release()
	switch {
	case err == nil && login != "" && (readErr != nil || !site.HasVisibleInput(v.typed)):
		return site.Redirect(v.W, http.StatusSeeOther, v.Path(login))
	case err == nil && login != "":
		err = &storage.Error{Op: "forms.handleSubmit", Kind: storage.KindUnauthenticated}
	case err == nil && readErr == nil:
		err = h.runAction(v, p, p.Do[v.Field("do")])
	}
	if err == nil || readErr != nil {
		return cmp.Or(err, readErr)
	}
	web.RecordOf(v.R).Err = err
	return h.showError(v, err, site.Problem{Typed: v.typed, Login: login})
}

// readForm reads the fields of a form. If the sender is not logged in (`anonymous`), the limit is always formMax.
func (h *Handler) readForm(v *Visit, p Page, anonymous bool) (release func(), err error) {
	limit := int64(formMax)
	if p.Max != nil && !anonymous {
		limit = p.Max()
	}
	body, release, err := web.ReadBody(v.R, limit, web.OneCopy)
	if err != nil {
		return release, err
	}
	form := string(body)
	fields, err := url.ParseQuery(form)
	if err != nil {
		return release, storage.Invalid("forms.readForm", errcode.InvalidBody, "form", "URL-encoded")
	}
	maps.Copy(v.fields, fields)
	for pair := range strings.SplitSeq(form, "&") { // in the order of the page
		if pair == "" {
			continue
		}
		name, _, _ := strings.Cut(pair, "=")
		name, _ = url.QueryUnescape(name)
		text := fields[name][0] // not decoded again, because it can be large
		fields[name] = fields[name][1:]
		if text != "" {
			v.typed = append(v.typed, site.Typed{Name: name, Text: text})
		}
	}
	return release, nil
}

// isURLEncodedPost reports whether a request is a POST of a URL-encoded form, which is how browsers send forms without
// files.
func isURLEncodedPost(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.HasPrefix(r.Header.Get("Content-Type"), "application/x-www-form-urlencoded")
}

// WantsJSON reports whether a request accepts application/json. That marks it as sent by the page's script.
func WantsJSON(r *http.Request) bool {
	return slices.ContainsFunc(web.ParseAccept(r.Header), func(m web.MediaRange) bool { return m.Type == "application/json" })
}

// runAction runs a form's handler, `do`. On success it redirects, so that a reload does not resubmit the form. If
// the handler rejects the form, runAction shows the page again with the error.
func (h *Handler) runAction(v *Visit, p Page, do func(*Visit) error) error {
	if do == nil {
		return storage.Invalid("forms.runAction", errcode.InvalidParameter, "do", "one of the actions of this page")
	}
	here := v.R.URL.Path
	if v.R.URL.RawQuery != "" {
		here += "?" + v.R.URL.RawQuery
	}
	v.Next = here
	if err := do(v); err != nil {
		if WantsJSON(v.R) {
			return err
		}
		v.Refuse(err)
		if v.status >= http.StatusInternalServerError && v.status != http.StatusServiceUnavailable || p.Show(v) != nil {
			return err
		}
		return nil
	}
	if v.sent || v.Next == "" {
		return nil
	}
	if v.outcome.Message == "" {
		return &storage.Error{Op: "forms.runAction", Kind: storage.KindInternal, Err: errNoOutcome}
	}

	site.CookiesFor(v.W, v.R).SetOutcome(v.Next, v.outcome)
	return site.Redirect(v.W, http.StatusSeeOther, v.Path(v.Next))
}

// WriteError responds with an error page, or with JSON if the page's script sent the request. If a form was
// refused before it was read, for example by a rate limit, the error page repeats the input.
func (h *Handler) WriteError(w http.ResponseWriter, r *http.Request, err error) {
	if WantsJSON(r) {
		status, message := ExplainFormError(err)
		w.Header().Set("Cache-Control", "no-store")
		if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable {
			web.SetRetryAfter(w.Header(), err)
		}
		_ = web.WriteJSON(w, status, map[string]any{"success": false, "error": message}) // strings: they encode
		return
	}
	v := h.NewVisit(w, r, nil)
	if isURLEncodedPost(r) && v.At.IsSameOrigin(r) {
		release, _ := h.readForm(v, Page{}, true) // on failure, the page is shown without the input
		defer release()
	}
	_, _ = h.o.Enter(v) // on failure, the page is shown without the user's name
	if h.showError(v, err, site.Problem{Typed: v.typed}) != nil {
		w.WriteHeader(http.StatusInternalServerError)
	}
}

// ShowError responds with the error page for a form that the caller has read itself.
func (h *Handler) ShowError(w http.ResponseWriter, r *http.Request, err error, p site.Problem) error {
	web.RecordOf(r).Err = err
	v := h.NewVisit(w, r, nil)
	_, _ = h.o.Enter(v) // on failure, the page is shown without the user's name
	return h.showError(v, err, p)
}

func (h *Handler) showError(v *Visit, err error, p site.Problem) error {
	p.Status, p.Message = ExplainError(err)
	switch {
	case v.R.Method == http.MethodPost:
		p.Status, p.Message = ExplainFormError(err)
	case storage.KindOf(err) == storage.KindUnavailable:
		p.Message += ". Try again in a moment"
	}
	if p.Login != "" {
		p.Login = v.Path(p.Login)
	}
	p.Unknown = storage.KindOf(err) == storage.KindUnknown
	if p.Status == http.StatusTooManyRequests || p.Status == http.StatusServiceUnavailable {
		web.SetRetryAfter(v.W.Header(), err)
	}
	return h.o.Pages.ShowError(v.W, v.R, v.Site, p, err)
}

// Visit holds the state of one HTTP request for a web page. It is passed to the page's handlers.
type Visit struct {
	site.Site

	W       http.ResponseWriter
	R       *http.Request
	Params  httprouter.Params
	At      site.Address
	Caller  accounts.Caller
	Tabs    []site.Tab
	Waiting int64 // Waiting and Numbers are passed on to [site.Page]
	Numbers map[string]int64
	Next    string // path to open after a form; at first the page itself; "": the form was answered
	Wrong   string // why the form was refused; "": it was not, or there was none
	Asks    bool   // Wrong is a question, and the page offers to send the form with the response
	Script  string // of the page, as in [site.Page]
	// UndoMillis is for how long a deletion can be undone, or 0 if the setting undo is off.
	UndoMillis int64

	status  int
	outcome site.Outcome
	edits   *Edits
	sent    bool
	typed   []site.Typed
	fields  url.Values
	pages   *site.Pages
}

// URLWithParam returns the page's own URL with one query parameter changed. It drops the paging parameters "page" and
// "cursor", unless it sets one of them.
func (v *Visit) URLWithParam(name string, value any) string {
	query := v.R.URL.Query()
	query.Del("page")
	query.Del("cursor")
	query.Set(name, strings.TrimSpace(fmt.Sprint(value)))
	return v.Path(v.R.URL.Path) + "?" + query.Encode()
}

// view is the data that a template receives: the current request, and the page's own data in Body.
type view struct {
	*Visit

	Body any
}

// CanSpend reports whether the logged-in user has permission to spend the account's balance.
func (v view) CanSpend() bool { return v.Caller.May(accounts.Spend) }

// LacksFunds reports whether the form was refused because of the account's balance.
func (v view) LacksFunds() bool { return v.status == http.StatusPaymentRequired }

// Show responds with a page.
func (v *Visit) Show(name, title string, body any) error { return v.show(name, title, body, false) }

// ShowSecret responds with a page that contains a key. The page is neither cached nor compressed, see [site.Page].
func (v *Visit) ShowSecret(name, title string, body any) error {
	return v.show(name, title, body, true)
}

func (v *Visit) show(name, title string, body any, secret bool) error {
	v.sent = true
	page := v.NewPage(name, title, view{v, body})
	page.Secret = page.Secret || secret
	return v.pages.Show(v.W, v.R, page)
}

// NewPage returns the page for the template `name`, with the header and navigation of this visit.
func (v *Visit) NewPage(name, title string, body any) site.Page {
	return site.Page{
		Site: v.Site, Name: name, Title: title, Tabs: v.Tabs, Waiting: v.Waiting, Numbers: v.Numbers, Status: v.status, Script: v.Script, Secret: v.Field("q") != "", Body: body,
	}
}
