package naming

import (
	"cmp"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// regionFlag matches the emoji of a region's flag, such as Scotland's, which is spelled with invisible tag characters.
var regionFlag = regexp.MustCompile(`^\x{1F3F4}[\x{E0030}-\x{E0039}\x{E0061}-\x{E007A}]{3,7}\x{E007F}`)

// dropInvisible removes characters that are invisible or misleading: control, bidi control and zero-width characters.
// It keeps those that are part of a word's spelling or of an emoji.
func dropInvisible(name string) string {
	var kept strings.Builder
	var before rune // the last character that was kept
	for name != "" {
		r, size := utf8.DecodeRuneInString(name)
		if isInvisible(r) {
			rest := strings.TrimLeftFunc(name, isInvisible)
			after, _ := utf8.DecodeRuneInString(cmp.Or(rest, " "))
			if i := strings.IndexAny(name[:len(name)-len(rest)], joiners); i >= 0 && needsJoiner(before, after) {
				joiner, _ := utf8.DecodeRuneInString(name[i:])
				kept.WriteRune(joiner)
			}
			name = rest
			continue
		}
		if r == '\U0001F3F4' {
			size = max(size, len(regionFlag.FindString(name)))
		}
		kept.WriteString(name[:size])
		before, name = r, name[size:]
	}
	return kept.String()
}

// joiners are the zero-width non-joiner, the zero-width joiner and the Mongolian vowel separator.
const joiners = "\u200c\u200d\u180e"

func isInvisible(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp) }

// needsJoiner reports whether a joiner between two characters can change how they look.
func needsJoiner(before, after rune) bool {
	joinable := func(r rune) bool { return r >= utf8.RuneSelf && !unicode.IsSpace(r) }
	return joinable(before) && joinable(after) ||
		unicode.IsMark(before) && unicode.In(before, unicode.Devanagari, unicode.Bengali, unicode.Kannada, unicode.Malayalam, unicode.Sinhala, unicode.Telugu) || // at the end of a word
		(unicode.IsLetter(before) || unicode.IsDigit(before)) && unicode.Is(unicode.Arabic, after) // a Persian suffix after a Latin word
}
