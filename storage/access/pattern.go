package access

import (
	"strings"
	"unicode/utf8"
)

// A resource in a bucket policy may contain the wildcards * (any text) and ? (one character). Matching never
// backtracks: each piece between two asterisks takes its leftmost match. A piece without ? is a substring search.
// A piece with ? is looked up in the [positions] of the name, and the total length of such pieces has its own limit.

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
func matchPattern(pattern, name string) bool { return new(matcher).matches(pattern, name) }

// matcher shares the work on a name between the patterns of a decision.
type matcher struct {
	indexed *positions // a list of the names that have met a piece with ?
}

// matches reports whether the whole name matches the pattern.
func (m *matcher) matches(pattern, name string) bool {
	piece, pattern, open := strings.Cut(pattern, "*")
	rest, ok := cutPatternPrefix(name, piece)
	if !ok || !open {
		return ok && rest == ""
	}

	for {
		piece, pattern, open = strings.Cut(strings.TrimLeft(pattern, "*"), "*")
		if !open {
			return matchPatternSuffix(rest, piece)
		}

		if strings.Contains(piece, "?") {
			rest, ok = m.positionsIn(name).cutAfterFirstMatch(rest, piece)
		} else {
			rest, ok = cutAfterText(rest, piece)
		}
		if !ok {
			return false
		}
	}
}

func (m *matcher) positionsIn(name string) *positions {
	for p := m.indexed; p != nil; p = p.next {
		if p.name == name {
			return p
		}
	}
	m.indexed = newPositions(name, m.indexed)
	return m.indexed
}

// searches reports whether matching a pattern can take time for each byte of a name.
func searches(pattern string) bool { return strings.Count(pattern, "*") > 1 }

// mayMatchBelow reports whether a pattern matches any name that begins with the prefix.
func mayMatchBelow(pattern, prefix string) bool {
	head, _, open := strings.Cut(pattern, "*")
	rest, left := cutCommonStart(prefix, head)
	return rest == "" || left == "" && open
}

// cutPatternPrefix returns what follows piece in name, if name starts with it.
func cutPatternPrefix(name, piece string) (rest string, ok bool) {
	rest, left := cutCommonStart(name, piece)
	return rest, left == ""
}

// cutCommonStart returns what is left of a name and of a piece where they first differ, or where one of them ends.
func cutCommonStart(name, piece string) (rest, left string) {
	for name != "" && piece != "" {
		switch {
		case piece[0] == '?':
			_, size := utf8.DecodeRuneInString(name)
			name, piece = name[size:], piece[1:]
		case isEscapeOf(piece, name[0]):
			name, piece = name[1:], piece[len(literalAsterisk):]
		case piece[0] == name[0] && piece[0] != escape[0]:
			name, piece = name[1:], piece[1:]
		default:
			return name, piece
		}
	}
	return name, piece
}

func isEscapeOf(piece string, c byte) bool {
	return c == '*' && strings.HasPrefix(piece, literalAsterisk) || c == '?' && strings.HasPrefix(piece, literalQuestion)
}

// cutAfterText returns what follows the first occurrence in name of a piece without wildcards.
func cutAfterText(name, piece string) (rest string, ok bool) {
	if strings.Contains(piece, escape) {
		piece = unquoter.Replace(piece)
	}
	_, rest, ok = strings.Cut(name, piece)
	return rest, ok
}

// charactersIn returns the number of characters that a piece matches.
func charactersIn(piece string) int {
	return utf8.RuneCountInString(piece) - strings.Count(piece, escape)
}

// matchPatternSuffix reports whether name ends with piece.
func matchPatternSuffix(name, piece string) bool {
	start := len(name)
	for range charactersIn(piece) {
		_, size := utf8.DecodeLastRuneInString(name[:start])
		start -= size
	}
	rest, ok := cutPatternPrefix(name[start:], piece)
	return ok && rest == ""
}
