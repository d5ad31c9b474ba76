package pastewizard

import (
	_ "embed"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/internal/retries"
	"ringbin/api/site/forms"
	"ringbin/api/site/highlight"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// OpenAPI is the OpenAPI description of this API. Nodes serve it to clients.
//
//go:embed openapi.yaml
var OpenAPI []byte

// Dialect answers PasteWizard's requests on one node.
type Dialect struct {
	s     *node.Service
	forms *forms.Handler
	pages *pages
}

// New returns the handler of PasteWizard's requests on a node. It also sets the function with which
// the node guesses the language of new pastes.
func New(s *node.Service) *Dialect {
	s.Notes.SetLanguageGuess(guessLanguage)
	pages, err := newPages(highlight.New(highlight.TimeMax))
	if err != nil {
		panic(err) // the templates are part of the program
	}
	d := &Dialect{s: s, pages: pages}
	d.forms = d.newPageHandler()
	return d
}

// endpoint is one path of the API.
type endpoint struct {
	name    string // path without apiPrefix
	methods []string
	scope   string // that the token needs
	do      func(*call) error
}

// Sets of methods for endpoints. Each endpoint with GET also has HEAD. OPTIONS
// is answered on all paths.
var (
	reads  = []string{http.MethodGet, http.MethodHead, http.MethodPost}
	writes = []string{http.MethodPost}
	lists  = []string{http.MethodGet, http.MethodHead}
)

func endpoints() []endpoint {
	return []endpoint{
		{"paste.php", reads, meta.TokenRead, (*call).readPaste},
		{"raw.php", reads, meta.TokenRead, (*call).serveRawPaste},
		{"paste_create.php", writes, meta.TokenWrite, (*call).createPaste},
		{"paste_edit.php", writes, meta.TokenWrite, (*call).editPaste},
		{"paste_delete.php", writes, meta.TokenWrite, (*call).deletePaste},
		{"tokens.php", lists, meta.TokenAdmin, (*call).listTokens},
		{"token_create.php", writes, meta.TokenAdmin, (*call).createToken},
		{"token_edit.php", writes, meta.TokenAdmin, (*call).editToken},
		{"token_revoke.php", writes, meta.TokenAdmin, (*call).revokeToken},
		{"logs.php", lists, meta.TokenAdmin, (*call).listLogs},
	}
}

// bodyLimit returns the limit of a request to any path of the API. It is the same for all paths, because the token
// may be in the body, and is checked before the path.
func (d *Dialect) bodyLimit(method string) web.BodyLimit {
	if method != http.MethodPost {
		return web.NoBody
	}
	return web.BodyLimit{Content: d.s.Notes.NoteBodyLimit}
}

// findEndpoint returns the endpoint of a path.
func findEndpoint(path string) (e endpoint, known bool) {
	name, ok := strings.CutPrefix(path, apiPrefix)
	all := endpoints()
	i := slices.IndexFunc(all, func(e endpoint) bool { return e.name == name })
	if !ok || i < 0 {
		return endpoint{}, false
	}
	return all[i], true
}

// ServeHTTP answers a request of the API.
func (d *Dialect) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	rec := web.RecordOf(r)
	rec.Dialect, rec.Render = accounts.APIPasteWizard, d.WriteError
	w.Header().Set("Cache-Control", "no-store")
	web.SetContentPolicy(w.Header(), web.OnSite) // this API sends only JSON and plain text
	retries.Announce(d.s, w, r)
	if r.Method == http.MethodOptions {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	c := &call{d: d, w: w, r: r, settings: d.s.Settings().PasteWizard, query: parseForm(r.URL.RawQuery)}
	c.endpoint, c.known = findEndpoint(r.URL.Path)
	if c.known {
		rec.Route = apiPrefix + c.endpoint.name
	}
	defer c.releaseAndLog()
	err := d.bodyLimit(r.Method).Enforce(r, c.dispatch)
	if err == nil {
		return
	}
	if limited := web.RateLimitAnonymous(r, d.s.Limits, d.s.Config().TrustedProxies); limited != nil {
		err = limited // no token was accepted
	}
	rec.Err = err
	if sent, ok := w.(*web.Response); ok && sent.Status() != 0 {
		panic(http.ErrAbortHandler) // part of the response was sent already
	}
	d.WriteError(w, r, err)
}

// dispatch checks a request and calls its endpoint. The order of the checks must not change, because it
// decides which error a client gets.
func (c *call) dispatch() error {
	if err := c.authenticate(); err != nil {
		return err
	}
	if !c.known {
		return &storage.Error{Op: "pastewizard.dispatch", Kind: storage.KindNotFound, Code: errcode.EndpointNotFound}
	}
	if !slices.Contains(c.endpoint.methods, c.r.Method) {
		c.w.Header().Set("Allow", strings.Join(append(slices.Clone(c.endpoint.methods), http.MethodOptions), ", "))
		return web.ErrMethodNotAllowed
	}
	if !c.caller.Can(c.endpoint.scope) {
		return accounts.TokenScopeError("pastewizard.dispatch", c.endpoint.scope)
	}
	c.fields = c.query
	if c.r.Method == http.MethodPost {
		var err error
		if c.fields, err = c.bodyFields(); err != nil {
			return err
		}
	}
	return c.endpoint.do(c)
}
