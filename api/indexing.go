package api

import (
	"net/http"
	"strings"
)

// noIndex is shared by all responses, which saves an allocation for each of them, so it must not be modified.
var noIndex = []string{"noindex"}

// setIndexing keeps search engines from listing a response, because a user who shares a link has not published it. The
// exceptions are the site's own documents, and S3, where the owner of a public bucket may want a website to be found.
func setIndexing(h http.Header, r *http.Request, d *dialect) {
	if !d.indexable && !isPublicDocument(r) {
		h["X-Robots-Tag"] = noIndex
	}
}

func isPublicDocument(r *http.Request) bool {
	path := r.URL.Path
	describesSite := path == "/" || path == "/docs" || path == "/stats" || strings.HasPrefix(path, "/openapi/")
	return describesSite && isGetOrHead(r)
}
