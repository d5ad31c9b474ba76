package fields

import (
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"strings"
)

// Limits of a multipart body.
const (
	partsMax      = 1000
	partHeaderMax = 64 << 10 // bytes of one part's headers
)

// Parts reads the parts of a multipart form.
type Parts struct {
	parts *multipart.Reader
	body  *meteredReader
	part  *multipart.Part
	seen  int
}

var errNoBoundary = malformed("multipart", "no boundary")

// Multipart reads the parts of a multipart form. contentType holds the boundary.
func Multipart(r io.Reader, contentType string) (*Parts, error) {
	_, params, err := mime.ParseMediaType(contentType)
	if err != nil || params["boundary"] == "" {
		return nil, Invalid(errNoBoundary)
	}
	body := &meteredReader{r: r}
	return &Parts{parts: multipart.NewReader(body, params["boundary"]), body: body}, nil
}

// Next returns the next part.
func (f *Parts) Next() (*Field, error) {
	if f.part != nil {
		if err := skip(f.part); err != nil {
			return nil, err
		}
	}
	// The previous part was read to its end, so the next bytes are headers.
	f.body.metered, f.body.left = true, partHeaderMax
	part, err := f.parts.NextRawPart()
	f.body.metered = false
	if err == io.EOF { // a bare io.EOF is the final boundary; a truncated body gives a wrapped one
		return nil, io.EOF
	}
	if err != nil {
		return nil, hideEOF(err)
	}
	if f.seen++; f.seen > partsMax {
		return nil, malformed("multipart", "above 1000 parts")
	}
	f.part = part
	_, params, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition")) // on an error the part has no name
	name, named := params["filename"]
	return &Field{
		Name: part.FormName(), Value: part, IsFile: named, Filename: unescapeName.Replace(name), ContentType: part.Header.Get("Content-Type"),
	}, nil
}

// unescapeName decodes the percent escapes that browsers and curl put into file names in a form.
var unescapeName = strings.NewReplacer("%22", `"`, "%0D", "\r", "%0A", "\n")

// hideEOF replaces an error that wraps io.EOF, because that looks like the regular
// end of the body.
func hideEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return malformed("multipart", err.Error())
	}
	return err
}

// meteredReader limits the size of a part's headers. While the field metered is true, it fails after `left` bytes.
type meteredReader struct {
	r       io.Reader
	metered bool
	left    int
}

func (m *meteredReader) Read(p []byte) (int, error) {
	if !m.metered {
		return m.r.Read(p)
	}
	if m.left <= 0 {
		return 0, malformed("multipart", "headers above 64 KiB")
	}
	n, err := m.r.Read(p[:min(len(p), m.left)])
	m.left -= n
	return n, err
}
