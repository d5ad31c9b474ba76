package s3

import (
	"net/http"

	"ringbin/api/site"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// showDeadLink responds to a browser with a page instead of S3's XML. The page does not name a logged-in visitor,
// because the CORS rules of the bucket may let other sites read it.
func (d *Dialect) showDeadLink(w http.ResponseWriter, r *http.Request, response errorResponse, err error) error {
	problem := site.Problem{Status: response.status, Message: deadLinkMessage(r, response, err)}
	if c := (call{s: d.s, r: r}); !c.isAtSiteAddress() {
		return site.ShowUnframedError(w, problem)
	}

	return site.ShowPublicError(w, r, d.s.Service, problem, err)
}

// deadLinkMessage words an error for somebody who has only the link. It tells no more than the XML does.
func deadLinkMessage(r *http.Request, response errorResponse, err error) string {
	const askAgain = "Ask the person who shared it for a new link"
	code := storage.CodeOf(err)
	switch {
	case code == codeExpired:
		return response.text + ". " + askAgain
	case code == errcode.SessionTokenExpired:
		return "The URL has expired. " + askAgain
	case code == codeMismatch || code == codeURLParameter || code == codeUnsigned && IsSigned(r):
		return "This link is incomplete or was altered. Check that you copied all of it"
	case response.status == http.StatusNotFound:
		return "This file does not exist. It may have been renamed or deleted"
	case response.status == http.StatusForbidden:
		return "This link does not open a file. The file is private or was deleted, or the link was revoked. " + askAgain
	}
	return response.text
}
