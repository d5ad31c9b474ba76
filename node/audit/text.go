package audit

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"ringbin/storage"
)

// AppendFields appends attributes as members of a JSON object, each preceded by a comma. It omits empty strings.
func AppendFields(b []byte, attrs ...slog.Attr) []byte {
	for _, a := range attrs {
		kind := a.Value.Kind()
		if kind == slog.KindString && a.Value.String() == "" {
			continue
		}
		b = append(append(append(b, `,"`...), a.Key...), `":`...)
		switch kind { //nolint:exhaustive // any other kind is written as text
		case slog.KindInt64:
			b = strconv.AppendInt(b, a.Value.Int64(), 10)
		case slog.KindDuration:
			b = strconv.AppendInt(b, int64(a.Value.Duration()), 10)
		case slog.KindBool:
			b = strconv.AppendBool(b, a.Value.Bool())
		default:
			b = appendString(b, a.Value.String())
		}
	}
	return b
}

func appendString(b []byte, text string) []byte {
	b = append(b, '"')
	for _, r := range text { // an invalid byte becomes U+FFFD
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r >= ' ' && r <= '~':
			b = append(b, byte(r))
		default:
			b = appendRune(b, r)
		}
	}
	return append(b, '"')
}

// appendRune appends r, as a JSON escape unless it is printable. JSON itself allows characters that terminals
// interpret, such as U+009B and the bidirectional overrides.
func appendRune(b []byte, r rune) []byte {
	if unicode.IsPrint(r) {
		return utf8.AppendRune(b, r)
	}
	for _, unit := range utf16.AppendRune(nil, r) {
		b = fmt.Appendf(b, `\u%04x`, unit)
	}
	return b
}

// AppendPrintable appends lines of slog's output, and escapes the unprintable characters that its JSON handler leaves.
func AppendPrintable(b, lines []byte) []byte {
	for i, c := range lines {
		if c <= '~' {
			continue
		}
		b = append(b, lines[:i]...)
		for _, r := range string(lines[i:]) {
			if r <= '~' {
				b = append(b, byte(r))
			} else {
				b = appendRune(b, r)
			}
		}
		return b
	}
	return append(b, lines...)
}

// fingerprintBytes is so few that millions of note ids share each fingerprint, so trying all ids does not reveal one.
const fingerprintBytes = 3

// Fingerprint stands for the id of a note in logs, because the id is enough to read the note.
func Fingerprint(id string) string {
	sum := sha256.Sum256([]byte(id))
	return "sha256:" + hex.EncodeToString(sum[:fingerprintBytes])
}

// A CID begins with its size in cidSizeChars characters. Those of an inline CID begin with inlinePrefix.
const (
	cidSizeChars = 8
	inlinePrefix = "AAAAAA"
	cidAlphabet  = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
)

// MaskInlineCIDs replaces the content in every inline CID of a text, also in one that was cut short.
func MaskInlineCIDs(text string) string {
	if !strings.Contains(text, inlinePrefix) {
		return text
	}
	var masked strings.Builder
	for text != "" {
		word := text[:len(text)-len(strings.TrimLeft(text, cidAlphabet))]
		if word == "" {
			word = text[:1]
		}
		text = text[len(word):]
		if len(word) > cidSizeChars && strings.HasPrefix(word, inlinePrefix) {
			if size, err := base64.RawURLEncoding.DecodeString(word[:cidSizeChars]); err == nil && size[4] == 0 && size[5] <= storage.InlineMax {
				word = word[:cidSizeChars] + "[content]"
			}
		}
		masked.WriteString(word)
	}
	return masked.String()
}
