package pastewizard

import (
	"net/http"
	"strings"

	"ringbin/api/web"
	"ringbin/node/notes"
)

// apiPrefix is the prefix of all paths of the API.
const apiPrefix = "/api/v1/"

// IsAPI reports whether a path is /api/v1 or below it.
func IsAPI(path string) bool {
	return path == strings.TrimSuffix(apiPrefix, "/") || strings.HasPrefix(path, apiPrefix)
}

// PageRoutes lists the routes of the pages. Paste69 must not give these paths to its pastes. /p/:id
// is not in the list, since Paste69 uses that path, too.
func PageRoutes() []web.Route {
	var all []web.Route
	for _, rt := range pageRoutes() {
		if rt.pattern != notePattern {
			all = append(all, web.Route{Method: rt.method, Pattern: rt.pattern})
		}
	}
	return all
}

// IsPage reports whether a path is a page of PasteWizard. It is false for /p/:id,
// which Paste69 uses as well.
func IsPage(path string) bool {
	if code, ok := strings.CutPrefix(path, "/s/"); ok {
		return code != "" && !strings.Contains(code, "/")
	}
	switch path {
	case loginPath, logoutPath, keysPath, tokensPath, logsPath, reportPath:
		return true
	}
	return false
}

// ClaimsPaste reports whether PasteWizard, rather than Paste69, answers a request below /p/. It does if the
// path is /p/:id, without escapes, and the id names a note (a PasteWizard paste) that is not hidden from the
// visitor. Paste69 can't access notes, so no other path or method below /p/ reads, changes or deletes them.
//
// PasteWizard also answers a POST to an unknown id, which Paste69 has no use for. That way, a POST to a hidden
// private note gets the same answer as one to an unknown id.
func (d *Dialect) ClaimsPaste(r *http.Request) bool {
	id, ok := strings.CutPrefix(r.URL.Path, "/p/")
	if !ok || r.URL.RawPath != "" || !isHash(id) {
		return false
	}
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		found, err := d.find(r, id)
		// After an error Paste69 handles the request, and fails as well.
		return err == nil && found == notes.FoundNote
	case http.MethodPost:
		found, err := d.find(r, id)
		if len(id) != hashDrawn {
			return err == nil && found == notes.FoundNote
		}
		return err != nil || found != notes.FoundPaste
	}
	return false
}

// find returns what exists under an id for this visitor, who may be logged in or anonymous.
func (d *Dialect) find(r *http.Request, id string) (notes.Found, error) {
	v := visit{d: d, r: r}
	if err := v.identify(); err != nil { //nolint:contextcheck // v.r has the context
		return notes.FoundNothing, err
	}
	return d.s.Notes.Find(r.Context(), notes.NoteReader{Caller: v.caller}, id)
}

// Lengths of note ids ("hashes") in characters. Nodes create only hashes of hashDrawn characters. Imported
// notes may have other lengths.
const (
	hashMin   = 4
	hashMax   = 32
	hashDrawn = 8
)

// isHash reports whether s has the form of a note's id, which PasteWizard calls a hash.
func isHash(s string) bool {
	return len(s) >= hashMin && len(s) <= hashMax && strings.Trim(s, web.Alphanumeric) == ""
}
