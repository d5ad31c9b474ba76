// Package hashbin is the HashBin API: content by CID, API keys and a prepaid balance. A handler
// reads credentials and fields, calls a service of the node, and renders the result. The services
// decide about prices, limits and expiry.
package hashbin

import (
	_ "embed"
	"net/http"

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
	rt := web.NewRouter(accounts.APIHashBin, d.writeErrorOrPage, d.respondToOptions)
	d.addAccountRoutes(rt)
	d.addUndoRoutes(rt)
	d.addContentRoutes(rt)
	d.addResumableRoutes(rt)
	return rt
}

// NewRouter returns a router without routes that renders errors as HashBin does.
func NewRouter() *web.Router {
	return web.NewRouter(accounts.APIHashBin, WriteError, web.RespondToOptions)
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
	rt.Handle(http.MethodGet, contentPattern, web.NoBody, withContentPolicy(d.allowAnonymous(d.getContent)))
	rt.Handle(http.MethodGet, "/api/content/:cid/metadata", web.NoBody, withContentPolicy(d.allowAnonymous(d.getMetadata)))
	rt.Handle(http.MethodGet, "/api/content/:cid/exists", web.NoBody, withContentPolicy(d.allowAnonymous(d.checkExists)))
	rt.Handle(http.MethodGet, contentAtRootPattern, web.NoBody, withContentPolicy(d.allowAnonymous(d.getContentAtRoot)))
}

func (d *dialect) uploadLimit() web.BodyLimit {
	return web.BodyLimit{Content: func() int64 { return d.s.Settings().MaxUploadBytes }, Framing: web.FormFraming}
}

// withContentPolicy keeps browsers from running scripts in the responses of h, errors included.
func withContentPolicy(h web.Handler) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		web.SetContentPolicy(w.Header(), web.OnSite)
		return h(w, r, p)
	}
}

// byWorker is a value of Vary: no cache may serve content as a service worker script. All responses share it, to avoid
// allocating it per response, so it must not be modified.
var byWorker = []string{"Service-Worker"}
