package api

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"ringbin/api/paste69"
	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node"
)

// origins decides which web pages may call each API. Its methods are the values of [dialect.cors].
type origins struct {
	s      *node.Service
	pastes *paste69.Dialect
}

// listed allows the origins in the setting cors_origins.
func (o origins) listed(*http.Request) web.CORS {
	return web.CORS{Origins: o.s.Settings().CORSOrigins}
}

// forMainRouter lets any page read public content and the OpenAPI descriptions, and no page a health check.
func (o origins) forMainRouter(r *http.Request) web.CORS {
	switch {
	case isHealthPath(r.URL.Path):
		return web.CORS{}
	case isPublicURL(r.URL) && asksToRead(r):
		public := web.AnyOrigin()
		public.ReadOnly = true
		return public
	}
	return o.listed(r)
}

// forPaste69 allows no preflight for a path that may be in a bucket. [root.writeError] passes such requests to Paste69
// without looking the bucket up, and the browser would keep a permission that the bucket's rules do not give.
func (o origins) forPaste69(r *http.Request) web.CORS {
	if r.Method == http.MethodOptions && (!o.pastes.HasPath(r.URL) || site.IsUnusedAssetPath(r.URL.Path)) {
		return web.CORS{}
	}
	return web.CORS{Origins: o.s.Settings().Paste69.CORSOrigins}
}

func (origins) forJSONBin(*http.Request) web.CORS { return web.AnyOrigin() }

func (o origins) forPasteWizard(*http.Request) web.CORS {
	if !o.s.Settings().PasteWizard.CORS {
		return web.CORS{}
	}
	return web.AnyOrigin()
}

// isPublicURL reports whether a URL of the main router can be read without a key: content, its metadata, whether it
// exists, or an OpenAPI description.
func isPublicURL(u *url.URL) bool {
	path, _ := web.RoutingPath(u)
	tail, ok := strings.CutPrefix(path, "/api/content/")
	if !ok {
		return !strings.HasPrefix(path, "/api/")
	}
	_, sub, _ := strings.Cut(tail, "/")
	return sub == "" || sub == "metadata" || sub == "exists"
}

// asksToRead reports whether a request changes nothing, and is no preflight of one that does.
func asksToRead(r *http.Request) bool {
	if r.Method != http.MethodOptions {
		return isGetOrHead(r)
	}
	method := cmp.Or(r.Header.Get("Access-Control-Request-Method"), http.MethodGet)
	return method == http.MethodGet || method == http.MethodHead
}

// applyCORS sets the CORS headers of a response. If the request is a preflight from an allowed origin, it sends the whole
// response and returns true.
//
// Callers do this even for a request that a limit refuses. A browser hides the response to a preflight, so a page
// sees 429 or 503 only if its actual request is sent. Allowing the preflight costs no more than refusing it.
func (d *dialect) applyCORS(w http.ResponseWriter, r *http.Request) (responded bool) {
	if d.cors == nil {
		return false
	}
	allowed := d.cors(r).SetHeaders(w.Header(), r)
	if !allowed || !web.IsPreflight(r) {
		return false
	}

	web.RecordOf(r).Dialect = cmp.Or(d.anonymous, d.preflights)
	w.Header().Set("Cache-Control", "no-store") // for proxies; browsers follow Access-Control-Max-Age
	w.WriteHeader(http.StatusNoContent)
	return true
}
