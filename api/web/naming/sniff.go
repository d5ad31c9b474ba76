package naming

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"github.com/gabriel-vasile/mimetype"
	"golang.org/x/text/encoding/charmap"

	"ringbin/api/web/fields"
)

// sniffMax is how many bytes of the content are used to detect its type.
const sniffMax = 3072

// sniffed is the type that was detected from the first bytes.
type sniffed struct {
	mediaType string // without parameters
	extension string // "" for none
	text      bool
}

// sniffMediaType detects the media type of content from its first bytes, `head`. If the caller knows that the content
// is text (isText), sniffMediaType never returns a binary type: a text may happen to begin like an executable.
func sniffMediaType(head []byte, isText bool) sniffed {
	// Set the library's process-wide read limit to the number of bytes that we pass it. It takes input
	// shorter than its limit to be a complete file, and would then not recognise truncated JSON as JSON.
	mimetype.SetLimit(sniffMax)
	found := mimetype.Detect(head[:min(len(head), sniffMax)])
	s := sniffed{extension: found.Extension()}
	s.mediaType, _, _ = strings.Cut(found.String(), ";")
	for m := found; m != nil; m = m.Parent() {
		s.text = s.text || m.Is("text/plain")
	}
	if isText && !s.text {
		return sniffed{mediaType: "text/plain", text: true}
	}
	return s
}

// IsText reports whether content is UTF-8 text. All of the content must have been written to the
// validator `read`. A PDF never counts as text, even if it happens to be valid UTF-8.
func IsText(read *UTF8, head []byte) bool {
	return read.Valid() && !read.nul && !bytes.HasPrefix(head, []byte("%PDF-"))
}

// ToUTF8 converts text to UTF-8 for display. The text may be UTF-8, UTF-16 with a byte order mark, or
// Windows-1252, which includes Latin-1.
func ToUTF8(text []byte) []byte {
	if text = fields.StripBOM(text); utf8.Valid(text) {
		return text
	}
	decoded, err := charmap.Windows1252.NewDecoder().Bytes(text)
	if err != nil {
		return text // not reached, because each byte is a character in that encoding
	}
	return decoded
}

// UTF8 checks whether a stream is valid UTF-8. The zero value is ready for use.
type UTF8 struct {
	nul     bool              // there was a NUL, which text never has
	tail    [utf8.UTFMax]byte // an incomplete character
	n       int
	invalid bool
}

// Write checks the next bytes of the stream.
func (u *UTF8) Write(p []byte) {
	u.nul = u.nul || bytes.IndexByte(p, 0) >= 0
	for u.n > 0 && len(p) > 0 && !u.invalid {
		u.tail[u.n] = p[0]
		u.n++
		p = p[1:]
		if utf8.FullRune(u.tail[:u.n]) {
			u.invalid = !utf8.Valid(u.tail[:u.n])
			u.n = 0
		}
	}
	if u.invalid || len(p) == 0 {
		return
	}
	whole := len(p)
	for back := 1; back < utf8.UTFMax && back <= len(p); back++ {
		if i := len(p) - back; utf8.RuneStart(p[i]) {
			if !utf8.FullRune(p[i:]) {
				whole = i
			}
			break
		}
	}
	u.invalid = !utf8.Valid(p[:whole])
	u.n = copy(u.tail[:], p[whole:])
}

// Valid reports whether all bytes so far are valid UTF-8.
func (u *UTF8) Valid() bool { return !u.invalid && u.n == 0 }
