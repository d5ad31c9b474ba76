package pastewizard

import (
	"net/http"
	"net/url"
	"strings"

	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node/service/notes"
	"ringbin/storage/meta"
)

// apiPrefix is the prefix of all paths of the API.
const apiPrefix = "/api/v1/"

// IsAPIPath reports whether a path is /api/v1 or below it.
func IsAPIPath(path string) bool {
	return path == strings.TrimSuffix(apiPrefix, "/") || strings.HasPrefix(path, apiPrefix)
}

// PageRoutes lists the routes of the pages. Paste69 must not give these paths to its pastes. /p/:id
// is not in the list, since Paste69 uses that path, too.
func PageRoutes() []web.Route {
	var all []web.Route
	for _, rt := range pageRoutes() {
		if rt.pattern == notePattern {
			continue
		}
		if rt.show != nil {
			all = append(all, web.Route{Method: http.MethodGet, Pattern: rt.pattern})
		}
		if rt.post != nil {
			all = append(all, web.Route{Method: http.MethodPost, Pattern: rt.pattern})
		}
	}
	return all
}

// IsPage reports whether a path belongs to one of this package's web pages. It is false for /p/:id, because
// package paste69 serves that path too.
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

// HandlesPastePath reports whether this package handles a request below /p/, a prefix that it shares with package
// paste69. It does if the path is /p/:id, without escapes, and the id names one of its own pastes (a "note")
// that the visitor may see. All other requests go to paste69, which can't read, change or delete notes.
//
// This package also handles a POST to an unknown id, a request that paste69 does not need. A POST to another
// user's private note then gets the same response as a POST to an unknown id.
func (d *Dialect) HandlesPastePath(r *http.Request) bool {
	id, ok := strings.CutPrefix(r.URL.Path, "/p/")
	if !ok || r.URL.RawPath != "" || !isNoteID(id) {
		return false
	}
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		found, err := d.classifyID(r, id)
		// If the lookup failed, leave the request to package paste69, where it will fail too.
		return err == nil && found == notes.FoundNote
	case http.MethodPost:
		found, err := d.classifyID(r, id)
		if len(id) != hashDrawn {
			return err == nil && found == notes.FoundNote
		}
		return err != nil || found != notes.FoundPaste
	}
	return false
}

// ItemsAt returns the paste that the URL of a page or an endpoint of this package names, whether or not it exists.
// `routed` is false if the path is neither.
func ItemsAt(u *url.URL) (items []meta.Item, routed bool) {
	var id string
	switch {
	case IsAPIPath(u.Path):
		if !isEndpointName(strings.TrimPrefix(u.Path, apiPrefix)) {
			return nil, false
		}
		id = u.Query().Get("hash")
	case strings.HasPrefix(u.Path, "/p/"), strings.HasPrefix(u.Path, "/s/"):
		id = u.Path[len("/p/"):]
	}
	if id == "" {
		return nil, true
	}
	return []meta.Item{{Kind: meta.ItemNote, ID: id}}, true
}

// classifyID reports whether an id names a note (a paste of this API), a paste of package paste69, or nothing that the
// visitor may see.
func (d *Dialect) classifyID(r *http.Request, id string) (notes.Found, error) {
	caller, err := site.Logins{Accounts: d.s.Accounts}.CurrentUser(r.Context(), r)
	if err != nil {
		return notes.FoundNothing, err
	}
	return d.s.Notes.Find(r.Context(), notes.NoteReader{Caller: caller}, id)
}

// Lengths of paste ids ("hashes") in characters. New ids always have hashDrawn characters, but imported pastes
// may have shorter or longer ones.
const (
	hashMin   = 4
	hashMax   = 32
	hashDrawn = 8
)

// isNoteID reports whether s has the form of a note's id, which PasteWizard calls a hash.
func isNoteID(s string) bool {
	return len(s) >= hashMin && len(s) <= hashMax && strings.Trim(s, web.Alphanumeric) == ""
}
