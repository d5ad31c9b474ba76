package naming

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html/charset"

	"ringbin/api/web/fields"
)

// Encoding is the character encoding of content. It is zero for binary content, and for text whose encoding is unknown.
type Encoding struct {
	UTF8    bool   // the content is text, and all of it is valid UTF-8
	Charset string // the encoding of other text; "utf-8" if that has some invalid bytes
}

const charsetUTF8 = "utf-8"

// DetectEncoding returns the encoding of content that begins with `head`, and that was written to `read` completely.
// `declared` is the charset that its sender named, or "". A PDF never counts as text, even if it is valid UTF-8.
func DetectEncoding(read *UTF8, head []byte, declared string) Encoding {
	if bytes.HasPrefix(head, []byte("%PDF-")) {
		return Encoding{}
	}

	// Valid UTF-8 overrules the declaration, because it hardly ever occurs by chance, and many HTTP libraries declare
	// Latin-1 unless they are told otherwise. Only ISO-2022-JP always passes for UTF-8.
	declared = fields.CharsetLabel(declared)
	if read.Valid() && !read.nul && standardName(declared) != "iso-2022-jp" {
		return Encoding{UTF8: true}
	}

	label := chooseCharset(head, declared)
	switch {
	case declared == "" && label == charsetUTF8 && !read.nul:
		return Encoding{Charset: label}
	case declared != "" && isText(head, label): // some clients declare a charset for every file
		return Encoding{Charset: label}
	}
	return Encoding{}
}

// guessMax is how many bytes the library looks at.
const guessMax = 1024

// chooseCharset returns the charset of text that is not valid UTF-8, as a browser chooses it: by the byte order mark,
// by the declaration, or else by the first 1,024 bytes. It never guesses in place of an unknown declared charset.
func chooseCharset(head []byte, declared string) string {
	head = bytes.ReplaceAll(head[:min(len(head), guessMax)], []byte("<"), []byte(" ")) // or the library would obey a meta element
	_, name, certain := charset.DetermineEncoding(head, "text/plain; charset="+declared)
	if name == standardName(declared) || declared != "" && !certain {
		return declared
	}
	return name
}

func standardName(label string) string {
	_, name := charset.Lookup(label)
	return name
}

func isUTF16(label string) bool { return strings.HasPrefix(standardName(label), "utf-16") }

// isText reports whether content that begins with `head` is text in a charset.
func isText(head []byte, label string) bool {
	found := sniffMediaType(head, false)
	if found.mediaType == unknownType && isUTF16(label) {
		found = sniffMediaType(ToUTF8(head, label), false)
	}
	return found.text
}

// ToUTF8 converts text to valid UTF-8 for display, or returns nil if its charset is unknown. `label` is the Charset of
// its [Encoding], or "". Invalid bytes become U+FFFD, but a character that is cut off at the end is dropped.
func ToUTF8(text []byte, label string) []byte {
	const byteOrderMark, invalid = "\ufeff", "\ufffd"
	if (label == "" || label == charsetUTF8) && utf8.Valid(text) {
		return bytes.TrimPrefix(text, []byte(byteOrderMark))
	}

	label = chooseCharset(text, label)
	if fields.IsUnknownCharset(label) {
		return nil
	}

	named, _ := charset.Lookup(label)
	decoded, _ := named.NewDecoder().Bytes(text) // the decoders replace what is invalid
	return bytes.TrimSuffix(bytes.TrimPrefix(decoded, []byte(byteOrderMark)), []byte(invalid))
}

// PreviewMax is how many bytes at the start of a file decide how it is shown.
const PreviewMax = 64 << 10

// Preview returns the start of a file as UTF-8, or nil if the file is not text in a known charset. `declared` is its
// charset, or "", and `truncated` is true if the file is longer than `start`.
func Preview(start []byte, declared string, truncated bool) []byte {
	text, _ := preview(start, declared, truncated)
	return text
}

// PreviewCharset returns the charset from which [Preview] converts, or "" if there is no preview.
func PreviewCharset(start []byte, declared string, truncated bool) string {
	_, label := preview(start, declared, truncated)
	return label
}

// IsGuessed reports whether a page must warn that it may show a text wrongly: the text is not valid UTF-8, and neither a
// byte order mark nor `declared` names another charset. The arguments are those of [Preview].
func IsGuessed(start []byte, declared string, truncated bool) bool {
	isNamed := fields.HasBOM(start) || declared != "" && declared != charsetUTF8
	return !isNamed && !checkStart(start, truncated).Valid()
}

func checkStart(start []byte, truncated bool) *UTF8 {
	var read UTF8
	read.Write(start)
	if truncated {
		read.cut = nil // the last character continues in the rest of the file
	}
	return &read
}

func preview(start []byte, declared string, truncated bool) (text []byte, label string) {
	switch e := DetectEncoding(checkStart(start, truncated), start, declared); {
	case e.UTF8:
		label = charsetUTF8
	case e.Charset != "", sniffMediaType(start, false).text:
		label = chooseCharset(start, e.Charset)
	default:
		return nil, ""
	}

	text = ToUTF8(start, label)
	if len(start) == 0 || text == nil || bytes.IndexByte(text, 0) >= 0 {
		return nil, ""
	}
	return text, label
}

// UTF8 checks whether a stream is valid UTF-8. The zero value is ready for use.
type UTF8 struct {
	nul     bool // there was a NUL, which text never has
	invalid bool
	cut     []byte // the start of a character that the next write completes
}

// Write checks the next bytes of the stream.
func (u *UTF8) Write(p []byte) {
	u.nul = u.nul || bytes.IndexByte(p, 0) >= 0

	for len(u.cut) > 0 && len(p) > 0 && !u.invalid {
		u.check(append(u.cut, p[0]))
		p = p[1:]
	}
	if len(p) > 0 && !u.invalid {
		u.check(p)
	}
}

// check validates p, and keeps the incomplete character at its end.
func (u *UTF8) check(p []byte) {
	end := len(p)
	for i := max(len(p)-utf8.UTFMax+1, 0); i < len(p); i++ {
		if !utf8.FullRune(p[i:]) {
			end = i
			break
		}
	}
	u.invalid = !utf8.Valid(p[:end])
	u.cut = slices.Clone(p[end:])
}

// Valid reports whether all bytes so far are valid UTF-8.
func (u *UTF8) Valid() bool { return !u.invalid && len(u.cut) == 0 }
