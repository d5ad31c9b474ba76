package hashbin

import (
	"net/http"

	"ringbin/api/site"
	"ringbin/api/web"
)

// The routes that download content. People share their URLs.
const (
	contentPattern       = "/api/content/:cid"
	contentAtRootPattern = "/:file"
)

// writeErrorOrPage is [WriteError], except that a browser that has followed a link to content gets a page. The page
// names no logged-in visitor, because any origin may read the response.
func (d *dialect) writeErrorOrPage(w http.ResponseWriter, r *http.Request, err error) {
	route := web.RecordOf(r).Route
	isLink := r.Method == http.MethodGet && (route == contentPattern || route == contentAtRootPattern)
	if isLink && web.IsFollowedLink(r) && d.showDeadLink(w, r, err) == nil {
		return
	}

	if isLink {
		w.Header().Add("Vary", "Accept")
	}
	WriteError(w, r, err)
}

func (d *dialect) showDeadLink(w http.ResponseWriter, r *http.Request, err error) error {
	status, body := errorResponse(r.URL.Path, err)
	problem := site.Problem{Status: status, Message: body.Error}
	switch status {
	case http.StatusNotFound:
		problem.Message = "This file does not exist. It may have expired or been deleted"
	case http.StatusBadRequest:
		problem.Message = "This link is incomplete or was altered. Check that you copied all of it"
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		web.SetRetryAfter(w.Header(), err)
	}

	for _, name := range []string{"Content-Disposition", "Etag"} {
		w.Header().Del(name) // set for content that could not be sent
	}
	return site.ShowPublicError(w, r, d.s, problem, err)
}
