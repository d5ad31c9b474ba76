// Package api serves a node's five HTTP APIs and their web pages. The code calls each of these APIs
// a dialect. The package also does what all requests have in common: request ids, the access log,
// recovery from panics, limits, security headers, health and metrics.
package api

import (
	"cmp"
	"net/http"
	"net/http/pprof"
	"net/url"
	"slices"
	"strings"

	"github.com/julienschmidt/httprouter"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"ringbin/api/admin"
	"ringbin/api/hashbin"
	"ringbin/api/jsonbin"
	"ringbin/api/paste69"
	"ringbin/api/pastewizard"
	"ringbin/api/s3"
	"ringbin/api/site"
	"ringbin/api/site/dashboard"
	"ringbin/api/site/logins"
	"ringbin/api/site/operator"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/node/service/abuse"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// New returns the HTTP handlers of a node: one for the public port and the S3 port, and one for the admin port.
func New(s *node.Service) node.Handlers {
	rt := newPublicHandler(s)
	s.Abuse.SetLinkReader(linkReader{s: s, rt: rt}.read)
	public := newFront(s, setSecurityHeaders(s, rt, rt.writeError), rt.writeError)
	public.isQuick, public.enter = isServedFromMemory(s), rt.tenants.admitRequest
	byAPI := hashbin.NewRouter()
	admin.AddRoutes(byAPI, s)
	private := &root{dialects: []dialect{{has: matchAll, serve: byAPI.ServeHTTP, fail: hashbin.WriteError, cors: origins{s: s}.listed}}}
	return node.Handlers{Public: public, Admin: adminRoutes(s, public.withNext(private, private.writeError))}
}

// root is the router of the public port. It passes each request to one of the HTTP APIs, or to a
// route of the node itself, such as a health check. The admin port has one with only the admin API.
type root struct {
	dialects []dialect                   // the first that accepts a request serves it
	count    func(r *http.Request) error // counts a request against the rate limit of its client's address
	tenants  *tenants
	// namesObject is [dialect.names] for the S3 port.
	namesObject func(r *http.Request) (named abuse.Names, routed bool)
}

// dialect is one HTTP API, or the web pages of an API.
type dialect struct {
	has    func(r *http.Request) bool // reports whether a request belongs to this API by its path or signature
	claims func(r *http.Request) bool // like has, but may read the metadata or the start of the body; may be nil
	serve  func(w http.ResponseWriter, r *http.Request)
	fail   func(w http.ResponseWriter, r *http.Request, err error)
	// names returns the items that a GET request names, and whether its path is a route. If it is nil, all paths of
	// this dialect are pages that name no item.
	names func(r *http.Request) (named abuse.Names, routed bool)
	// cors returns which web pages of other origins may send a request. It is nil for the site's pages, and for S3, which
	// has its own rules.
	cors func(r *http.Request) web.CORS
	// anonymous, if not empty, makes root.ServeHTTP rate-limit this API's requests by client address. Its value
	// is the API name that is logged for a refused request. It is empty for APIs that apply the limit themselves.
	anonymous string
	// keys is true if the API accepts API keys in headers. root.ServeHTTP then exempts requests
	// with a known key from the rate limit per client address. The API itself must rate-limit those
	// requests: by key if it accepts the key, and otherwise by address, with [web.RateLimitAnonymous].
	keys bool
	// preflights is like anonymous, but only for OPTIONS, which a router answers before any handler can apply a limit.
	preflights string
	// indexable is true if search engines may list the responses; see setIndexing.
	indexable bool
}

// needsAddressRateLimit reports whether root.ServeHTTP must count a request against the rate limit of its client's
// address. No API checks the key of a CORS preflight, so a key exempts none.
func (d *dialect) needsAddressRateLimit(r *http.Request) bool {
	if r.Method == http.MethodOptions {
		return d.anonymous != "" || d.preflights != ""
	}
	return d.anonymous != "" && (!d.keys || !web.RecordOf(r).Known)
}

// mainRouter returns the routes that HashBin, the admin API and the node itself have on the public port.
func mainRouter(s *node.Service) *web.Router {
	rt := hashbin.New(s)
	admin.AddPublicRoutes(rt, s)
	for path, h := range healthRoutes(s, publicHealthReport) {
		rt.Handle(http.MethodGet, path, web.NoBody, func(w http.ResponseWriter, r *http.Request, _ httprouter.Params) error {
			return h(w, r)
		})
	}
	for name, document := range map[string][]byte{
		accounts.APIHashBin: hashbin.OpenAPI, accounts.APIPaste69: paste69.OpenAPI, accounts.APIJSONBin: jsonbin.OpenAPI,
		accounts.APIPasteWizard: pastewizard.OpenAPI, "admin": admin.OpenAPI,
	} {
		rt.Handle(http.MethodGet, "/openapi/"+name+".yaml", web.NoBody, func(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) error {
			w.Header().Set("Content-Type", "application/yaml")
			_, err := w.Write(document)
			return err
		})
	}
	return rt
}

func newPublicHandler(s *node.Service) *root {
	rt := mainRouter(s)
	others := slices.Concat(rt.Routes(), pastewizard.PageRoutes())
	bins, wizard, pastes := jsonbin.New(s), pastewizard.New(s), paste69.New(s, others)
	s.Transfer.SetReserved(reservedIDChecker(pastes))
	s.SetSiteSegments(siteSegments(pastes, others))
	open := newTenants(s)
	buckets := s3.New(s3.Services{Service: s, ChargeToAccount: open.ChargeToAccount, IsSiteSegment: siteSegmentChecker(pastes)})
	desk := dashboard.New(s, dashboard.APIs{
		CreatePaste: pastes.CreatePasteFromForm, ShowPasteForm: pastes.ShowRefusedForm,
		Shorten: pastes.ShortenForUser, Redirect: pastes.UpdateLinkForUser, SaveBin: bins.SaveBinForUser,
		Upload: buckets.ServeDashboardUpload, StoreFile: buckets.StoreFile, SignedURL: buckets.PresignURL,
	})
	operators, domain := operator.New(s), s.Config().S3Domain
	provider := logins.New(s, pastewizard.PathAfterLogin, operator.PathAfterLogin)
	count := func(r *http.Request) error { return web.RateLimitAnonymous(r, s.Limits, s.Config().TrustedProxies) }
	object, note := namesObject(buckets, domain), namesItems(pastewizard.ItemsAt)
	shared := sharedPaths{objects: s.Objects, pastes: pastes, object: object}
	content := namesItems(func(u *url.URL) ([]meta.Item, bool) { return hashbin.ItemsAt(rt, u) })
	allow := origins{s: s, pastes: pastes}
	return &root{count: count, tenants: open, namesObject: object, dialects: []dialect{
		{has: isMinIOHealth, serve: minioHealthHandler(s), fail: buckets.WriteError},
		{has: func(r *http.Request) bool { return isS3Request(r, domain) }, claims: isAmazonForm, serve: buckets.ServeHTTP, fail: buckets.WriteError, names: object, indexable: true}, // early, because buckets may have any name
		{has: pastes.IsFileUpload, serve: pastes.ServeFileUpload, fail: pastes.WriteError, cors: allow.forPaste69},                                                                    // files may have any name, too
		{has: matchByPath(site.IsAsset), serve: site.ServeAsset, fail: pastes.WriteError, indexable: true},
		{has: matchByPath(operator.IsPage), serve: operators.ServeHTTP, fail: operators.WriteError, anonymous: "operator"},
		{has: matchByPath(logins.IsPage), serve: provider.ServeHTTP, fail: provider.WriteError, anonymous: "logins"},
		{has: matchByPath(dashboard.IsPage), serve: desk.ServeHTTP, fail: desk.WriteError, anonymous: "dashboard"},
		{has: dashboard.IsNewPasteForm, serve: desk.ServeNewPasteForm, fail: desk.WriteError},
		{has: matchByPath(isJSONBinPath), serve: bins.ServeHTTP, fail: bins.WriteError, cors: allow.forJSONBin, names: namesItems(bins.ItemsAt), anonymous: accounts.APIJSONBin, keys: true},
		{has: matchByPath(pastewizard.IsAPIPath), serve: wizard.ServeHTTP, fail: wizard.WriteError, cors: allow.forPasteWizard, names: note, anonymous: accounts.APIPasteWizard, keys: true},
		{has: matchByPath(pastewizard.IsPage), claims: wizard.HandlesPastePath, serve: wizard.ServePage, fail: wizard.WritePageError, names: note, anonymous: accounts.APIPasteWizard},
		{has: func(r *http.Request) bool { return s3.IsFormUpload(r) && !pastes.AcceptsPost(r.URL.Path) }, claims: shared.isInBucket, serve: buckets.ServeHTTP, fail: buckets.WriteError, names: shared.names, indexable: true},
		{has: matchByPath(isPaste69Path), serve: pastes.ServeHTTP, fail: pastes.WriteError, cors: allow.forPaste69, names: namesItems(pastes.ItemsAt), preflights: accounts.APIPaste69},
		{has: matchAll, serve: rt.ServeHTTP, fail: hashbin.WriteError, cors: allow.forMainRouter, names: content, preflights: accounts.APIHashBin},
	}}
}

func matchAll(*http.Request) bool { return true }

func matchByPath(has func(path string) bool) func(*http.Request) bool {
	return func(r *http.Request) bool { return has(r.URL.Path) }
}

// dialectFor returns the first API that recognizes a request's path, its paste id or its S3 signature. The last one
// accepts every request.
func (rt *root) dialectFor(r *http.Request) *dialect {
	last := len(rt.dialects) - 1
	for i := range last {
		if d := &rt.dialects[i]; d.has(r) || d.claims != nil && d.claims(r) {
			return d
		}
	}
	return &rt.dialects[last]
}

// ServeHTTP passes a request to its API.
func (rt *root) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	r = rt.withoutPunctuation(r)
	d := rt.dialectFor(r)
	setIndexing(w.Header(), r, d)
	if rec := web.RecordOf(r); d.needsAddressRateLimit(r) {
		if err := rt.count(r); err != nil {
			rec.Dialect, rec.Err = cmp.Or(d.anonymous, d.preflights), err
			d.refuse(w, r, err)
			return
		}
	}
	if responded := d.applyCORS(w, r); !responded {
		d.serve(w, r)
	}
}

// refuse sends an error for a request that has not reached its API.
func (d *dialect) refuse(w http.ResponseWriter, r *http.Request, err error) {
	if responded := d.applyCORS(w, r); !responded {
		d.fail(w, r, err)
	}
}

// writeError answers a request that failed before any API handled it, in the error format of the
// API that the request belongs to. For /p/:id, which two APIs share, it does not look up which of them
// has the id.
func (rt *root) writeError(w http.ResponseWriter, r *http.Request, err error) {
	for _, d := range rt.dialects {
		if d.has(r) {
			d.refuse(w, r, err)
			return
		}
	}
}

// isJSONBinPath reports whether a path is /v3 or below it.
func isJSONBinPath(path string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return first == "v3"
}

// isPaste69Path reports whether a path belongs to the Paste69 API. That API gets every path except those of
// the other HTTP APIs, the node's own routes (such as health checks), and content downloads at /<CID>.
func isPaste69Path(path string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	switch first {
	case "api", "v3", "livez", "readyz", "healthz", "openapi":
		return false
	}
	name, _, _ := strings.Cut(first, ".")
	_, err := storage.ParseCID(name)
	return err != nil
}

type plainHandler func(w http.ResponseWriter, r *http.Request) error

// publicHealthReport returns a node's health report for the public port: the status, and the codes of the
// reasons for it. The texts and numbers of the reasons would show details of the cluster, so only
// the admin port has them.
func publicHealthReport(h health.Health) any {
	codes := make([]string, 0, len(h.Reasons))
	for _, r := range h.Reasons {
		codes = append(codes, r.Code)
	}
	return struct {
		Status  string   `json:"status"`
		Ready   bool     `json:"ready"`
		Reasons []string `json:"reasons"`
	}{h.Status, h.Ready, codes}
}

func fullHealthReport(h health.Health) any { return h }

// isHealthPath reports whether a path is that of a health check.
func isHealthPath(path string) bool {
	return path == "/livez" || path == "/readyz" || path == "/healthz"
}

// healthRoutes returns the routes by which supervisors, load balancers and people check a node.
func healthRoutes(s *node.Service, render func(health.Health) any) map[string]plainHandler {
	respond := func(ready bool, w http.ResponseWriter, v any) error {
		w.Header().Set("Cache-Control", "no-store")
		if ready {
			return web.WriteJSON(w, http.StatusOK, v)
		}
		return web.WriteJSON(w, http.StatusServiceUnavailable, v)
	}
	return map[string]plainHandler{
		// A process that answers is alive. No other condition may make a supervisor restart it.
		"/livez": func(w http.ResponseWriter, _ *http.Request) error {
			return respond(true, w, map[string]bool{"live": true})
		},
		"/readyz": func(w http.ResponseWriter, _ *http.Request) error {
			ready := s.Ready()
			return respond(ready, w, map[string]bool{"ready": ready})
		},
		"/healthz": func(w http.ResponseWriter, _ *http.Request) error {
			h := s.Health()
			return respond(h.Ready, w, render(h))
		},
	}
}

// adminRoutes returns the handler of the admin port, which must be reachable only from the operator's network.
// Metrics, profiles and health checks need no authentication. /api/admin/ does, because it can change state.
func adminRoutes(s *node.Service, api http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/api/admin/", api)
	mux.Handle("GET /metrics", promhttp.HandlerFor(s.Metrics(), promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	for path, h := range healthRoutes(s, fullHealthReport) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Get("test_drives") == "true" { // only on this port, because it wakes the drives
				s.Operations.MeasureMargin(r.Context())
			}
			_ = h(w, r)
		})
	}
	return mux
}
