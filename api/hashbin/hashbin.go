// Package hashbin is the HashBin API: content by CID, API keys and a prepaid balance. It also has
// the endpoints of the operator. A handler reads credentials and fields, calls package node, and
// renders the result. Package node decides about prices, limits and expiry.
package hashbin

import (
	_ "embed"
	"net/http"
	"net/url"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// OpenAPI is the OpenAPI description of this API. Nodes serve it to clients.
//
//go:embed openapi.yaml
var OpenAPI []byte

// dialect answers HashBin's requests on one node.
type dialect struct {
	s *node.Service
	// adminPort reports whether these routes are on the admin port. There the operator's
	// endpoints always work, even if the setting admin_api is off.
	adminPort bool
}

// New returns the router of the HashBin API. It serves content at /<CID>, and the paths under /api/
// that belong to no other API. It also answers requests for unknown paths.
func New(s *node.Service) *web.Router {
	d := &dialect{s: s}
	rt := web.NewRouter(accounts.APIHashBin, WriteError, d.options)
	d.accountRoutes(rt)
	d.contentRoutes(rt)
	d.operatorRoutes(rt)
	return rt
}

// NewOperator returns only the operator's endpoints, for the admin port. There they
// always work, so an operator who switched them off on the public port can switch
// them on again.
func NewOperator(s *node.Service) *web.Router {
	d := &dialect{s: s, adminPort: true}
	rt := web.NewRouter(accounts.APIHashBin, WriteError, d.options)
	d.operatorRoutes(rt)
	return rt
}

func (d *dialect) accountRoutes(rt *web.Router) {
	rt.Handle(http.MethodGet, "/api/auth/session", d.asUser(d.session))
	rt.Handle(http.MethodGet, "/api/auth/apikeys", d.asCaller(d.listKeys))
	rt.Handle(http.MethodPost, "/api/auth/apikeys", d.asCaller(d.createKey))
	rt.Handle(http.MethodDelete, "/api/auth/apikeys/:id", d.asCaller(d.revokeKey))
	rt.Handle(http.MethodGet, "/api/auth/credentials", d.asCaller(d.ownCredentials))
	rt.Handle(http.MethodDelete, "/api/auth/credentials/:id", d.asCaller(d.revokeOwnCredential))
	rt.Handle(http.MethodPost, "/api/auth/s3keys", d.asCaller(d.createOwnS3Key))
	rt.Handle(http.MethodGet, "/api/quota", d.asCaller(d.quota))
	rt.Handle(http.MethodGet, "/api/items/:kind", d.asCaller(d.listItems))
	rt.Handle(http.MethodGet, "/api/items/:kind/:id", d.asCaller(d.readItem))
	rt.Handle(http.MethodGet, "/api/buckets", d.asCaller(d.buckets))
	rt.Handle(http.MethodGet, "/api/balance", d.asCaller(d.balance))
	rt.Handle(http.MethodGet, "/api/balance/history", d.asCaller(d.history))
	rt.Handle(http.MethodGet, "/api/payments/calculate", d.asPublic(d.calculateQuery))
	rt.Handle(http.MethodPost, "/api/payments/calculate", d.asPublic(d.calculateBody))
}

func (d *dialect) contentRoutes(rt *web.Router) {
	rt.Handle(http.MethodPost, "/api/content", d.asCaller(d.upload))
	rt.Handle(http.MethodGet, "/api/content", d.asCaller(d.list))
	rt.Handle(http.MethodGet, "/api/files", d.asCaller(d.files))
	rt.Handle(http.MethodGet, "/api/user/uploads", d.asCaller(d.uploads))
	rt.Handle(http.MethodPost, "/api/content/:cid/extend", d.asCaller(d.extend))
	rt.Handle(http.MethodDelete, "/api/content/:cid", d.asCaller(d.remove))
	rt.Handle(http.MethodGet, "/api/content/:cid", allowAnyOrigin(d.asPublic(d.read)))
	rt.Handle(http.MethodGet, "/api/content/:cid/metadata", allowAnyOrigin(d.asPublic(d.metadata)))
	rt.Handle(http.MethodGet, "/api/content/:cid/exists", allowAnyOrigin(d.asPublic(d.exists)))
	rt.Handle(http.MethodGet, "/:file", allowAnyOrigin(d.asPublic(d.readRoot)))
}

func (d *dialect) operatorRoutes(rt *web.Router) {
	rt.Handle(http.MethodPost, "/api/admin/accounts", d.asOperator(d.createAccount))
	rt.Handle(http.MethodGet, "/api/admin/accounts", d.asOperator(d.listAccounts))
	rt.Handle(http.MethodPatch, "/api/admin/accounts/:id", d.asOperator(d.updateAccount))
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/deposit", d.asOperator(d.deposit))
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/apikeys", d.asOperator(d.createKeyFor))
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/items", d.asOperator(d.importItem))
	rt.Handle(http.MethodGet, "/api/admin/accounts/:id/credentials", d.asOperator(d.credentialsOf))
	rt.Handle(http.MethodDelete, "/api/admin/accounts/:id/credentials/:credential", d.asOperator(d.revokeCredentialOf))
	rt.Handle(http.MethodDelete, "/api/admin/content/:cid", d.asOperator(d.blockContent))
	rt.Handle(http.MethodGet, "/api/admin/takedowns", d.asOperator(d.takedowns))
	rt.Handle(http.MethodPost, "/api/admin/takedowns", d.asOperator(d.takeDown))
	rt.Handle(http.MethodGet, "/api/admin/reports", d.asOperator(d.listReports))
	rt.Handle(http.MethodPost, "/api/admin/reports/dismiss", d.asOperator(d.dismissReports))
	rt.Handle(http.MethodGet, "/api/admin/s3/targets", d.asOperator(d.listTargets))
	rt.Handle(http.MethodPut, "/api/admin/s3/targets/:name", d.asOperator(d.setTarget))
	rt.Handle(http.MethodDelete, "/api/admin/s3/targets/:name", d.asOperator(d.removeTarget))
	rt.Handle(http.MethodPost, "/api/admin/s3/resume-events", d.asOperator(d.resumeTargets))
	rt.Handle(http.MethodGet, "/api/admin/settings", d.asOperator(d.settings))
	rt.Handle(http.MethodPatch, "/api/admin/settings", d.asOperator(d.setSettings))
	rt.Handle(http.MethodGet, "/api/admin/cluster", d.asOperator(d.clusterStatus))
	rt.Handle(http.MethodGet, "/api/admin/cluster/events", d.asOperator(d.clusterEvents))
	rt.Handle(http.MethodDelete, "/api/admin/cluster/nodes/:id", d.asOperator(d.removeNode))
	rt.Handle(http.MethodPost, "/api/admin/cluster/nodes/:id/leave", d.asOperator(d.leave))
	rt.Handle(http.MethodDelete, "/api/admin/cluster/nodes/:id/leave", d.asOperator(d.abortLeave))
	rt.Handle(http.MethodPost, "/api/admin/cluster/moves", d.asOperator(d.holdMoves))
	rt.Handle(http.MethodGet, "/api/admin/backup/snapshot", d.asBackup(d.snapshot))
	rt.Handle(http.MethodGet, "/api/admin/backup/blobs/:cid", d.asBackup(d.storedBlob))
	rt.Handle(http.MethodPost, "/api/admin/backup/finished", d.asBackup(d.finishBackup))
}

// allowAnyOrigin lets pages of any origin read the answers of h, errors included.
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
	sandboxed = []string{"default-src 'none'; sandbox"}
	byWorker  = []string{"Service-Worker"} // value of Vary: no cache may serve content as a service worker script
)

// setAnyOrigin lets pages of any origin read an answer. The Content-Security-Policy keeps browsers
// from running scripts in content that they display.
func setAnyOrigin(h http.Header) {
	h["Access-Control-Allow-Origin"] = anyOrigin
	h["Access-Control-Expose-Headers"] = exposed
	h["Content-Security-Policy"] = sandboxed
}

// options answers CORS preflight requests (OPTIONS). Any origin may read content. Only origins in
// the setting cors_origins may use the other endpoints.
func (d *dialect) options(w http.ResponseWriter, r *http.Request, allow []string) {
	h := w.Header()
	switch {
	case isPublicRead(r.URL):
		setAnyOrigin(h)
		h.Set("Access-Control-Allow-Methods", "GET, HEAD, OPTIONS")
		h.Set("Access-Control-Allow-Headers", "Range, If-Range, If-None-Match, If-Match")
		h.Set("Access-Control-Max-Age", "86400")
	case d.allowListedOrigin(w, r):
		h.Set("Access-Control-Allow-Methods", strings.Join(allow, ", "))
		h.Set("Access-Control-Allow-Headers",
			"Authorization, Content-Type, Idempotency-Key, X-API-Key, X-Admin-Token, X-Content-Hash, X-Request-Id, X-Retention-Days")
		h.Set("Access-Control-Max-Age", "86400")
	}
	w.WriteHeader(http.StatusNoContent)
}

// isPublicRead reports whether a URL is public. Anybody may read content and its metadata, and check whether it exists.
func isPublicRead(u *url.URL) bool {
	rest, ok := strings.CutPrefix(u.Path, "/api/content/")
	if !ok {
		return !strings.HasPrefix(u.Path, "/api/")
	}
	_, sub, _ := strings.Cut(rest, "/")
	return sub == "" || sub == "metadata" || sub == "exists"
}

// allowListedOrigin lets a page read the answer if the setting cors_origins has the page's origin.
// It reports whether the origin is allowed.
func (d *dialect) allowListedOrigin(w http.ResponseWriter, r *http.Request) bool {
	h := w.Header()
	if !web.AllowOrigin(h, r, d.s.Settings().CORSOrigins) {
		return false
	}
	h.Set("Access-Control-Expose-Headers", "Content-Length, Idempotency-Replayed, RateLimit-Limit, RateLimit-Remaining, RateLimit-Reset, Retry-After, X-Outcome, X-Request-Id")
	return true
}

// pathCID reads the CID in the path.
func pathCID(p httprouter.Params) (storage.CID, error) {
	cid, err := storage.ParseCID(p.ByName("cid"))
	if err != nil {
		e := storage.Invalid("hashbin.pathCID", "invalid_cid", "cid", "")
		if reason, ok := err.(storage.CIDError); ok { //nolint:errorlint // ParseCID never wraps it
			e.Details["cid"] = string(reason)
		}
		return cid, e
	}
	return cid, nil
}
