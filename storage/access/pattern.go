package access

import (
	"strings"
	"unicode/utf8"
)

// A resource in a bucket policy may contain the wildcards * (any text) and ? (one character). Matching never
// backtracks: each piece between two asterisks takes its leftmost match. A piece without ? is a substring search.
// A piece with ? is tried at each position of the key, so the total length of such pieces has its own limit.

// WildcardMax limits the sum of [WildcardBytes] over all patterns in a policy.
const WildcardMax = 256

// WildcardBytes returns the bytes of a pattern after its first *, if they contain the wildcard ?. Text before the first *
// is compared only once.
func WildcardBytes(pattern string) int {
	if _, rest, _ := strings.Cut(pattern, "*"); strings.Contains(rest, "?") {
		return len(rest)
	}
	return 0
}

// matchPattern reports whether the whole name matches the pattern.
func matchPattern(pattern, name string) bool {
	piece, pattern, open := strings.Cut(pattern, "*")
	name, ok := cutPatternPrefix(name, piece)
	if !ok || !open {
		return ok && name == ""
	}
	for {
		if piece, pattern, open = strings.Cut(pattern, "*"); !open {
			return matchPatternSuffix(name, piece)
		}
		if name, ok = cutAfterFirstMatch(name, piece); !ok {
			return false
		}
	}
}

// cutPatternPrefix returns what follows piece in name, if name starts with it.
func cutPatternPrefix(name, piece string) (rest string, ok bool) {
	for i := range len(piece) {
		switch {
		case name == "":
			return "", false
		case piece[i] == '?':
			_, size := utf8.DecodeRuneInString(name)
			name = name[size:]
		case piece[i] == name[0]:
			name = name[1:]
		default:
			return "", false
		}
	}
	return name, true
}

// cutAfterFirstMatch returns what follows the first occurrence of piece in name.
func cutAfterFirstMatch(name, piece string) (rest string, ok bool) {
	if !strings.Contains(piece, "?") {
		_, rest, ok = strings.Cut(name, piece)
		return rest, ok
	}
	for i := range name {
		if rest, ok = cutPatternPrefix(name[i:], piece); ok {
			return rest, true
		}
	}
	return "", false
}

// matchPatternSuffix reports whether name ends with piece.
func matchPatternSuffix(name, piece string) bool {
	start := len(name)
	for range utf8.RuneCountInString(piece) {
		_, size := utf8.DecodeLastRuneInString(name[:start])
		start -= size
	}
	rest, ok := cutPatternPrefix(name[start:], piece)
	return ok && rest == ""
}
