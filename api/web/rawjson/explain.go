package rawjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Explain returns why [Compact] rejects a text, as a clause for the person who typed it.
func Explain(text []byte) string {
	syntax, malformed := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage)))
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return "it is empty"
	case !utf8.Valid(text):
		return "it is not in UTF-8"
	case malformed && strings.HasPrefix(syntax.Error(), "unexpected end"):
		return "it ends before all quotes and brackets are closed"
	case malformed:
		return explainByte(text, min(max(int(syntax.Offset)-1, 0), len(text)-1))
	case IsTooDeep(text):
		return fmt.Sprintf("it is nested more than %d levels deep", DepthMax)
	}
	return "it is neither an object nor an array"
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
	case found == '\u00a0':
		cause = "a no-break space instead of a plain one"
	}
	line := bytes.Count(text[:at], []byte("\n")) + 1
	column := utf8.RuneCount(text[bytes.LastIndexByte(text[:at], '\n')+1:at]) + 1
	return fmt.Sprintf("line %d, column %d has %s", line, column, cause)
}
