package web

import (
	"net/http"
	"strings"
)

// IsFollowedLink reports whether a browser seems to have sent a request by following a link, so that an error should be
// a page. It excludes Java's HTTP client, which accepts HTML by default.
func IsFollowedLink(r *http.Request) bool {
	isProgram := r.Header["Authorization"] != nil || r.Header["X-Api-Key"] != nil || strings.HasPrefix(r.UserAgent(), "Java/")
	return r.Method == http.MethodGet && AcceptsHTML(r.Header) && !isProgram
}
