package fields

import (
	"encoding/hex"
	"errors"
	"io"
)

// formFields reads the fields of an urlencoded body. In a value, only &, + and % have a special
// meaning. All other bytes may be sent without an escape.
type formFields struct {
	scanner

	value *textReader // the value of the field that Next returned last
}

// NewFormReader reads the fields of an urlencoded body.
func NewFormReader(r io.Reader) Reader { return &formFields{scanner: newScanner(r)} }

var errForm = malformedError("form", "a field without =, or an invalid escape sequence")

// Next returns the next field.
func (f *formFields) Next() (*Field, error) {
	if f.value != nil {
		if err := discardValue(f.value); err != nil {
			return nil, err
		}
		f.value = nil
	}
	if err := f.skipEmpty(); err != nil {
		return nil, err
	}
	name := make([]byte, 0, nameMax)
	for {
		c, end, err := f.readChar('=')
		switch {
		case errors.Is(err, io.EOF), err == nil && !end && c == '&':
			return nil, errForm
		case err != nil:
			return nil, err
		case end:
			f.value = f.valueReader()
			return &Field{Name: string(name), Value: f.value}, nil
		case len(name) == nameMax:
			return nil, errForm
		}
		name = append(name, c)
	}
}

// skipEmpty skips ampersands. It returns io.EOF at the end of the body.
func (f *formFields) skipEmpty() error {
	for {
		c, err := f.r.ReadByte()
		if err != nil {
			return err
		}
		if c != '&' {
			return f.r.UnreadByte()
		}
	}
}

// readChar reads one byte of a URL-encoded form, decoding + and %XX. The result `end` is true if it read the
// delimiter `sign` and that was not percent-encoded.
func (f *formFields) readChar(sign byte) (c byte, end bool, err error) {
	c, err = f.r.ReadByte()
	switch {
	case err != nil:
		return 0, false, err
	case c == sign:
		return c, true, nil
	case c == '+':
		return ' ', false, nil
	case c != '%':
		return c, false, nil
	}
	b, err := f.r.Peek(2)
	if len(b) < 2 {
		if errors.Is(err, io.EOF) {
			err = errForm
		}
		return 0, false, err
	}
	decoded, err := hex.DecodeString(string(b))
	if err != nil {
		return 0, false, errForm
	}
	_, _ = f.r.Discard(len(b)) // never fails: the bytes are buffered
	return decoded[0], false, nil
}

// valueReader returns a reader of the value that comes next.
func (f *formFields) valueReader() *textReader {
	return &textReader{step: func(p []byte) (int, error) {
		if n, err := f.copyUntilDelimiter(p, "&+%"); n > 0 || err != nil {
			return n, err
		}
		c, end, err := f.readChar('&')
		switch {
		case err != nil:
			return 0, err
		case end:
			return 0, io.EOF
		}
		p[0] = c
		return 1, nil
	}}
}
