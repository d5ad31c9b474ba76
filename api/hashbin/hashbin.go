// Package hashbin is the HashBin API: content by CID, API keys and a prepaid balance. A handler
// reads credentials and fields, calls a service of the node, and renders the result. The services
// decide about prices, limits and expiry.
package hashbin

import (
	_ "embed"
	"net/http"
	"net/url"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
)

// OpenAPI is the OpenAPI description of this API. Nodes serve it to clients.
//
//go:embed openapi.yaml
var OpenAPI []byte

// dialect answers HashBin's requests on one node.
type dialect struct {
	s *node.Service
}

// New returns the router of the HashBin API. It serves content at /<CID>, and the paths under /api/
// that belong to no other API. It also answers requests for unknown paths.
func New(s *node.Service) *web.Router {
	d := &dialect{s: s}
	rt := web.NewRouter(accounts.APIHashBin, d.writeErrorOrPage, d.servePreflight)
	d.addAccountRoutes(rt)
	d.addUndoRoutes(rt)
	d.addContentRoutes(rt)
	return rt
}

// NewRouter returns a router without routes that renders errors and CORS preflight responses as HashBin does.
func NewRouter(s *node.Service) *web.Router {
	return web.NewRouter(accounts.APIHashBin, WriteError, (&dialect{s: s}).servePreflight)
}

func (d *dialect) addAccountRoutes(rt *web.Router) {
	rt.Handle(http.MethodGet, "/api/auth/session", web.NoBody, d.requireKeyOrLogin(d.getSession))
	rt.Handle(http.MethodGet, "/api/auth/apikeys", web.NoBody, d.requireKey(d.listKeys))
	rt.Handle(http.MethodPost, "/api/auth/apikeys", web.SmallBody, d.requireKey(d.createKey))
	rt.Handle(http.MethodDelete, "/api/auth/apikeys/:id", web.NoBody, d.requireKey(d.revokeKey))
	rt.Handle(http.MethodGet, "/api/auth/credentials", web.NoBody, d.requireKey(d.listOwnCredentials))
	rt.Handle(http.MethodPost, "/api/auth/credentials", web.SmallBody, d.requireKey(d.createOwnCredential))
	rt.Handle(http.MethodDelete, "/api/auth/credentials/:id", web.NoBody, d.requireKey(d.revokeOwnCredential))
	rt.Handle(http.MethodPost, "/api/auth/credentials/:id/scopes", web.SmallBody, d.requireKey(d.grantOwnScopes))
	rt.Handle(http.MethodPost, "/api/auth/temporary-credentials", web.SmallBody, d.requireKey(d.issueTemporary))
	rt.Handle(http.MethodPost, "/api/auth/s3keys", web.SmallBody, d.requireKey(d.createOwnS3Key))
	rt.Handle(http.MethodGet, "/api/quota", web.NoBody, d.requireKey(d.getQuota))
	rt.Handle(http.MethodGet, "/api/items/:kind", web.NoBody, d.requireKey(d.listItems))
	rt.Handle(http.MethodGet, "/api/items/:kind/:id", web.NoBody, d.requireKey(d.readItem))
	rt.Handle(http.MethodGet, "/api/buckets", web.NoBody, d.requireKey(d.listBuckets))
	rt.Handle(http.MethodPost, "/api/buckets", web.SmallBody, d.requireKey(d.createBucket))
	rt.Handle(http.MethodGet, "/api/buckets/:name", web.NoBody, d.requireKey(d.getBucket))
	rt.Handle(http.MethodPatch, "/api/buckets/:name", web.SmallBody, d.requireKey(d.setBucketQuota))
	rt.Handle(http.MethodPut, "/api/buckets/:name/versioning", web.SmallBody, d.requireKey(d.setBucketVersioning))
	rt.Handle(http.MethodDelete, "/api/buckets/:name", web.NoBody, d.requireKey(d.deleteBucket))
	rt.Handle(http.MethodDelete, "/api/buckets/:name/membership", web.NoBody, d.requireKey(d.leaveBucket))
	rest.HandleMembers(rt, d.s, "/api/buckets", d.requireKey)
	rest.HandlePolicies(rt, d.s, "/api/auth", "/api/buckets", d.requireKey)
	rt.Handle(http.MethodGet, "/api/balance", web.NoBody, d.requireKey(d.getBalance))
	rt.Handle(http.MethodGet, "/api/balance/history", web.NoBody, d.requireKey(d.getBalanceHistory))
	rt.Handle(http.MethodGet, "/api/payments/calculate", web.NoBody, d.allowAnonymous(d.servePriceFromQuery))
	rt.Handle(http.MethodPost, "/api/payments/calculate", web.SmallBody, d.allowAnonymous(d.servePriceFromBody))
}

func (d *dialect) addContentRoutes(rt *web.Router) {
	rt.Handle(http.MethodPost, "/api/content", d.uploadLimit(), d.requireUploader(d.upload))
	rt.Handle(http.MethodGet, "/api/content", web.NoBody, d.requireKey(d.listContent))
	rt.Handle(http.MethodGet, "/api/files", web.NoBody, d.requireKey(d.listFiles))
	rt.Handle(http.MethodGet, "/api/user/uploads", web.NoBody, d.requireKey(d.listUploads))
	rt.Handle(http.MethodPost, "/api/content/:cid/extend", web.SmallBody, d.requireKey(d.extendRetention))
	rt.Handle(http.MethodGet, "/api/expiring", web.NoBody, d.requireKey(d.listExpiring))
	rt.Handle(http.MethodGet, "/api/content/:cid/renewal", web.NoBody, d.requireKey(d.getRenewal))
	rt.Handle(http.MethodPut, "/api/content/:cid/renewal", web.SmallBody, d.requireKey(d.chooseRenewal))
	rt.Handle(http.MethodDelete, "/api/content/:cid/renewal", web.NoBody, d.requireKey(d.revokeRenewal))
	rt.Handle(http.MethodDelete, "/api/content/:cid", web.NoBody, d.requireKey(d.deleteContent))
	rt.Handle(http.MethodGet, contentPattern, web.NoBody, allowAnyOrigin(d.allowAnonymous(d.getContent)))
	rt.Handle(http.MethodGet, "/api/content/:cid/metadata", web.NoBody, allowAnyOrigin(d.allowAnonymous(d.getMetadata)))
	rt.Handle(http.MethodGet, "/api/content/:cid/exists", web.NoBody, allowAnyOrigin(d.allowAnonymous(d.checkExists)))
	rt.Handle(http.MethodGet, contentAtRootPattern, web.NoBody, allowAnyOrigin(d.allowAnonymous(d.getContentAtRoot)))
}

func (d *dialect) uploadLimit() web.BodyLimit {
	return web.BodyLimit{Content: func() int64 { return d.s.Settings().MaxUploadBytes }, Framing: web.FormFraming}
}

// allowAnyOrigin lets pages of any origin read the responses of h, errors included.
func allowAnyOrigin(h web.Handler) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		setAnyOrigin(w.Header())
		return h(w, r, p)
	}
}

// Header values that all responses share, to avoid allocating them per response. They must not be modified.
var (
	anyOrigin = []string{"*"}
	exposed   = []string{"Content-Length, Content-Range, ETag, X-Request-Id"}
	byWorker  = []string{"Service-Worker"} // value of Vary: no cache may serve content as a service worker script
)

// setAnyOrigin lets pages of any origin read a response. The Content-Security-Policy keeps browsers
// from running scripts in content that they display.
func setAnyOrigin(h http.Header) {
	h["Access-Control-Allow-Origin"] = anyOrigin
	h["Access-Control-Expose-Headers"] = exposed
	web.SetContentPolicy(h, web.OnSite)
}

// servePreflight answers CORS preflight requests (OPTIONS). Any origin may read content. Only origins in
// the setting cors_origins may use the other endpoints.
func (d *dialect) servePreflight(w http.ResponseWriter, r *http.Request, allow []string) {
	h := w.Header()
	switch {
	case isPublicURL(r.URL):
		setAnyOrigin(h)
		h.Set("Access-Control-Allow-Methods", "GET, HEAD, OPTIONS")
		h.Set("Access-Control-Allow-Headers", "Range, If-Range, If-None-Match, If-Match")
		h.Set("Access-Control-Max-Age", "86400")
	case rest.AllowListedOrigin(d.s, w, r):
		h.Set("Access-Control-Allow-Methods", strings.Join(allow, ", "))
		h.Set("Access-Control-Allow-Headers",
			"Authorization, Content-Type, Idempotency-Key, X-API-Key, X-Admin-Token, X-Content-Hash, X-Request-Id, X-Retention-Days")
		h.Set("Access-Control-Max-Age", "86400")
	}
	w.WriteHeader(http.StatusNoContent)
}

// isPublicURL reports whether a URL is public. Anybody may read content and its metadata, and check whether it exists.
func isPublicURL(u *url.URL) bool {
	tail, ok := strings.CutPrefix(u.Path, "/api/content/")
	if !ok {
		return !strings.HasPrefix(u.Path, "/api/")
	}
	_, sub, _ := strings.Cut(tail, "/")
	return sub == "" || sub == "metadata" || sub == "exists"
}
