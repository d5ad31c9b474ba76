package rawjson

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"
)

// DepthMax is the maximum nesting depth of objects and arrays.
const DepthMax = 1000

// Compact returns a JSON text without insignificant white space. Every token
// keeps its spelling. ok is false unless body is one object or array in UTF-8
// that is nested at most DepthMax deep.
func Compact(body []byte) (text []byte, ok bool) {
	if !utf8.Valid(body) {
		return nil, false
	}
	var b bytes.Buffer
	b.Grow(len(body))
	if err := json.Compact(&b, body); err != nil {
		return nil, false
	}
	text = b.Bytes()
	return text, IsContainer(text[0]) && !IsTooDeep(text)
}

// IsTooDeep reports whether valid JSON is nested more than DepthMax deep.
func IsTooDeep(text []byte) bool {
	depth := 0
	for at := 0; at < len(text); at++ {
		switch text[at] {
		case '"':
			at = stringEnd(text, at) - 1
		case '{', '[':
			if depth++; depth > DepthMax {
				return true
			}
		case '}', ']':
			depth--
		}
	}
	return false
}
