package web

import (
	"net/http"
	"slices"
	"strings"

	"ringbin/api/internal/syntax"
	"ringbin/node/origin"
)

// requestHeadersMax is the maximum length in bytes of the list of header names in a preflight. A longer one is ignored.
const requestHeadersMax = 4 << 10

// AllowOrigin sets the CORS headers that let a web page read the response, if the page's origin is
// listed in origins, in any spelling. "*" matches every origin. It reports whether the origin is allowed. It never
// allows credentials that browsers add themselves, such as cookies.
func AllowOrigin(h http.Header, r *http.Request, origins []string) bool {
	if slices.Contains(origins, "*") {
		h["Access-Control-Allow-Origin"] = anyOrigin
		return true
	}
	if len(origins) == 0 {
		return false
	}
	addVary(h, "Origin")
	sent := r.Header.Get("Origin")
	if sent == "" || !slices.ContainsFunc(origins, func(entry string) bool { return origin.Matches(entry, sent) }) {
		return false
	}
	h.Set("Access-Control-Allow-Origin", sent)
	return true
}

// AllowRequestedHeaders allows all request headers that the browser names in a CORS preflight request. That
// is safe, because unknown headers have no effect.
func AllowRequestedHeaders(h http.Header, r *http.Request) {
	h.Set("Vary", "Access-Control-Request-Headers")
	if names := strings.Join(r.Header.Values("Access-Control-Request-Headers"), ", "); isHeaderList(names) {
		h.Set("Access-Control-Allow-Headers", names)
	}
}

// isHeaderList reports whether s has only characters of header names, commas, spaces
// and tabs, and at most requestHeadersMax bytes.
func isHeaderList(s string) bool {
	return syntax.ConsistsOf(s, syntax.TokenChars+Alphanumeric+", \t") && len(s) <= requestHeadersMax
}
