package addresses

import (
	"net/url"
	"strings"
)

// IsBaseURL reports whether text is an absolute http or https URL to which a path
// can be appended. It searches the text for ? and #, because an empty query or
// fragment leaves no text in the parsed URL.
func IsBaseURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" && u.User == nil && !strings.ContainsAny(text, "?# ")
}
