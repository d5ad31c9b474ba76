package fields

import (
	"errors"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"ringbin/api/web/rawjson"
)

// jsonFields reads the members of a JSON object. It decodes a string while the
// caller reads it, because the string may be a whole file. Members that are null
// are left out. The text comes from a rawjson.Reader, so it has valid syntax and no
// white space between tokens.
type jsonFields struct {
	scanner

	value io.Reader // the value of the member that Next returned last; nil unless it is a string
	seen  int
	nulls bool // see NewJSONReaderWithNulls
}

// membersMax limits the members of an object. Each costs far more than its few bytes, and the body of an upload
// may be large.
const membersMax = 20_000

// NewJSONReader returns a Reader for the members of a JSON object. It detects the character encoding with [JSONToUTF8].
func NewJSONReader(r io.Reader, contentType string) Reader {
	return &jsonFields{scanner: newScanner(rawjson.NewReader(JSONToUTF8(r, contentType)))}
}

// NewJSONReaderWithNulls is like [NewJSONReader] for UTF-8, but returns a member that is null as an empty text.
func NewJSONReaderWithNulls(r io.Reader) Reader {
	return &jsonFields{scanner: newScanner(rawjson.NewReader(r)), nulls: true}
}

// Next returns the next member.
func (j *jsonFields) Next() (*Field, error) {
	if err := discardValue(j.value); err != nil {
		return nil, err
	}
	j.value = nil
	for {
		c, err := j.r.ReadByte()
		switch {
		case err != nil:
			return nil, err
		case c == '[':
			return nil, malformedError("JSON", "not an object")
		case c != '"':
			continue // a brace, or the comma between two members
		}
		if j.seen++; j.seen > membersMax {
			return nil, tooManyMembersError()
		}
		if f, err := j.readMember(); f != nil || err != nil {
			return f, err
		}
	}
}

// readMember reads one object member, starting after the opening quote of its name. A string value is
// left for the caller to read. It returns nil if the value is null.
func (j *jsonFields) readMember() (*Field, error) {
	name, err := j.readName()
	if err != nil {
		return nil, err
	}
	if _, err := j.r.Discard(len(":")); err != nil {
		return nil, err
	}
	first, err := j.r.ReadByte()
	if err != nil {
		return nil, err
	}
	if first == '"' {
		j.value = j.stringReader()
		return &Field{Name: name, Value: j.value}, nil
	}
	literal := j.peekLiteral(first)
	if err := j.skipValue(first); err != nil {
		return nil, err
	}
	switch first {
	case 'n':
		if j.nulls {
			return &Field{Name: name, Value: strings.NewReader("")}, nil
		}
		return nil, nil // null counts as absent
	case 't':
		return &Field{Name: name, Kind: Bool, Value: strings.NewReader("true")}, nil
	case 'f':
		return &Field{Name: name, Kind: Bool, Value: strings.NewReader("false")}, nil
	}
	return &Field{Name: name, Kind: Other, Value: strings.NewReader(""), literal: literal}, nil
}

// literalMax is how many bytes of a number, list or object are kept in Field.literal.
const literalMax = 8

// peekLiteral returns the beginning of a value that is not a string. first is its first byte, which was read.
func (j *jsonFields) peekLiteral(first byte) string {
	next, _ := j.r.Peek(literalMax - 1) // a later read returns the error again
	literal := string(first) + string(next)
	if strings.HasPrefix(literal, "{}") {
		return "{}"
	}
	if end := strings.IndexAny(literal, ",}"); end > 0 {
		return literal[:end]
	}
	return literal
}

// readName reads the rest of a member's name. It returns "" for a name that is too long, because no
// field has a name of that length.
func (j *jsonFields) readName() (string, error) {
	text := j.stringReader()
	b, err := io.ReadAll(io.LimitReader(text, nameMax+1))
	if err != nil {
		return "", err
	}
	if len(b) > nameMax {
		return "", discardValue(text)
	}
	return string(b), nil
}

// skipValue skips the rest of a value that is not a string. first is its first byte.
func (j *jsonFields) skipValue(first byte) error {
	open := 0 // nesting depth of lists and objects
	for c := first; ; {
		switch c {
		case '{', '[':
			open++
		case '}', ']':
			open--
		case '"':
			if err := discardValue(j.stringReader()); err != nil {
				return err
			}
		}
		next, err := j.r.Peek(1)
		if err != nil {
			return err
		}
		if open == 0 && (next[0] == ',' || next[0] == '}') {
			return nil
		}
		c, _ = j.r.ReadByte() // never fails: the byte is buffered
	}
}

// stringReader returns a reader of a string whose opening quote was read.
func (j *jsonFields) stringReader() *textReader {
	return &textReader{step: func(p []byte) (int, error) {
		if n, err := j.copyUntilDelimiter(p, `"\`); n > 0 || err != nil {
			return n, err
		}
		c, err := j.r.ReadByte()
		switch {
		case err != nil:
			return 0, err
		case c == '"':
			return 0, io.EOF
		}
		decoded, err := j.readEscape()
		if err != nil {
			return 0, err
		}
		return utf8.EncodeRune(p, decoded), nil
	}}
}

// readEscape decodes the characters after a backslash. Half a surrogate pair becomes
// U+FFFD.
func (j *jsonFields) readEscape() (rune, error) {
	c, err := j.r.ReadByte()
	if err != nil {
		return 0, err
	}
	if c != 'u' {
		return rune("\"\\/\b\f\n\r\t"[strings.IndexByte(`"\/bfnrt`, c)]), nil
	}
	digits, err := j.r.Peek(4)
	if err != nil {
		return 0, err
	}
	unit := unhex(digits)
	_, _ = j.r.Discard(len(digits)) // never fails: the bytes are buffered
	if !utf16.IsSurrogate(unit) {
		return unit, nil
	}
	next, err := j.r.Peek(len(`\u0000`))
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if low, ok := strings.CutPrefix(string(next), `\u`); ok && len(low) == 4 {
		if pair := utf16.DecodeRune(unit, unhex([]byte(low))); pair != utf8.RuneError {
			_, _ = j.r.Discard(len(next)) // as above
			return pair, nil
		}
	}
	return utf8.RuneError, nil
}

// unhex returns the number that hexadecimal digits stand for.
func unhex(digits []byte) rune {
	n, _ := strconv.ParseUint(string(digits), 16, 16) // the digits were checked
	return rune(n)
}
