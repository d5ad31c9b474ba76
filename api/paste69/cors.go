package paste69

import (
	"net/http"
	"strings"

	"ringbin/api/web"
)

// setCORSHeaders sets the CORS headers that let a page read the response, if the operator has listed the
// page's origin. It never allows credentials that browsers add themselves, such as cookies.
func setCORSHeaders(h http.Header, r *http.Request, origins []string) {
	if web.AllowOrigin(h, r, origins) {
		h.Set("Access-Control-Expose-Headers", "Content-Disposition, Content-Length, Content-Range, ETag, Retry-After, X-Request-Id")
	}
}

var (
	corsMethods = strings.Join([]string{
		http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodDelete, http.MethodOptions,
	}, ", ")
	corsHeaders = strings.Join([]string{
		"Authorization", "Content-Type", "Accept", "X-Api-Key", "X-Delete-Key", "X-Filename", "X-Extension", "X-Expires-In",
		"X-Expires-At", "X-Private",
	}, ", ")
)

// servePreflight answers OPTIONS on a known path.
func (d *Dialect) servePreflight(w http.ResponseWriter, _ *http.Request, _ []string) {
	if h := w.Header(); h.Get("Access-Control-Allow-Origin") != "" {
		h.Set("Access-Control-Allow-Methods", corsMethods)
		h.Set("Access-Control-Allow-Headers", corsHeaders)
		h.Set("Access-Control-Max-Age", "300")
	}
	w.WriteHeader(http.StatusNoContent)
}
