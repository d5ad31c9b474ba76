package fields

import (
	"encoding/hex"
	"iter"
	"strings"
)

// ParseQuery iterates over the fields of a query string or a URL-encoded form. It yields each name with a function
// that decodes the value. As in the URL standard, it never fails: a stray % and a semicolon are ordinary
// characters. [NewFormReader] rejects a stray %, because callers rely on its errors to tell forms from raw files.
func ParseQuery(text string) iter.Seq2[string, func() string] {
	return func(yield func(string, func() string) bool) {
		for piece := range strings.SplitSeq(text, "&") {
			name, value, _ := strings.Cut(piece, "=")
			if piece != "" && !yield(unescape(name), func() string { return unescape(value) }) {
				return
			}
		}
	}
}

// unescape decodes a name or a value of an urlencoded form.
func unescape(s string) string {
	if !strings.ContainsAny(s, "+%") {
		return s
	}
	plain := make([]byte, 0, len(s))
	for at := 0; at < len(s); at++ {
		c := s[at]
		switch {
		case c == '+':
			c = ' '
		case c == '%' && at+2 < len(s):
			if b, err := hex.DecodeString(s[at+1 : at+3]); err == nil {
				c, at = b[0], at+2
			}
		}
		plain = append(plain, c)
	}
	return string(plain)
}
