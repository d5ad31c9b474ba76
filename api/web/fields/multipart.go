package fields

import (
	"encoding/base64"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"slices"
	"strings"
)

// Limits of a multipart body.
const (
	PartsMax        = 1000
	partHeaderMax   = 64 << 10 // bytes of one part's headers
	boundaryLineMax = 80       // bytes of dashes and white space around the final boundary
)

// Parts reads the parts of a multipart form.
type Parts struct {
	parts *multipart.Reader
	body  *meteredReader
	part  *multipart.Part
	seen  int
	files [filesNamedMax]*Field // the first parts that hold a file; an array keeps the type comparable
	// delimiter is the line that starts a part.
	delimiter string
	charset   string // that the form's Content-Type declares
}

// NewMultipartReader reads the parts of a multipart form. contentType holds the boundary.
func NewMultipartReader(r io.Reader, contentType string) (*Parts, error) {
	_, params, err := mime.ParseMediaType(contentType)
	if err != nil {
		return nil, invalidHeaderError("Content-Type", `of the form: multipart/form-data; boundary="BOUNDARY", with the quotes`)
	}
	boundary := params["boundary"]
	if boundary == "" {
		return nil, invalidHeaderError("Content-Type", "multipart/form-data with one boundary")
	}

	body := &meteredReader{r: r, tailMax: len(boundary) + boundaryLineMax}
	return &Parts{parts: multipart.NewReader(body, boundary), body: body, delimiter: "--" + boundary, charset: Charset(contentType)}, nil
}

// Next returns the next part.
func (f *Parts) Next() (*Field, error) {
	if f.part != nil {
		if err := discardValue(f.part); err != nil {
			return nil, err
		}
	}
	// The previous part was read to its end, so the next bytes are headers.
	f.body.metered, f.body.left = true, partHeaderMax
	part, err := f.parts.NextRawPart()
	f.body.metered = false
	switch {
	case err == io.EOF, f.body.ended && errors.Is(err, io.ErrUnexpectedEOF) && f.endsWithDelimiter(): //nolint:errorlint // a wrapped one is a failure
		return nil, io.EOF
	case f.body.exceeded, errors.Is(err, multipart.ErrMessageTooLarge): // a header that was cut short may look malformed
		return nil, longPartHeadersError()
	case f.hasOtherBoundary(err):
		return nil, invalidHeaderError("Content-Type", "multipart/form-data with the boundary that precedes each part of the body")
	case f.body.ended && errors.Is(err, io.ErrUnexpectedEOF):
		return nil, malformedError("multipart", "no final boundary")
	case errors.Is(err, io.EOF): // a wrapped one would look like the end of the form
		return nil, malformedError("multipart", err.Error())
	case err != nil:
		return nil, err
	}
	if f.seen++; f.seen > PartsMax {
		return nil, tooManyPartsError()
	}
	f.part = part

	field, err := f.readHeaders(part)
	if err != nil {
		return nil, err
	}
	if free := slices.Index(f.files[:], nil); free >= 0 && field.HoldsFile() {
		f.files[free] = field
	}
	return field, nil
}

// readHeaders returns the field that the headers of a part describe.
func (f *Parts) readHeaders(part *multipart.Part) (*Field, error) {
	disposition, err := ParseDisposition(part.Header.Get("Content-Disposition"))
	if err != nil {
		return nil, err
	}
	filename, err := DecodeName(unescapeName.Replace(disposition.Filename), f.charset)
	if err != nil {
		return nil, err
	}

	contentType := part.Header.Get("Content-Type")
	if err := CheckContentType(contentType); err != nil {
		return nil, err
	}

	value, err := decodeTransfer(part)
	if err != nil {
		return nil, err
	}
	return &Field{Name: disposition.Name, Value: value, IsFile: disposition.IsFile, Filename: filename, ContentType: contentType}, nil
}

const transferEncoding = "Content-Transfer-Encoding"

// decodeTransfer returns a reader of a part's value without its Content-Transfer-Encoding.
func decodeTransfer(part *multipart.Part) (io.Reader, error) {
	switch strings.ToLower(part.Header.Get(transferEncoding)) {
	case "", "binary", "8bit", "7bit":
		return part, nil
	case "base64":
		return decodedPart{part: part, decoder: base64.NewDecoder(base64.StdEncoding, part)}, nil
	case "quoted-printable":
		return decodedPart{part: part, decoder: quotedprintable.NewReader(part)}, nil
	}
	return nil, invalidHeaderError(transferEncoding, "binary, 8bit, 7bit, base64 or quoted-printable")
}

// decodedPart reports a value that can't be decoded as a fault of the header.
type decodedPart struct{ part, decoder io.Reader }

// Read implements io.Reader.
func (d decodedPart) Read(p []byte) (int, error) {
	n, err := d.decoder.Read(p)
	if err == nil || err == io.EOF {
		return n, err
	}

	if err := discardValue(d.part); err != nil {
		return n, err // the decoder has failed because the body has
	}
	return n, invalidHeaderError(transferEncoding, "the encoding that its part really has")
}

// hasOtherBoundary reports whether the body ends like a form, although the search for its first boundary failed with
// err. mime/multipart wraps the error only during that search.
func (f *Parts) hasOtherBoundary(err error) bool {
	return f.seen == 0 && f.body.ended && errors.Is(errors.Unwrap(err), io.ErrUnexpectedEOF) && strings.Contains(string(f.body.tail), "--")
}

// unescapeName decodes the percent escapes that browsers and curl put into file names in a form.
var unescapeName = strings.NewReplacer("%22", `"`, "%0D", "\r", "%0A", "\n")

// endsWithDelimiter reports whether the body ends with the final boundary. It also accepts a last line
// with an ordinary boundary, which hand-written clients send.
func (f *Parts) endsWithDelimiter() bool {
	tail := string(f.body.tail)
	line := strings.TrimRight(tail, " \t\r\n")
	return strings.HasSuffix(line, f.delimiter+"--") || strings.HasSuffix(line, f.delimiter) && strings.HasSuffix(tail, "\n")
}

// meteredReader limits the size of a part's headers. While the field metered is true, it fails after `left` bytes.
// It reports the end of the body as io.ErrUnexpectedEOF, because mime/multipart would take an io.EOF
// within a part's headers for the end of the form.
type meteredReader struct {
	r        io.Reader
	metered  bool
	left     int
	ended    bool
	exceeded bool   // it has failed because of the limit
	tail     []byte // the last bytes that were read, up to tailMax
	tailMax  int
}

func (m *meteredReader) Read(p []byte) (int, error) {
	if m.metered {
		if m.left <= 0 {
			m.exceeded = true
			return 0, longPartHeadersError()
		}
		p = p[:min(len(p), m.left)]
	}
	n, err := m.r.Read(p)
	m.left -= n
	last := p[max(n-m.tailMax, 0):n]
	m.tail = append(slices.Delete(m.tail, 0, max(len(m.tail)+len(last)-m.tailMax, 0)), last...)
	if err == io.EOF { // a wrapped one is a failure
		m.ended, err = true, io.ErrUnexpectedEOF
	}
	return n, err
}
