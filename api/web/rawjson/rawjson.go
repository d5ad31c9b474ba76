// Package rawjson reads JSON without parsing it into Go values. It preserves the exact bytes of strings and numbers, the
// order of members, and duplicate names. Functions with a `text` parameter expect the output of [Compact].
package rawjson

import (
	"bytes"
	"encoding/json"
	"iter"
)

// Span is the position of one value in a text. The start alone identifies a value, because no two
// values begin at the same place.
type Span struct{ Start, End int }

// Child is one member of an object or item of an array.
type Child struct {
	Span
	Name  []byte // a member's raw name, with quotes and escapes; nil for an array item
	Index int
}

// IsNamed reports whether c is a member whose unescaped name is name.
func (c Child) IsNamed(name string) bool {
	switch {
	case c.Name == nil:
		return false
	case bytes.IndexByte(c.Name, '\\') < 0:
		return string(c.Name[1:len(c.Name)-1]) == name
	}
	return Unquote(c.Name) == name
}

// Types of values, as JSON Schema names them.
const (
	TypeObject  = "object"
	TypeArray   = "array"
	TypeString  = "string"
	TypeNumber  = "number"
	TypeBoolean = "boolean"
	TypeNull    = "null"
)

// TypeOf returns the type of a value, which its first byte determines.
func TypeOf(value []byte) string {
	switch value[0] {
	case '{':
		return TypeObject
	case '[':
		return TypeArray
	case '"':
		return TypeString
	case 't', 'f':
		return TypeBoolean
	case 'n':
		return TypeNull
	}
	return TypeNumber
}

// IsContainer reports whether a value with this first byte is an object or array.
func IsContainer(first byte) bool { return first == '{' || first == '[' }

// ValueEnd returns the end of the value that starts at start.
func ValueEnd(text []byte, start int) int {
	at := start
	switch {
	case text[at] == '"':
		return stringEnd(text, at)
	case !IsContainer(text[at]):
		for at < len(text) && text[at] != ',' && text[at] != ']' && text[at] != '}' {
			at++
		}
		return at
	}
	for open := 0; ; {
		switch text[at] {
		case '"':
			at = stringEnd(text, at)
			continue
		case '{', '[':
			open++
		case '}', ']':
			open--
		}
		at++
		if open == 0 {
			return at
		}
	}
}

func stringEnd(text []byte, at int) int {
	for at++; ; at++ {
		switch text[at] {
		case '\\':
			at++
		case '"':
			return at + 1
		}
	}
}

// Children yields the members or items of a container in the order of the text,
// and nothing for any other value.
func Children(text []byte, v Span) iter.Seq[Child] {
	return func(yield func(Child) bool) {
		if !IsContainer(text[v.Start]) {
			return
		}
		inObject := text[v.Start] == '{'
		at := v.Start + 1
		for i := 0; at < v.End-1; i++ {
			c := Child{Index: i}
			if inObject {
				end := stringEnd(text, at)
				c.Name = text[at:end]
				at = end + 1 // the colon
			}
			c.Span = Span{at, ValueEnd(text, at)}
			if !yield(c) {
				return
			}
			at = c.End + 1 // the comma, or the end
		}
	}
}

// Unquote returns the characters of a JSON string. It panics if quoted is not a JSON string.
func Unquote(quoted []byte) string {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return string(quoted[1 : len(quoted)-1])
	}
	var s string
	if err := json.Unmarshal(quoted, &s); err != nil {
		panic("rawjson: a string of a checked text can't be read: " + err.Error())
	}
	return s
}
