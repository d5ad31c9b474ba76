package paste69

import (
	_ "embed"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/retries"
	"ringbin/api/paste69/internal/fetch"
	"ringbin/api/paste69/pages"
	"ringbin/api/site"
	"ringbin/api/site/highlight"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// OpenAPI is the OpenAPI description of this API. Nodes serve it to clients.
//
//go:embed openapi.yaml
var OpenAPI []byte

// Dialect answers Paste69's requests on one node.
type Dialect struct {
	s        *node.Service
	router   *web.Router
	pages    *pages.Pages
	fetcher  *fetch.Fetcher
	htmlForm map[string]bool // patterns of routes that answer browsers with pages
	reserved map[string]bool // first path segments, which are never used as ids
}

// New returns the handler of the Paste69 API. Pastes are served at /<id>, so a paste id must never equal the first
// path segment of any route. The argument `others` lists the routes of the node's other handlers for that check.
func New(s *node.Service, others []web.Route) *Dialect {
	rendered, err := pages.New(highlight.New(highlight.TimeMax))
	if err != nil {
		panic(err) // the templates are in the program
	}
	d := &Dialect{s: s, pages: rendered, htmlForm: map[string]bool{}}
	d.fetcher = fetch.New(fetch.Options{Rules: d.fetchRules})
	d.router = web.NewRouter(accounts.APIPaste69, d.WriteError, web.RespondToOptions)
	d.router.TrailingSlash, d.router.LiteralsOnly = true, true
	for _, rt := range routes(s) {
		d.addRoute(rt)
	}
	d.reserved = routeFirstSegments(append(d.router.Routes(), others...))
	return d
}

// routeFirstSegments returns the first path segment of each route, cut at its first dot. These words are
// reserved: a paste with such an id would collide with the route.
func routeFirstSegments(routes []web.Route) map[string]bool {
	words := map[string]bool{}
	for _, rt := range routes {
		first, _, _ := strings.Cut(strings.TrimPrefix(rt.Pattern, "/"), "/")
		first, _, _ = strings.Cut(first, ".")
		words[first] = true
	}
	return words
}

// fetchRules returns the operator's current settings for fetches.
func (d *Dialect) fetchRules() fetch.Rules {
	settings := d.s.Settings().Paste69
	rules := fetch.Rules{Ports: settings.FetchPorts, Nodes: d.s.ClusterHosts()}
	for _, text := range settings.FetchDeny {
		if p, err := netip.ParsePrefix(text); err == nil { // the settings hold valid prefixes only
			rules.Deny = append(rules.Deny, p)
		}
	}
	return rules
}

// ServeHTTP answers a request. While the operator has Paste69 switched off, every
// answer is 404.
func (d *Dialect) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !d.s.Settings().Paste69.Enabled {
		rec := web.RecordOf(r)
		rec.Dialect, rec.Render = accounts.APIPaste69, d.WriteError
		rec.Err = &storage.Error{Op: "paste69.ServeHTTP", Kind: storage.KindNotFound, Code: errcode.EndpointNotFound}
		d.WriteError(w, r, rec.Err)
		return
	}
	retries.Announce(d.s, w, r)
	d.router.ServeHTTP(w, r)
}

// IsFileUpload reports whether a request uploads a file as curl -T does. The file's name is the whole path, and may equal
// a route of any API. A form that is sent to one of this API's endpoints with the wrong method is not a file.
func (d *Dialect) IsFileUpload(r *http.Request) bool {
	if r.Method != http.MethodPut || r.ContentLength == 0 || strings.LastIndexByte(r.URL.Path, '/') != 0 || r.URL.Path == "/" {
		return false
	}
	mediaType, _ := web.MediaType(r.Header.Get("Content-Type"))
	return !d.AcceptsPost(r.URL.Path) || !isFormPost(r) && mediaType != "application/json"
}

// ServeFileUpload answers a request that [Dialect.IsFileUpload] accepts.
func (d *Dialect) ServeFileUpload(w http.ResponseWriter, r *http.Request) {
	if !d.router.HasRoute(http.MethodPut, r.URL.Path) { // another route hides /:id
		r = r.Clone(r.Context())
		r.Header.Set("X-Filename", r.URL.Path[1:])
		r.URL.Path, r.URL.RawPath = "/", ""
	}
	d.ServeHTTP(w, r)
}

// AcceptsPost reports whether clients can send POST to a path.
func (d *Dialect) AcceptsPost(path string) bool { return d.router.HasRoute(http.MethodPost, path) }

// HasPath reports whether a URL's path is a route of this API.
func (d *Dialect) HasPath(u *url.URL) bool { return d.router.HasPath(u) }

// IsRouteOrPaste reports whether /<name> is a route or a paste. The name may have a file extension.
func (d *Dialect) IsRouteOrPaste(name string) bool {
	id, _, _ := strings.Cut(name, ".")
	return d.IsReservedID(id) || d.s.Pastes.Knows(id)
}

// CreatePasteFromForm creates a paste from the web form for new pastes. c is the logged-in user, or the zero Caller for
// an anonymous paste. The calling code must have checked that the form comes from a page of this site.
func (d *Dialect) CreatePasteFromForm(w http.ResponseWriter, r *http.Request, c accounts.Caller) error {
	made := &call{d: d, w: w, r: r, caller: c, typed: true}
	if err := made.checkRateLimit(limits.RateWrites); err != nil {
		return err
	}
	return made.createPaste()
}

// IsReservedID reports whether an id must not be issued. That is so if it equals the first path segment of a
// route, or is a valid content identifier (CID), which clients use to fetch content.
func (d *Dialect) IsReservedID(id string) bool {
	_, err := storage.ParseCID(id)
	return err == nil || d.reserved[id]
}

func (d *Dialect) addRoute(rt route) {
	if rt.html {
		d.htmlForm[rt.pattern] = true
	}
	d.router.Handle(rt.method, rt.pattern, rt.body, func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		c := &call{d: d, w: w, r: r, params: p, alias: rt.alias}
		if rt.page != "" && isBrowser(r) && c.apiKey() == "" {
			return site.Redirect(w, http.StatusFound, d.siteData(r).Path(rt.page))
		}
		if link := linkWithKeyFragment(r); link != "" && rt.html {
			return site.Redirect(w, http.StatusFound, link)
		}

		err := c.authenticateAndAdmit(rt.who, rt.rate)
		if needsLogin := storage.CodeOf(err) == errcode.AuthMissing && c.unsure == nil; needsLogin && rt.html && isBrowser(r) {
			return site.Redirect(w, http.StatusSeeOther, d.siteData(r).Path("/login?"+url.Values{"to": {r.URL.RequestURI()}}.Encode()))
		}
		if err != nil {
			return err
		}
		return rt.do(c)
	})
}

// call holds the state of one request to this API. Handlers are its methods.
type call struct {
	d      *Dialect
	w      http.ResponseWriter
	r      *http.Request
	params httprouter.Params
	alias  bool            // the route is an alias, on which all URLs are absolute
	plain  bool            // the client is a script for the file host 0x0.st, see createAtRoot
	typed  bool            // the request comes from the web form for new pastes, see CreatePasteFromForm
	caller accounts.Caller // zero: anonymous
	unsure error           // why the API key could not be checked; only set for reads
}

// service returns the services of the node.
func (c *call) service() *node.Service { return c.d.s }

// now returns the time by the node's clock, which decides about expiry.
func (c *call) now() time.Time { return time.UnixMilli(c.service().Now()).UTC() }
