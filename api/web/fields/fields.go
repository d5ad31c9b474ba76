// Package fields reads the fields of a request: of a body in any of its four forms
// (JSON, XML, urlencoded and multipart), and of a query. It hides their syntax. A
// caller reads one field after the other, and only XML is ever in memory as a whole.
package fields

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"ringbin/api/web/rawjson"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Limits of a field of a body.
const (
	ValueMax = 64 << 10 // bytes that Field.Text returns
	nameMax  = 64       // bytes of a name; no route has a field with a longer one
)

// Reader reads a body, field by field in the order in which they were sent.
type Reader interface {
	// Next returns the next field. After the last field of a well-formed body it returns io.EOF, unwrapped. Any
	// other error means a malformed body or a broken connection.
	Next() (*Field, error)
}

// Field is one field of a body.
type Field struct {
	Name string
	Kind Kind
	// Value can be read until Next is called. Next skips the rest of it.
	Value io.Reader

	IsFile      bool   // a multipart part with a filename
	Filename    string // that filename
	ContentType string // of a multipart part, as sent

	literal string // how a value of the kind Other begins, which tells 0 or [] from other values
}

// Kind is the type of a field's value. It is always Text, unless the body is JSON.
type Kind uint8

// The types of value that a field can have.
const (
	Text  Kind = iota
	Bool       // Value reads true or false
	Other      // a number, an object or a list; Value is empty
)

var errMalformed = errors.New("malformed")

func malformedError(form, what string) error {
	return fmt.Errorf("%w %s: %s", errMalformed, form, what)
}

// MalformedBodyError returns the error that a client gets for a malformed body. err is the
// cause, for operators.
func MalformedBodyError(err error) error {
	return &storage.Error{Op: "fields.MalformedBodyError", Kind: storage.KindInvalid, Code: errcode.InvalidBody, Text: invalidBody, Err: err}
}

const invalidBody = "Invalid request body"

// ClientError converts an error from Reader.Next or from reading Field.Value into an error for clients.
// It wraps the error with [MalformedBodyError], unless the error already has a storage.Kind. The result never
// wraps io.EOF, which would look like the regular end of a body.
func ClientError(err error) error {
	if errors.Is(err, rawjson.ErrTooDeep) {
		return tooDeepError()
	}
	if storage.KindOf(err) != storage.KindInternal {
		return err
	}
	if _, ours := errors.AsType[*storage.Error](err); ours {
		return err // an error of the disk
	}
	return MalformedBodyError(errors.New(err.Error()))
}

// Text reads a value of at most ValueMax bytes.
func (f *Field) Text() (string, error) {
	b, err := io.ReadAll(io.LimitReader(f.Value, ValueMax+1))
	switch {
	case err != nil:
		return "", ClientError(err)
	case len(b) > ValueMax:
		return "", longValueError(f.Name)
	}
	return string(b), nil
}

// PeekNonEmpty reports whether a field's value is non-empty. It has to consume one byte to find out, so it also
// returns a reader that yields the whole value again.
func PeekNonEmpty(value io.Reader) (io.Reader, bool, error) {
	var first [1]byte
	switch _, err := io.ReadFull(value, first[:]); {
	case errors.Is(err, io.EOF):
		return nil, false, nil
	case err != nil:
		return nil, false, ClientError(err)
	}
	return io.MultiReader(strings.NewReader(string(first[:])), value), true, nil
}

// discardValue reads a value to its end.
func discardValue(value io.Reader) error {
	if value == nil {
		return nil
	}
	_, err := io.Copy(io.Discard, value)
	return err
}

// Test holds the rules that decide whether a body is a form or a raw file, when its Content-Type is ambiguous.
type Test struct {
	Names  []string                    // all names that a form may have, besides those of protections
	Once   bool                        // if true, a body that repeats a field name counts as a file
	Enough func(seen, filled Set) bool // reports whether the fields found are enough for a form
}

// Set is a set of field names.
type Set map[string]bool

// IsForm reads all fields of a body and reports whether, by the rules in t, the body is a form and not a raw file.
func (t Test) IsForm(body Reader) bool {
	seen, nonEmpty := Set{}, Set{}
	for {
		f, err := body.Next()
		if err == io.EOF { //nolint:errorlint // never wrapped
			return t.Enough(seen, nonEmpty)
		}
		if err != nil || !slices.Contains(t.Names, f.Name) && !IsProtection(f.Name) || t.Once && seen[f.Name] {
			return false
		}
		seen[f.Name] = true
		value, some, err := PeekNonEmpty(f.Value)
		if err != nil || discardValue(value) != nil {
			return false
		}
		if some && f.Kind == Text {
			nonEmpty[f.Name] = true
		}
	}
}
