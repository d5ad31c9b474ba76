// Package search compares names with the text of a search, in any script.
package search

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// Query is the text that a user searches for. The zero Query matches every name.
type Query struct{ folded string }

// For returns the query for a text, without the spaces around it.
func For(text string) Query { return Query{Fold(strings.TrimSpace(text))} }

// IsEmpty reports whether the query matches every name.
func (q Query) IsEmpty() bool { return q.folded == "" }

// Matches reports whether the name contains the query's text, after [Fold].
func (q Query) Matches(name string) bool {
	return q.IsEmpty() || strings.Contains(Fold(name), q.folded)
}

// Fold returns one spelling for all texts that differ only in case, Unicode normalization, character width, or the
// accents of Latin and Greek letters. Different names can fold to the same text, so never use it to identify an item.
func Fold(text string) string {
	if isASCII(text) {
		return strings.ToLower(text)
	}

	text = norm.NFKD.String(text)
	text = cases.Fold().String(text)
	text = withoutAccents(text)

	// Composing keeps a search from matching a part of a character, such as カ in ガ, or 하 in 한.
	return norm.NFC.String(text)
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}

// withoutAccents removes the marks from the Latin and Greek letters of a decomposed text. Case alone can change them:
// Greek capitals omit their accents, and Turkish pairs İ with i, and I with ı. In other scripts, marks are vowels or
// distinguish letters, so they stay.
func withoutAccents(text string) string {
	var dropsMarks bool
	return strings.Map(func(r rune) rune {
		isMark := unicode.Is(unicode.Mn, r)
		if !isMark {
			dropsMarks = unicode.In(r, unicode.Latin, unicode.Greek)
		}

		switch {
		case isMark && dropsMarks:
			return -1
		case r == 'ı':
			return 'i'
		}
		return r
	}, text)
}
