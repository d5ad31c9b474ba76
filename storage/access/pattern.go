package access

import (
	"strings"
	"unicode/utf8"
)

// A resource in a bucket policy may contain the wildcards * (any text) and ? (one character). Matching never
// backtracks: each piece between two asterisks takes its leftmost match. A piece without ? is a substring search.
// A piece with ? is tried at each position of the key, so the total length of such pieces has its own limit.

// Escapes in a pattern. No object's key contains NUL.
const (
	escape          = "\x00"
	literalAsterisk = escape + "\x01"
	literalQuestion = escape + "\x02"

	// KeyID stands for an access key id, until [Policy.ForKey] replaces it.
	KeyID = escape + "\x03"
)

var (
	quoter   = strings.NewReplacer("*", literalAsterisk, "?", literalQuestion)
	unquoter = strings.NewReplacer(literalAsterisk, "*", literalQuestion, "?")
)

// Quote returns the pattern that matches only the text, which must not contain NUL.
func Quote(text string) string { return quoter.Replace(text) }

// MayMatchIn reports whether a pattern for BUCKET or BUCKET/KEY can match the bucket itself, and any of its objects.
func MayMatchIn(pattern, bucket string) (itself, objects bool) {
	head, _, open := strings.Cut(pattern, "*")
	objects = open || len(head) > len(bucket)+1
	for i := 0; i < len(head) && i <= len(bucket) && objects; i++ {
		want := byte('/')
		if i < len(bucket) {
			want = bucket[i]
		}
		objects = head[i] == '?' || head[i] == want
	}
	return matchPattern(pattern, bucket), objects
}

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
	for i := 0; i < len(piece); i++ {
		switch {
		case name == "":
			return "", false
		case piece[i] == '?':
			_, size := utf8.DecodeRuneInString(name)
			name = name[size:]
		case piece[i] == escape[0]:
			if !isEscapeOf(piece[i:], name[0]) {
				return "", false
			}
			i, name = i+1, name[1:]
		case piece[i] == name[0]:
			name = name[1:]
		default:
			return "", false
		}
	}
	return name, true
}

func isEscapeOf(piece string, c byte) bool {
	return c == '*' && strings.HasPrefix(piece, literalAsterisk) || c == '?' && strings.HasPrefix(piece, literalQuestion)
}

// cutAfterFirstMatch returns what follows the first occurrence of piece in name.
func cutAfterFirstMatch(name, piece string) (rest string, ok bool) {
	if !strings.Contains(piece, "?") {
		if strings.Contains(piece, escape) {
			piece = unquoter.Replace(piece)
		}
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
	for range utf8.RuneCountInString(piece) - strings.Count(piece, escape) {
		_, size := utf8.DecodeLastRuneInString(name[:start])
		start -= size
	}
	rest, ok := cutPatternPrefix(name[start:], piece)
	return ok && rest == ""
}
