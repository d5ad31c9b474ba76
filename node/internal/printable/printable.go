// Package printable cleans text from clients before it is stored for the operator to read.
package printable

import (
	"strings"
	"unicode"
)

// Text replaces each character that is not printable.
func Text(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}
