package fields

import (
	"encoding/base64"
	"io"
	"mime/quotedprintable"
	"slices"
	"strings"
)

const transferEncoding = "Content-Transfer-Encoding"

// unencoded are the values of the header, standard or not, by which clients say that a part needs no decoding.
var unencoded = []string{"", "binary", "8bit", "7bit", "8-bit", "7-bit", "identity", "none", "text"}

// decodeTransfer returns a reader of a part's value without its Content-Transfer-Encoding. An unknown encoding fails
// only when the value is read, so that it does not matter in a part that the caller ignores.
func decodeTransfer(part io.Reader, encoding string) io.Reader {
	d := &transferDecoder{source: errorRecorder{r: part}}
	switch encoding = strings.ToLower(strings.Trim(encoding, `"; `)); {
	case slices.Contains(unencoded, encoding), KnownCharset(encoding) != "": // some clients send a charset here
		return part
	case encoding == "base64":
		d.decoded = base64.NewDecoder(base64.StdEncoding, &d.source)
	case encoding == "quoted-printable":
		d.decoded = quotedprintable.NewReader(&d.source)
	}
	return d
}

// transferDecoder reports a value that can't be decoded as a fault of the header.
type transferDecoder struct {
	source  errorRecorder
	decoded io.Reader // nil if the encoding is unknown
}

// Read implements io.Reader.
func (d *transferDecoder) Read(p []byte) (int, error) {
	if d.decoded == nil {
		return 0, invalidHeaderError(transferEncoding, "binary, 8bit, 7bit, base64 or quoted-printable")
	}
	n, err := d.decoded.Read(p)
	switch {
	case d.source.err != nil:
		return n, d.source.err
	case err != nil && err != io.EOF:
		return n, invalidHeaderError(transferEncoding, "the encoding that its part really has")
	}
	return n, err
}

// errorRecorder remembers why reading failed, which a decoder would not tell apart from invalid input.
type errorRecorder struct {
	r   io.Reader
	err error
}

// Read implements io.Reader.
func (e *errorRecorder) Read(p []byte) (int, error) {
	n, err := e.r.Read(p)
	if err != nil && err != io.EOF {
		e.err = err
	}
	return n, err
}
