package naming

import (
	"bytes"
	"cmp"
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

const (
	charsetUTF8    = "utf-8"
	charsetDefault = "windows-1252" // includes Latin-1
)

// DetectEncoding returns the encoding of content that begins with `head`, and that was written to `read` completely.
// `declared` is the charset that its sender named, or "". A PDF never counts as text, even if it is valid UTF-8.
func DetectEncoding(read *UTF8, head []byte, declared string) Encoding {
	if bytes.HasPrefix(head, []byte("%PDF-")) {
		return Encoding{}
	}
	label := chooseCharset(read, head, declared)
	switch {
	case label == charsetUTF8 && read.Valid():
		return Encoding{UTF8: !read.nul}
	case label == charsetUTF8 && read.predominates() && !read.nul:
		return Encoding{Charset: label}
	case label == "":
		return Encoding{}
	}
	// Some clients declare a charset for every file.
	found := sniffMediaType(head, false)
	if found.text || found.mediaType == unknownType && isUTF16(label) && sniffMediaType(decode(head, label), false).text {
		return Encoding{Charset: label}
	}
	return Encoding{}
}

// chooseCharset returns the charset of text, or "" if it is unknown. Valid UTF-8 overrules the declaration, because it
// hardly ever occurs by chance, and many HTTP libraries declare Latin-1 unless they are told otherwise.
func chooseCharset(read *UTF8, head []byte, declared string) string {
	declared = fields.KnownCharset(declared)
	_, name := charset.Lookup(declared)
	switch {
	case bytes.HasPrefix(head, []byte("\ufeff")):
		return charsetUTF8
	case declared != "" && bytes.HasPrefix(head, []byte("\xff\xfe")) && (isUTF16(name) || read.nul):
		return "utf-16le"
	case declared != "" && bytes.HasPrefix(head, []byte("\xfe\xff")) && (isUTF16(name) || read.nul):
		return "utf-16be"
	case isUTF16(name) && (!read.Valid() || bytes.ContainsFunc(head, isBinaryControl)), name == "iso-2022-jp" && read.multibyte == 0: // these can pass for UTF-8
		return name
	case read.Valid(), name == charsetUTF8, read.predominates() && (name == "" || name == charsetDefault):
		return charsetUTF8
	}
	return declared
}

func isBinaryControl(r rune) bool { return r < '\a' }

func isUTF16(name string) bool { return strings.HasPrefix(name, "utf-16") }

// ToUTF8 converts text to valid UTF-8 for display. `declared` is its charset, or "". Text of an unknown charset is taken
// for Windows-1252, unless it has a byte order mark or is mostly UTF-8. Invalid bytes become U+FFFD, but a character
// that is cut off at the end is dropped.
func ToUTF8(text []byte, declared string) []byte {
	if plain := fields.StripBOM(text); !bytes.Equal(plain, text) {
		return decode(plain, charsetUTF8)
	}
	return decode(text, displayCharset(text, declared))
}

func displayCharset(text []byte, declared string) string {
	var read UTF8
	read.Write(text)
	return cmp.Or(chooseCharset(&read, text, declared), charsetDefault)
}

// decode converts text from a known charset to UTF-8.
func decode(text []byte, label string) []byte {
	if label == charsetUTF8 && utf8.Valid(text) {
		return text
	}
	named, _ := charset.Lookup(label)
	decoded, err := named.NewDecoder().Bytes(text)
	if err != nil {
		return text // not reached: the decoders replace what is invalid
	}
	return bytes.TrimSuffix(decoded, []byte("\uFFFD"))
}

// PreviewMax is how many bytes at the start of a file decide how it is shown.
const PreviewMax = 64 << 10

// Preview returns the start of a file as UTF-8, or nil if the file is not text. `declared` is its charset, or "", and
// `truncated` is true if the file is longer than `start`.
func Preview(start []byte, declared string, truncated bool) []byte {
	text, _ := preview(start, declared, truncated)
	return text
}

// PreviewCharset returns the charset from which [Preview] converts, or "" if the file is not text. A byte order mark
// overrules it, as in browsers.
func PreviewCharset(start []byte, declared string, truncated bool) string {
	_, label := preview(start, declared, truncated)
	return label
}

func preview(start []byte, declared string, truncated bool) (text []byte, label string) {
	var read UTF8
	read.Write(start)
	if truncated {
		read.n = 0 // the last character continues in the rest of the file
	}
	switch e := DetectEncoding(&read, start, declared); {
	case len(start) == 0:
		return nil, ""
	case e.UTF8:
		return ToUTF8(start, charsetUTF8), charsetUTF8
	case e.Charset != "", sniffMediaType(start, false).text:
		if text := ToUTF8(start, e.Charset); bytes.IndexByte(text, 0) < 0 {
			return text, displayCharset(start, e.Charset)
		}
	}
	return nil, ""
}

// UTF8 checks how much of a stream is valid UTF-8. The zero value is ready for use.
type UTF8 struct {
	nul  bool              // there was a NUL, which text never has
	tail [utf8.UTFMax]byte // an incomplete character
	n    int

	begun     bool  // a character has begun
	orphans   int64 // bytes at the start that continue a character which was cut off
	invalid   int64 // other bytes that belong to no character
	multibyte int64 // bytes of valid characters that are not ASCII
}

// Write checks the next bytes of the stream.
func (u *UTF8) Write(p []byte) {
	u.nul = u.nul || bytes.IndexByte(p, 0) >= 0
	if u.nul && u.invalid > 0 {
		return // binary content, which is not worth counting
	}
	for ; !u.begun && len(p) > 0; p = p[1:] {
		if u.begun = utf8.RuneStart(p[0]) || u.orphans == utf8.UTFMax-1; u.begun {
			break
		}
		u.orphans++
	}
	for ; u.n > 0 && len(p) > 0; p = p[1:] {
		u.tail[u.n] = p[0]
		u.n = copy(u.tail[:], u.count(u.tail[:u.n+1]))
	}
	if len(p) > 0 {
		u.n = copy(u.tail[:], u.count(p))
	}
}

// count counts the valid and invalid bytes in p. It returns the incomplete character at the end.
func (u *UTF8) count(p []byte) (incomplete []byte) {
	for i := 0; i < len(p); {
		if p[i] < utf8.RuneSelf {
			i++
			continue
		}
		_, size := utf8.DecodeRune(p[i:])
		switch {
		case size > 1:
			u.multibyte += int64(size)
		case !utf8.FullRune(p[i:]):
			return p[i:]
		default:
			u.invalid++
		}
		i += size
	}
	return nil
}

// Valid reports whether all bytes so far are valid UTF-8.
func (u *UTF8) Valid() bool { return u.invalid == 0 && u.orphans == 0 && u.n == 0 }

// predominates reports whether most of the bytes that are not ASCII form valid characters. Characters that are cut off
// at either end do not count.
func (u *UTF8) predominates() bool { return u.multibyte > u.invalid }
