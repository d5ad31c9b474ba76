package pastewizard

import (
	"net/http"

	"ringbin/api/web"
)

// setHeaders sets the headers that all answers of the API have. Pages of other
// origins may read answers unless the operator switched CORS off. Credentials that
// browsers add themselves, such as cookies, are never allowed.
func (d *Dialect) setHeaders(h http.Header) {
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	if d.s.Settings().PasteWizard.CORS {
		h.Set("Access-Control-Allow-Origin", "*")
		h.Set("Access-Control-Expose-Headers", "Retry-After")
	}
}

// servePreflight answers OPTIONS on any path of the API.
func (d *Dialect) servePreflight(w http.ResponseWriter, r *http.Request) {
	if h := w.Header(); h.Get("Access-Control-Allow-Origin") != "" {
		h.Set("Access-Control-Allow-Methods", "GET, HEAD, POST, OPTIONS")
		h.Set("Access-Control-Allow-Headers", "Authorization, Content-Type, X-Paste-Password")
		web.AllowRequestedHeaders(h, r)
		h.Set("Access-Control-Max-Age", "86400")
	}
	w.WriteHeader(http.StatusNoContent)
}
