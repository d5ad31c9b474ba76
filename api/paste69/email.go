package paste69

import (
	"regexp"
	"strings"
)

// Length limits of an email address (RFC 5321).
const (
	emailMax     = 254
	localPartMax = 64
)

// Patterns for an email address: one dot-separated word of the local part (RFC 5322), and one label of the domain.
const (
	addressWord  = "[\\w!#$%&'*+/=?^`{|}~-]+"
	addressLabel = `[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?`
)

var plainAddress = regexp.MustCompile(`^` + addressWord + `(?:\.` + addressWord + `)*@` + addressLabel + `(?:\.` + addressLabel + `)*$`)

// isPlainEmailAddress reports whether s is a single e-mail address in ASCII, without a
// display name, quotes, comments or an address literal.
func isPlainEmailAddress(s string) bool {
	return len(s) <= emailMax && strings.IndexByte(s, '@') <= localPartMax && plainAddress.MatchString(s)
}
