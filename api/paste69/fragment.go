package paste69

import (
	"net/http"
	"regexp"
)

// escapedKey matches the decoded path of a link to an encrypted paste, after a mail filter has escaped its "#" once
// or twice. The groups are the last path segment and the key.
var escapedKey = regexp.MustCompile(`/([\w.-]+)(?:#|%23)([\w-]{43})(?:[^\w-]|$)`)

// linkWithKeyFragment returns the relative URL that has the key in its fragment again, or "" if the request needs none.
func linkWithKeyFragment(r *http.Request) string {
	m := escapedKey.FindStringSubmatch(r.URL.Path)
	if m == nil || r.Method != http.MethodGet || !isBrowser(r) {
		return ""
	}
	return "./" + m[1] + "#" + m[2]
}
