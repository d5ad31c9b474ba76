package web

import (
	"net/http"
	"slices"
	"strings"
)

// This file is the CORS policy of HashBin, Paste69, JSONBin, PasteWizard and the admin API, which differ only in their
// origins. It never allows credentials that browsers add themselves, such as cookies: a page must send a key.
// S3 follows the rules of its buckets instead.

// corsRequestHeaders are the request headers that the APIs read.
var corsRequestHeaders = []string{
	"Accept", "Authorization", "Content-Digest", "Content-Encoding", "Content-MD5", "Content-Type", "Idempotency-Key",
	"If-Match", "If-None-Match", "If-Range", "If-Unmodified-Since", "Range", "traceparent", "X-Request-Id",
	"X-Access-Key", "X-Admin-Token", "X-API-Key", "X-Delete-Key", "X-Master-Key", "X-Paste-Password",
	"X-Content-Hash", "X-Retention-Days",
	"Tus-Resumable", "Upload-Length", "Upload-Metadata", "Upload-Offset", "X-HTTP-Method-Override",
	"X-Expires-At", "X-Expires-In", "X-Extension", "X-Filename", "X-Private",
	"X-Bin-Meta", "X-Bin-Name", "X-Bin-Private", "X-Bin-Versioning", "X-Collection-Id", "X-Collection-Name", "X-JSON-Path",
	"X-Key-Name", "X-Preserve-Latest", "X-Schema-Doc-Id", "X-Schema-Doc-Name", "X-Sort-Order",
}

// corsResponseHeaders are the response headers that a page may read, besides those that browsers always show.
var corsResponseHeaders = []string{
	"Accept-Ranges", "Content-Disposition", "Content-Length", "Content-Range", "ETag", "Location", "WWW-Authenticate",
	"Idempotency-Replayed", "Idempotency-Supported", "X-Content-Hash", "X-Error-Detail", "X-Node", "X-Outcome", "X-Request-Id",
	"RateLimit-Limit", "RateLimit-Remaining", "RateLimit-Reset", "Retry-After",
	"Tus-Extension", "Tus-Max-Size", "Tus-Resumable", "Tus-Version", "Upload-Expires", "Upload-Length", "Upload-Metadata", "Upload-Offset",
	"X-Ignored-Files", "X-Url-Delete",
}

// Header values that all responses share, to avoid allocating them per response. They must not be modified.
var (
	anyOrigin      = []string{"*"}
	exposedHeaders = []string{strings.Join(corsResponseHeaders, ", ")}
)

// CORS decides which web pages may send a request and read its response. The zero value allows none.
type CORS struct {
	Origins  []string // in any spelling; "*" matches every origin
	ReadOnly bool     // a preflight allows only GET and HEAD
}

// AnyOrigin returns the CORS that allows every page.
func AnyOrigin() CORS { return CORS{Origins: anyOrigin} }

// IsPreflight reports whether a browser asks for permission to send a request. Any other OPTIONS is a request to an API.
func IsPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Origin") != "" && r.Header.Get("Access-Control-Request-Method") != ""
}

// SetHeaders sets the CORS headers of a response, and reports whether the page's origin is allowed. It may be called
// again for the same response.
func (c CORS) SetHeaders(h http.Header, r *http.Request) (allowed bool) {
	if !AllowOrigin(h, r, c.Origins) {
		return false
	}
	h["Access-Control-Expose-Headers"] = exposedHeaders
	if r.Method != http.MethodOptions {
		return true
	}

	methods := "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS"
	if c.ReadOnly {
		methods = "GET, HEAD, OPTIONS"
	}
	h.Set("Access-Control-Allow-Methods", methods)
	h.Set("Access-Control-Max-Age", "86400")
	allowRequestHeaders(h, r)
	return true
}

// allowRequestHeaders allows corsRequestHeaders, and any others that the preflight names, because libraries add their
// own and unknown headers have no effect. It must not allow "*": a browser would reuse that permission for an S3
// request to the same URL, without asking the bucket's rules.
func allowRequestHeaders(h http.Header, r *http.Request) {
	allowed := slices.Clone(corsRequestHeaders)
	requested := strings.Join(r.Header.Values("Access-Control-Request-Headers"), ",")
	if requested != "" {
		addVary(h, "Access-Control-Request-Headers")
	}

	if isHeaderList(requested) {
		for name := range strings.FieldsSeq(strings.ReplaceAll(requested, ",", " ")) {
			isListed := slices.ContainsFunc(corsRequestHeaders, func(listed string) bool { return strings.EqualFold(listed, name) })
			if !isListed {
				allowed = append(allowed, name)
			}
		}
	}
	h.Set("Access-Control-Allow-Headers", strings.Join(allowed, ", "))
}

func addVary(h http.Header, name string) {
	if !slices.Contains(h["Vary"], name) {
		h.Add("Vary", name)
	}
}

// RespondToOptions is the [OptionsFunc] of a router that has nothing to add to the header Allow.
func RespondToOptions(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusNoContent)
}
