package web

import (
	"fmt"
	"strings"
)

// AttachmentDisposition returns the Content-Disposition of a download. It has the file name twice: in ASCII for old
// clients, and in percent-encoded UTF-8. Browsers need the second for ASCII too, because they
// decode a %41 in the first.
func AttachmentDisposition(filename string) string {
	var plain, exact strings.Builder
	for _, r := range filename {
		switch {
		case r == '"' || r == '\\':
			plain.WriteRune('\\')
			plain.WriteRune(r)
		case r < ' ' || r > '~':
			plain.WriteByte('_')
		default:
			plain.WriteRune(r)
		}
	}
	for i := range len(filename) {
		if b := filename[i]; isAttrChar(b) {
			exact.WriteByte(b)
		} else {
			fmt.Fprintf(&exact, "%%%02X", b)
		}
	}
	return `attachment; filename="` + plain.String() + `"; filename*=UTF-8''` + exact.String()
}

// isAttrChar reports whether a byte is an attr-char of RFC 5987, which needs no escape.
func isAttrChar(b byte) bool {
	return b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z' || b >= '0' && b <= '9' || strings.IndexByte("!#$&+-.^_`|~", b) >= 0
}
