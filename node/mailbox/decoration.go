package mailbox

import (
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"
)

// undecorate removes what copying adds to an address, in any number of layers.
func undecorate(text string) string {
	for {
		bare := trim(removeInvisible(text))
		bare = cutMailto(bare)
		bare = cutPunctuation(bare)
		if bare == text {
			return text
		}
		text = bare
	}
}

// removeInvisible keeps only the joiners between two non-ASCII letters, where Persian and Indic scripts need them.
func removeInvisible(text string) string {
	var visible strings.Builder
	var before rune
	for i, r := range text {
		after, _ := utf8.DecodeRuneInString(text[i+utf8.RuneLen(r):])
		joinsLetters := unicode.Is(unicode.Join_Control, r) && isNonASCIILetter(before) && isNonASCIILetter(after)
		if joinsLetters || !unicode.In(r, unicode.Cf, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point) {
			visible.WriteRune(r)
		}
		before = r
	}
	return visible.String()
}

func isNonASCIILetter(r rune) bool {
	return r > unicode.MaxASCII && unicode.In(r, unicode.L, unicode.M)
}

// cutMailto returns the recipient of a mailto link, and any other text unchanged.
func cutMailto(text string) string {
	link, err := url.Parse(text)
	if err != nil || link.Scheme != "mailto" {
		return text
	}

	recipient, err := url.PathUnescape(link.Opaque)
	if err != nil || !utf8.ValidString(recipient) {
		return text
	}
	return recipient
}

// cutPunctuation removes one separator or quote, or a pair of quotes or of Markdown's marks for emphasis. A leading ASCII
// quote or mark goes only with a final one, because it can begin an address or a display name.
func cutPunctuation(text string) string {
	first, firstSize := utf8.DecodeRuneInString(text)
	last, lastSize := utf8.DecodeLastRuneInString(text)
	isQuoted := isQuote(first) && isQuote(last)
	isEmphasized := first == last && strings.ContainsRune("*_~", first)
	switch {
	case (isQuoted || isEmphasized) && len(text) > firstSize:
		return text[firstSize : len(text)-lastSize]
	case isQuote(last) || isSeparator(last):
		return text[:len(text)-lastSize]
	case first == ',' || first == ';' || isQuote(first) && first > unicode.MaxASCII:
		return text[firstSize:]
	}
	return text
}

func isQuote(r rune) bool { return r == '`' || unicode.Is(unicode.Quotation_Mark, r) }

func isSeparator(r rune) bool { return r == '…' || unicode.Is(unicode.Terminal_Punctuation, r) }
