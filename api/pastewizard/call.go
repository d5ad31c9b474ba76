package pastewizard

import (
	"net/http"
	"strings"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/requestlog"
	"ringbin/storage/meta"
)

// call is one request for the API.
type call struct {
	d        *Dialect
	w        http.ResponseWriter
	r        *http.Request
	settings meta.PasteWizardSettings
	endpoint endpoint
	known    bool            // the path has an endpoint
	caller   accounts.Caller // zero until the token is checked

	query  fields
	fields fields // parameters: from the body of a POST, or else from the query

	read    bool   // the body was read; parsed and bodyErr are the result
	raw     []byte // the body, in UTF-8
	parsed  fields // the fields of the body
	bodyErr error
	release func() // frees the memory of the body; nil if it was not read
}

func (c *call) service() *node.Service { return c.d.s }

func (c *call) isHead() bool { return c.r.Method == http.MethodHead }

// bodyFields returns the fields of the body. The first call reads it.
func (c *call) bodyFields() (fields, error) {
	if c.read {
		return c.parsed, c.bodyErr
	}
	c.read = true
	if c.raw, c.release, c.bodyErr = readBody(c.r, c.service().Notes.NoteBodyLimit(), c.settings.ContentMaxBytes); c.bodyErr == nil {
		c.parsed, c.bodyErr = parseBody(c.r.Header.Get("Content-Type"), c.raw)
		reportIgnoredFiles(c.w.Header(), c.r.Header.Get("Content-Type"), c.raw)
	}
	return c.parsed, c.bodyErr
}

// baseURL returns the URL of this site without a trailing slash.
func (c *call) baseURL() string {
	if set := c.settings.BaseURL; set != "" {
		return strings.TrimRight(set, "/")
	}
	cfg := c.service().Config()
	return web.BaseURL(c.r, cfg.TrustedProxies, cfg.BehindTLS)
}

// releaseAndLog frees the memory of the body, and adds the request to the request log if
// its token was valid.
func (c *call) releaseAndLog() {
	if c.release != nil {
		c.release()
	}
	if c.caller.Key == "" || web.AccountKey(c.r) != "" { // the log lists requests by token
		return
	}
	c.service().Requests.Add(requestlog.Entry{
		API: accounts.APIPasteWizard, Caller: c.caller, Endpoint: c.endpointNameForLog(), Status: c.sentStatus(),
		Addr: web.ClientAddr(c.r, c.service().Config().TrustedProxies),
	})
}

// sentStatus returns the status that was sent. If there is none, the handler has
// panicked, and the client will get a 500.
func (c *call) sentStatus() int {
	if sent, ok := c.w.(*web.Response); ok && sent.Status() != 0 {
		return sent.Status()
	}
	return http.StatusInternalServerError
}

// unknownEndpoint is logged in place of a path that does not look like an endpoint. Such a path could contain a
// secret, such as an API token or the id of an unlisted paste.
const unknownEndpoint = "unknown"

// endpointMax is the longest name of an endpoint that is logged, in bytes.
const endpointMax = 32

// endpointNameForLog returns the name of the endpoint for the request log.
func (c *call) endpointNameForLog() string {
	if name := strings.TrimPrefix(c.r.URL.Path, apiPrefix); isEndpointName(name) {
		return name
	}
	return unknownEndpoint
}

// isEndpointName reports whether s looks like the name of an endpoint, such as paste.php. Note ids and tokens
// never match, because they have no dot.
func isEndpointName(s string) bool {
	word, isScript := strings.CutSuffix(s, ".php")
	return isScript && len(s) <= endpointMax && strings.Trim(word, "abcdefghijklmnopqrstuvwxyz_") == ""
}
