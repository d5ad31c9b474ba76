// Package direction finds out whether a text needs more than a left-to-right page gives it.
package direction

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/bidi"
)

// HasRightToLeft reports whether a text has a letter of a script such as Arabic or Hebrew, or a character that controls
// the direction.
func HasRightToLeft(text string) bool { return strings.ContainsFunc(text, isRightToLeft) }

func isRightToLeft(r rune) bool {
	if r <= unicode.MaxLatin1 {
		return false
	}
	properties, _ := bidi.LookupRune(r)
	class := properties.Class()
	return class == bidi.R || class == bidi.AL || class == bidi.AN || IsControl(r)
}

// IsControl reports whether a character begins or ends an embedding, an override or an isolate.
func IsControl(r rune) bool {
	return r >= '\u202a' && r <= '\u202e' || r >= '\u2066' && r <= '\u2069'
}
