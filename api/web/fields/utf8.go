package fields

import (
	"bytes"
	"errors"
	"io"
	"mime"
	"unicode/utf8"

	"golang.org/x/net/html/charset"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"ringbin/storage"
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
	if named := charsetOf(contentType); named != nil {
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
			Op: "fields.JSONToUTF8", Kind: storage.KindInvalid, Code: "invalid_json",
			Text: "The JSON is not in UTF-8. If it is in Windows-1252 (Latin-1), send Content-Type: application/json; charset=windows-1252", Err: err,
		}
	}
	return n, err
}

// DecodeCharset converts text from the charset in contentType to UTF-8. It returns text unchanged if it is
// valid UTF-8 already, or can't be converted.
func DecodeCharset(text, contentType string) string {
	if utf8.ValidString(text) {
		return text
	}
	if named := charsetOf(contentType); named != nil {
		if decoded, err := named.NewDecoder().String(text); err == nil {
			return decoded
		}
	}
	return text
}

// charsetOf returns the encoding that a Content-Type names. It returns nil if the charset is
// missing, unknown or UTF-8.
func charsetOf(contentType string) encoding.Encoding {
	_, params, err := mime.ParseMediaType(contentType)
	if err != nil {
		return nil
	}
	return encodingByLabel(params["charset"])
}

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
