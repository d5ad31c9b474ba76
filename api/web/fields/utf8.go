package fields

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html/charset"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// StripBOM strips the byte order mark from text. If the mark indicates UTF-16, it converts the text to
// UTF-8, which takes up to 1.5 times the memory. Text without a mark is returned unchanged.
func StripBOM(text []byte) []byte {
	if !hasBOM(text) {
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

func hasBOM(text []byte) bool {
	return bytes.HasPrefix(text, []byte("\ufeff")) || bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff"))
}

// JSONToUTF8 returns a reader that converts JSON to UTF-8 and strips any byte order mark. It takes the source
// encoding from the byte order mark or else from the charset in contentType, and defaults to UTF-8. If the text
// is not valid in that encoding, Read returns KindInvalid (invalid_json) with a message for the client.
func JSONToUTF8(text io.Reader, contentType string) io.Reader {
	decoder := encoding.UTF8Validator
	if named := encodingByLabel(Charset(contentType)); named != nil {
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
			Text: "The JSON is not in UTF-8. If it is in Windows-1252 (Latin-1), send Content-Type: application/json; charset=windows-1252", Err: err,
		}
	}
	return n, err
}

// DecodeCharset converts text from the charset `label` to UTF-8. It returns text unchanged if it is
// valid UTF-8 already, or can't be converted.
func DecodeCharset(text, label string) string {
	if utf8.ValidString(text) {
		return text
	}
	if named := encodingByLabel(KnownCharset(label)); named != nil {
		if decoded, err := named.NewDecoder().String(text); err == nil {
			return decoded
		}
	}
	return text
}

// CharsetField is the field in which a browser names the charset of a form's other fields.
const CharsetField = "_charset_"

// charsetName matches the name of a charset that needs no quotes in a header. RFC 2978 limits its length.
var charsetName = regexp.MustCompile(`^[a-z0-9._+-]{1,40}$`)

// DeclaredCharset returns the charset parameter of a Content-Type in lower case, or "" if it is missing or malformed.
// It is for passing a charset on, because a client may know one that browsers don't.
func DeclaredCharset(contentType string) string {
	params, _ := headerParams(contentType)
	if label := strings.ToLower(strings.Trim(params["charset"], "' \t")); charsetName.MatchString(label) {
		return label
	}
	return KnownCharset(params["charset"])
}

// Charset returns the charset that a Content-Type declares, as [KnownCharset] does. It is for decoding text.
func Charset(contentType string) string { return KnownCharset(DeclaredCharset(contentType)) }

// charsetAliases translates the names that Windows, Python and Java have for charsets into those of browsers.
var charsetAliases = map[string]string{
	"cp874": "windows-874", "ms874": "windows-874", "cp932": "shift_jis", "cp936": "gbk", "ms936": "gbk",
	"cp949": "euc-kr", "ms949": "euc-kr", "x-windows-949": "euc-kr", "cp950": "big5", "ms950": "big5", "x-windows-950": "big5",
	"euc_jp": "euc-jp", "euc_kr": "euc-kr", "koi8_u": "koi8-u", "latin-1": "latin1", "utf-16-le": "utf-16le", "utf-16-be": "utf-16be",
}

// KnownCharset returns the name of a charset in a form that is safe in a header, or "" if browsers can't decode it.
func KnownCharset(label string) string {
	label = strings.ToLower(strings.Trim(label, "' \t\r\n"))
	label = cmp.Or(charsetAliases[label], label)
	switch _, name := charset.Lookup(label); {
	case name == "", name == "replacement", name == "x-user-defined":
		return ""
	case name == "utf-8", strings.ContainsFunc(label, func(r rune) bool { return r == ':' || r <= ' ' || r > '~' }):
		return name
	}
	return label
}

// encodingByLabel returns nil if the charset is unknown or UTF-8.
func encodingByLabel(label string) encoding.Encoding {
	named, name := charset.Lookup(label)
	if name == "utf-8" {
		return nil
	}
	return named
}

// sender converts text from the charset that the client declared to UTF-8. Some clients declare a legacy charset
// but actually send UTF-8. So if the first non-ASCII character is valid UTF-8, which hardly ever happens by
// chance, sender treats the whole text as UTF-8.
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
