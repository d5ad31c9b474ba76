package rawjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
)

const (
	endsEarly = "it ends before all quotes and brackets are closed"
	zeroByte  = "a zero byte, as in UTF-16 without a byte order mark"
)

// Explain returns why Read has returned ErrInvalid. It knows less than the function [Explain], because it lacks the text.
func (c *Reader) Explain() string {
	cause := fmt.Sprintf("an unexpected %q", c.last)
	switch {
	case errors.Is(c.err, errTruncated):
		return endsEarly
	case errors.Is(c.err, encoding.ErrInvalidUTF8): // which stops the input before that byte is scanned
		return describeFault(c.lines+1, c.column+1, "a byte that is not UTF-8")
	case c.last >= utf8.RuneSelf:
		cause = "an unexpected character"
	case c.last == 0:
		cause = zeroByte
	}
	return describeFault(c.lines+1, c.column, cause)
}

// Explain returns why [Compact] rejects a text, as a clause for the person who typed it.
func Explain(text []byte) string {
	syntax, malformed := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage)))
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return "it is empty"
	case !utf8.Valid(text):
		return "it is not in UTF-8"
	case malformed && strings.HasPrefix(syntax.Error(), "unexpected end"):
		return endsEarly
	case malformed:
		return explainByte(text, min(max(int(syntax.Offset)-1, 0), len(text)-1))
	case IsTooDeep(text):
		return fmt.Sprintf("it is nested more than %d levels deep", DepthMax)
	}
	return "it is neither an object nor an array"
}

// ExplainObject returns why a text is not a JSON object.
func ExplainObject(text []byte) string {
	if json.Valid(text) {
		return "it must be an object, which starts with {"
	}
	return Explain(text)
}

// explainByte describes the first unexpected byte of a text, which is at the offset `at`.
func explainByte(text []byte, at int) string {
	found, _ := utf8.DecodeRune(text[at:])
	before := bytes.TrimRight(text[:at], " \t\r\n")
	cause := fmt.Sprintf("an unexpected %q", found)
	switch {
	case (found == '}' || found == ']') && bytes.HasSuffix(before, []byte(",")):
		at, cause = len(before)-1, fmt.Sprintf("a trailing comma before %c", found)
	case found == '/' || found == '#':
		cause = "a comment, which JSON does not allow"
	case strings.ContainsRune("'‘’“”„", found):
		cause = fmt.Sprintf("the quote %c instead of a straight double quote", found)
	case found == 0:
		cause = zeroByte
	case found == '\u00a0':
		cause = "a no-break space instead of a plain one"
	}
	line := bytes.Count(text[:at], []byte("\n")) + 1
	column := utf8.RuneCount(text[bytes.LastIndexByte(text[:at], '\n')+1:at]) + 1
	return describeFault(line, column, cause)
}

func describeFault(line, column int, cause string) string {
	return fmt.Sprintf("line %d, column %d has %s", line, column, cause)
}
