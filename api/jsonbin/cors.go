package jsonbin

import (
	"net/http"

	"ringbin/api/web"
)

// allowAnyOrigin lets pages of any origin read a response. Credentials that browsers add
// themselves, such as cookies, are never allowed. A page has to send a key in a header.
func allowAnyOrigin(h http.Header) {
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "ETag, Retry-After, Content-Disposition")
}

// servePreflight answers OPTIONS on any path. It allows all headers that the browser asks
// for, since unknown ones have no effect.
func servePreflight(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Access-Control-Allow-Methods", "GET,HEAD,PUT,PATCH,POST,DELETE")
	h.Set("Access-Control-Max-Age", "86400")
	web.AllowRequestedHeaders(h, r)
	w.WriteHeader(http.StatusNoContent)
}
