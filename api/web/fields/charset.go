package fields

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"mime"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html/charset"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/runes"
	"golang.org/x/text/transform"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// StripBOM strips the byte order mark from text. If the mark indicates UTF-16, it converts the text to
// UTF-8, which takes up to 1.5 times the memory. Text without a mark is returned unchanged.
func StripBOM(text []byte) []byte {
	if !HasBOM(text) {
		return text
	}
	if rest, ok := bytes.CutPrefix(text, []byte("\ufeff")); ok {
		return rest
	}
	plain, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), text)
	if err != nil {
		return text // not reached: the decoder replaces what is invalid
	}
	return plain
}

// HasBOM reports whether text begins with the byte order mark of UTF-8 or UTF-16.
func HasBOM(text []byte) bool {
	return bytes.HasPrefix(text, []byte("\ufeff")) || bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff"))
}

// ASCIICompatible returns a reader in which the ASCII characters of a text are single bytes, also if it is in UTF-16
// or UTF-32. Other characters may be damaged.
func ASCIICompatible(text io.Reader) io.Reader {
	withoutNUL := runes.Remove(runes.Predicate(func(r rune) bool { return r == 0 || r == utf8.RuneError }))
	return transform.NewReader(text, transform.Chain(unicode.BOMOverride(transform.Nop), withoutNUL))
}

// JSONToUTF8 returns a reader that converts JSON to UTF-8 and strips any byte order mark. It takes the source
// encoding from the byte order mark or else from the charset in contentType, and defaults to UTF-8. If the text
// is not valid in that encoding, Read returns KindInvalid (invalid_json) with a message for the client.
func JSONToUTF8(text io.Reader, contentType string) io.Reader {
	decoder := encoding.UTF8Validator
	if named := legacyEncoding(Charset(contentType)); named != nil {
		decoder = &sender{named: named.NewDecoder()}
	}
	return jsonText{transform.NewReader(text, unicode.BOMOverride(decoder))}
}

type jsonText struct{ r io.Reader }

// Read implements io.Reader.
func (t jsonText) Read(p []byte) (int, error) {
	n, err := t.r.Read(p)
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		err = &storage.Error{
			Op: "fields.JSONToUTF8", Kind: storage.KindInvalid, Code: errcode.InvalidJSON,
			Text: "The JSON is not in UTF-8. If it is in Windows-1252 (Latin-1), send Content-Type: application/json; charset=windows-1252. " +
				"Name any other charset as browsers do, such as shift_jis",
			Err: err,
		}
	}
	return n, err
}

// DecodeCharset converts text from the charset `label` to UTF-8. It returns text unchanged if it is
// valid UTF-8 already, or can't be converted.
func DecodeCharset(text, label string) string {
	named := legacyEncoding(label)
	if named == nil || utf8.ValidString(text) {
		return text
	}
	decoded, _ := named.NewDecoder().String(text) // the decoders replace what is invalid
	return decoded
}

// DecodeName is like [DecodeCharset], but returns a [HeaderError] if the text needs a charset that is unknown.
func DecodeName(text, label string) (string, error) {
	if IsUnknownCharset(label) && !utf8.ValidString(text) {
		return "", invalidHeaderError("Content-Type", "one with a charset that browsers know, such as utf-8 or shift_jis, and so must a field "+CharsetField)
	}
	return DecodeCharset(text, label), nil
}

// CharsetField is the field in which a browser names the charset of a form's other fields.
const CharsetField = "_charset_"

// unreadableCharset stands for a charset that was declared in a form that can't be read (RFC 1428).
const unreadableCharset = "unknown-8bit"

var (
	// safeLabel matches the name of a charset that needs no quotes in a header. RFC 2978 limits its length.
	safeLabel    = regexp.MustCompile(`^[a-z0-9._+-]{1,40}$`)
	namesCharset = regexp.MustCompile(`(?i)charset\s*=\s*[^\s;]`)
)

// Charset returns the charset that a Content-Type declares, as [CharsetLabel] does.
func Charset(contentType string) string {
	_, params, err := mime.ParseMediaType(contentType)
	if err != nil && namesCharset.MatchString(contentType) {
		return unreadableCharset
	}
	return CharsetLabel(params["charset"])
}

// CharsetLabel returns the name of a charset in a form that is safe in a header, or "" if there is none. It keeps an
// unknown name, because a client may know a charset that browsers don't.
func CharsetLabel(declared string) string {
	label := strings.ToLower(strings.Trim(declared, "' \t\r\n"))
	if label == "" {
		return ""
	}

	_, name := charset.Lookup(label)
	if name == "utf-8" || !safeLabel.MatchString(label) {
		return cmp.Or(name, unreadableCharset)
	}
	return label
}

// IsUnknownCharset reports whether a label names a charset that browsers can't decode.
func IsUnknownCharset(label string) bool {
	_, name := charset.Lookup(label)
	return label != "" && (name == "" || name == "replacement" || name == "x-user-defined")
}

// legacyEncoding returns the encoding that a label names, or nil if that is unknown or UTF-8.
func legacyEncoding(label string) encoding.Encoding {
	named, name := charset.Lookup(label)
	if name == "utf-8" || IsUnknownCharset(label) {
		return nil
	}
	return named
}

// sender converts text from the charset that the client declared to UTF-8. Some clients declare a legacy charset
// but actually send UTF-8. So if the first non-ASCII character is valid UTF-8, which hardly ever happens by
// chance, sender treats the whole text as UTF-8. It takes the place of utf8.Valid, because JSON is read as a stream.
type sender struct {
	transform.NopResetter

	named   transform.Transformer
	decided bool
}

// Transform implements transform.Transformer.
func (s *sender) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	if s.decided {
		return s.named.Transform(dst, src, atEOF)
	}
	ascii := bytes.IndexFunc(src, func(r rune) bool { return r >= utf8.RuneSelf })
	if ascii >= 0 {
		rest := src[ascii:]
		if !utf8.FullRune(rest) && !atEOF {
			if written, read, err = s.named.Transform(dst, src[:ascii], false); err == nil {
				err = transform.ErrShortSrc
			}
			return written, read, err
		}
		if _, size := utf8.DecodeRune(rest); size > 1 {
			s.named = encoding.UTF8Validator
		}
		s.decided = true
	}
	return s.named.Transform(dst, src, atEOF)
}
