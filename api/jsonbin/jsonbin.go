package jsonbin

import (
	_ "embed"
	"net/http"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/retries"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
)

// OpenAPI is the OpenAPI description of this API. Nodes serve it to clients.
//
//go:embed openapi.yaml
var OpenAPI []byte

// Dialect answers JSONBin's requests on one node.
type Dialect struct {
	s      *node.Service
	router *web.Router
}

// New returns the handler of JSONBin's requests on a node.
func New(s *node.Service) *Dialect {
	d := &Dialect{s: s}
	// The router needs no function for OPTIONS, because ServeHTTP answers these requests itself.
	d.router = web.NewRouter(accounts.APIJSONBin, d.respondWithError, nil)
	d.router.TrailingSlash, d.router.LiteralsOnly = true, true
	for _, rt := range routes(s) {
		d.router.Handle(rt.method, rt.pattern, rt.body, func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
			c := &call{s: s, w: w, r: r, params: p, keys: rt.keys, settings: s.Settings().JSONBin}
			return c.rewordAuthError(d.withRequestLog(c, rt))
		})
	}
	return d
}

// ServeHTTP answers a request under /v3. Paths are matched in lower case, since
// JSONBin ignores their case. Ids are always stored in lower case.
func (d *Dialect) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	web.SetContentPolicy(h, web.OnSite) // this API sends only JSON and ZIP files
	h.Set("Cache-Control", "no-store")
	retries.Announce(d.s, w, r)
	if r.Method == http.MethodOptions {
		web.RecordOf(r).Dialect = accounts.APIJSONBin
		h.Del("Cache-Control")
		w.WriteHeader(http.StatusNoContent)
		return
	}
	lower, u := *r, *r.URL
	u.Path, u.RawPath = strings.ToLower(u.Path), strings.ToLower(u.RawPath)
	lower.URL = &u
	d.router.ServeHTTP(w, &lower)
}

// route maps an HTTP method and a path pattern to a handler.
type route struct {
	method, pattern string
	body            web.BodyLimit
	keys            keyMessages
	do              func(*call) error
}

const (
	get   = http.MethodGet
	post  = http.MethodPost
	put   = http.MethodPut
	patch = http.MethodPatch
	del   = http.MethodDelete
)

// routes returns all routes. Their order does not matter: the router tries literals
// before parameters.
func routes(s *node.Service) []route {
	none, small := web.NoBody, web.SmallBody
	record := web.BodyLimit{Content: func() int64 { return s.Settings().JSONBin.RecordMaxBytes }}
	schemaDoc := web.BodyLimit{Content: func() int64 { return s.Settings().JSONBin.SchemaMaxBytes }}
	xlForm := web.BodyLimit{Content: func() int64 { return s.Settings().JSONBin.XLMaxBytes }, Framing: xlFormMax}
	return []route{
		{get, "/v3/a", none, keysList, (*call).listAccessKeys},
		{post, "/v3/a", small, keysMake, (*call).createAccessKey},
		{put, "/v3/a/:id", small, keysMake, (*call).updateAccessKey},
		{del, "/v3/a/:id", none, keysDelete, (*call).deleteAccessKey},
		{del, "/v3/a", none, keysDelete, (*call).deleteAccessKey},
		{post, "/v3/b", record, binCreate, (*call).createBin},
		{get, "/v3/b/:id", none, binRead, (*call).readBin},
		{get, "/v3/b/:id/:version", none, binRead, (*call).readBin},
		{put, "/v3/b/:id", record, binUpdate, (*call).updateBin},
		{patch, "/v3/b/:id", record, binUpdate, (*call).patchBin},
		{del, "/v3/b/:id", none, binDelete, (*call).deleteBin},
		{get, "/v3/b/:id/latest", none, binRead, (*call).readLatest},
		{get, "/v3/qs/:id", none, binRead, (*call).readLatest}, // undocumented, but many clients use it
		{get, "/v3/b/:id/versions/count", none, binCount, (*call).countVersions},
		{del, "/v3/b/:id/versions", none, masterOnly, (*call).deleteVersions},
		{put, "/v3/b/:id/meta/privacy", none, masterOnly, (*call).setPrivacy},
		{put, "/v3/b/:id/meta/name", none, masterOnly, (*call).renameBin},
		{post, "/v3/c", none, masterOnly, (*call).createCollection},
		{get, "/v3/c", none, masterOnly, (*call).listCollections},
		{get, "/v3/c/:id", none, masterOnly, (*call).readCollection},
		{del, "/v3/c/:id", none, masterOnly, (*call).deleteCollection},
		{put, "/v3/c/:id/meta/name", none, masterOnly, (*call).renameCollection},
		{put, "/v3/c/:id/schemadoc/add", none, masterOnly, (*call).attachSchema},
		{put, "/v3/c/:id/schemadoc/remove", none, masterOnly, (*call).detachSchema},
		{get, "/v3/c/:id/bins", none, masterOnly, (*call).listBins},
		{get, "/v3/c/:id/bins/:last", none, masterOnly, (*call).listBins},
		{post, "/v3/s", schemaDoc, masterOnly, (*call).createSchemaDoc},
		{get, "/v3/s/:id", none, masterOnly, (*call).readSchemaDoc},
		{put, "/v3/s/:id", schemaDoc, masterOnly, (*call).updateSchemaDoc},
		{put, "/v3/s/:id/meta/name", none, masterOnly, (*call).renameSchemaDoc},
		{get, "/v3/l", none, masterOnly, (*call).listUsageLogs},
		{get, "/v3/l/:day", none, masterOnly, (*call).downloadUsageLog},
		{post, "/v3/xl/b", xlForm, masterOnly, (*call).createXLBin},
		{get, "/v3/xl/b/:id", none, xlRead, (*call).readXLBin},
		{del, "/v3/xl/b/:id", none, masterOnly, (*call).deleteXLBin},
		{post, "/v3/x/master-key", none, masterOnly, (*call).rotateMasterKey},
	}
}
