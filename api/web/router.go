package web

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Handler answers a request or returns an error. If it returns an error, it must not have written
// anything: the API's ErrorFunc writes the response.
type Handler func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error

// ErrorFunc writes an error in the format of one HTTP API.
type ErrorFunc func(w http.ResponseWriter, r *http.Request, err error)

// OptionsFunc writes the response to OPTIONS on a known path. The Allow header is set already.
type OptionsFunc func(w http.ResponseWriter, r *http.Request)

// Router holds the routes of one HTTP API.
//
// One httprouter tree can't have both a literal segment and a parameter at the same position, as in
// /list and /:id. So the routes are spread over several trees. The tree with the fewest parameters
// is searched first, and the tree of routes that begin with a parameter last. Case and trailing
// slashes matter, nothing is redirected, and HEAD falls back to GET.
type Router struct {
	// TrailingSlash makes a route also match its path with one extra slash at the end.
	TrailingSlash bool
	// LiteralsOnly gives a literal path segment precedence over a parameter, whatever the method. For
	// example, if /list has only GET, then DELETE /list gets "method not allowed" instead of matching /:id.
	LiteralsOnly bool

	dialect string
	render  ErrorFunc
	options OptionsFunc
	tiers   [tiers]*httprouter.Router
	methods []string // the HTTP methods of all routes, sorted
	routes  []Route
	limits  map[Route]BodyLimit
}

// Route is an HTTP method together with a path pattern.
type Route struct{ Method, Pattern string }

// Routes returns the routes in the order in which they were added. Tests compare them with the
// OpenAPI description.
func (rt *Router) Routes() []Route { return slices.Clone(rt.routes) }

// BodyLimits returns the limit that each route has declared.
func (rt *Router) BodyLimits() map[Route]BodyLimit { return maps.Clone(rt.limits) }

// tiers is the number of httprouter trees over which a Router spreads its routes. Four trees hold the routes
// with 0, 1, 2 and 3 path parameters. The fifth holds all routes whose first segment is a parameter.
const tiers = 5

// NewRouter returns a Router without routes.
func NewRouter(dialect string, render ErrorFunc, options OptionsFunc) *Router {
	rt := &Router{dialect: dialect, render: render, options: options, limits: map[Route]BodyLimit{}}
	for i := range rt.tiers {
		rt.tiers[i] = &httprouter.Router{}
	}
	return rt
}

// secretParams lists parameters with secret values. Paths that have one are not
// logged.
var secretParams = []string{"key", "token", "hash", "code"}

// Handle adds a route. The pattern has the syntax of httprouter. It panics if the route has no limit for its body.
func (rt *Router) Handle(method, pattern string, limit BodyLimit, h Handler) {
	if limit.Content == nil {
		panic("web: no body limit for " + method + " " + pattern)
	}
	rt.limits[Route{method, pattern}] = limit
	if i, found := slices.BinarySearch(rt.methods, method); !found {
		rt.methods = slices.Insert(rt.methods, i, method)
	}
	rt.routes = append(rt.routes, Route{method, pattern})
	secret := slices.ContainsFunc(secretParams, func(name string) bool { return strings.Contains(pattern, "/:"+name) })
	rt.tiers[routePriority(pattern)].Handle(method, pattern, func(w http.ResponseWriter, r *http.Request, p httprouter.Params) {
		rec := RecordOf(r)
		rec.Route = pattern
		if !secret {
			rec.Path = cutEscapedFragment(r.URL.Path)
		}
		if err := limit.Enforce(r, func() error { return h(w, r, p) }); err != nil {
			rt.writeError(w, r, err)
		}
	})
}

// cutEscapedFragment cuts a decoded path at a "#" that was escaped once or several times. Mail filters do that to
// links, and the fragment of an encrypted paste's link is its key.
func cutEscapedFragment(path string) string {
	if i := strings.IndexAny(path, "#%"); i >= 0 {
		return path[:i+1]
	}
	return path
}

func routePriority(pattern string) int {
	if strings.HasPrefix(pattern, "/:") || strings.HasPrefix(pattern, "/*") {
		return tiers - 1
	}
	n := strings.Count(pattern, "/:") + strings.Count(pattern, "/*")
	if n >= tiers-1 {
		panic("web: too many parameters in " + pattern)
	}
	return n
}

// ServeHTTP calls the handler of the route that matches the request. It searches the httprouter trees in order,
// and the first match wins.
func (rt *Router) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	rec := RecordOf(r)
	rec.Dialect, rec.Render = rt.dialect, rt.render
	path, escaped := RoutingPath(r.URL)
	path = rt.trimTrailingSlash(path)
	trees := rt.treesFor(path)
	h, p := findRouteHandler(trees, r.Method, path)
	if h == nil && r.Method == http.MethodHead {
		h, p = findRouteHandler(trees, http.MethodGet, path)
	}
	if h != nil {
		if escaped {
			unescapeParams(p)
		}
		h(w, r, p)
		return
	}
	allow := rt.allowedMethods(trees, path)
	if len(allow) == 0 {
		rt.writeError(w, r, &storage.Error{Op: "web.ServeHTTP", Kind: storage.KindNotFound, Code: errcode.EndpointNotFound})
		return
	}
	w.Header().Set("Allow", strings.Join(allow, ", "))
	if r.Method == http.MethodOptions {
		rt.options(w, r)
		return
	}
	rt.writeError(w, r, ErrMethodNotAllowed)
}

// HasRoute reports whether any route matches the method and the path.
func (rt *Router) HasRoute(method, path string) bool {
	path = rt.trimTrailingSlash(path)
	h, _ := findRouteHandler(rt.treesFor(path), method, path)
	return h != nil
}

// HasPath reports whether any route matches the URL's path, with any method.
func (rt *Router) HasPath(u *url.URL) bool {
	path, _ := RoutingPath(u)
	path = rt.trimTrailingSlash(path)
	return len(rt.allowedMethods(rt.treesFor(path), path)) > 0
}

// Params returns the path parameters of the route that serves a GET of the URL, or else of a route with another
// method. `found` is false if no route matches the path.
func (rt *Router) Params(u *url.URL) (p httprouter.Params, found bool) {
	path, escaped := RoutingPath(u)
	path = rt.trimTrailingSlash(path)
	trees := rt.treesFor(path)
	for _, method := range append([]string{http.MethodGet}, rt.methods...) {
		if h, p := findRouteHandler(trees, method, path); h != nil {
			if escaped {
				unescapeParams(p)
			}
			return p, true
		}
	}
	return nil, false
}

// trimTrailingSlash removes a single slash from the end of a path, if Router.TrailingSlash is set.
func (rt *Router) trimTrailingSlash(path string) string {
	if rt.TrailingSlash && len(path) > 1 && !strings.HasSuffix(path, "//") {
		return strings.TrimSuffix(path, "/")
	}
	return path
}

// treesFor returns the trees to search for a path, in order.
func (rt *Router) treesFor(path string) []*httprouter.Router {
	if !rt.LiteralsOnly {
		return rt.tiers[:]
	}
	for i := range rt.tiers {
		if one := rt.tiers[i : i+1]; len(rt.allowedMethods(one, path)) > 0 {
			return one
		}
	}
	return nil
}

func findRouteHandler(trees []*httprouter.Router, method, path string) (httprouter.Handle, httprouter.Params) {
	for _, t := range trees {
		if h, p, _ := t.Lookup(method, path); h != nil && !slices.ContainsFunc(p, isEmptyParam) {
			return h, p
		}
	}
	return nil, nil
}

// isEmptyParam reports whether a parameter matched an empty path segment. httprouter allows empty
// values, but in our routes each parameter needs a value.
func isEmptyParam(p httprouter.Param) bool { return p.Value == "" }

// allowedMethods returns the methods of a path, or none if the path is unknown.
func (rt *Router) allowedMethods(trees []*httprouter.Router, path string) []string {
	var allow []string
	for _, m := range rt.methods {
		if h, _ := findRouteHandler(trees, m, path); h == nil {
			continue
		}
		allow = append(allow, m)
		if m == http.MethodGet {
			allow = append(allow, http.MethodHead)
		}
	}
	if len(allow) == 0 {
		return nil
	}
	return append(allow, http.MethodOptions)
}

// writeError writes an error response. If the response has already begun, writeError aborts the connection
// instead.
func (rt *Router) writeError(w http.ResponseWriter, r *http.Request, err error) {
	RecordOf(r).Err = err
	if sent, ok := w.(*Response); ok && sent.Status() != 0 {
		panic(http.ErrAbortHandler)
	}
	rt.render(w, r, err)
}

// RoutingPath returns the path to match against routes. It is percent-decoded, except that %2F stays encoded so
// that it does not split a segment. If `escaped` is true, the caller must still unescape the matched parameters.
func RoutingPath(u *url.URL) (path string, escaped bool) {
	if u.RawPath == "" {
		return u.Path, false
	}
	segments := strings.Split(u.RawPath, "/")
	for i, s := range segments {
		plain, err := url.PathUnescape(s)
		if err != nil {
			return u.Path, false // not reached: net/url made Path and RawPath, so they agree
		}
		segments[i] = protected.Replace(plain)
	}
	return strings.Join(segments, "/"), true
}

var (
	protected   = strings.NewReplacer("%", "%25", "/", "%2F")
	unprotected = strings.NewReplacer("%25", "%", "%2F", "/")
)

func unescapeParams(p httprouter.Params) {
	for i := range p {
		p[i].Value = unprotected.Replace(p[i].Value)
	}
}
