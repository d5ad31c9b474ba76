package paste69

import (
	"bytes"
	"errors"
	"io"
	"strings"

	"ringbin/api/web"
	"ringbin/api/web/fields"
)

// An S3 form upload reaches this API if its URL names no bucket, or if its signature follows a large file. It is
// refused, so that a possibly private file does not become a paste.

// isBucketField reports whether a form field is one that only S3 form uploads have.
func isBucketField(name string) bool {
	return strings.EqualFold(name, "x-amz-signature") || strings.EqualFold(name, "AWSAccessKeyId")
}

func bucketFormError() error { return badRequestError("form_for_bucket", textBucket, nil) }

// newBucketFormRejecter returns a reader of the unchanged body, which fails before its end if the body is an S3 form
// upload, or a form whose headers can't be read.
func newBucketFormRejecter(body io.ReadCloser, contentType string) io.ReadCloser {
	if mediaType, _ := web.MediaType(contentType); mediaType != "multipart/form-data" {
		return body
	}
	s := &formScanner{Closer: body, body: stickyReader{r: body}}
	if strings.Contains(strings.ToLower(contentType), "boundary") { // without one, there are no fields
		s.parts, s.refusal = fields.NewMultipartReader(io.TeeReader(&s.body, &s.scanned), contentType)
	}
	return s
}

// formScanner passes a multipart body through while it checks the names of the fields.
type formScanner struct {
	io.Closer

	body    stickyReader
	parts   *fields.Parts // nil after the last field, or once the body has turned out not to be a valid form
	value   io.Reader     // of the current field; nil between fields
	scanned bytes.Buffer  // what the parser has consumed and Read has not yet returned
	refusal error
}

// lookahead is how far the parser stays ahead of Read. It exceeds the parser's own buffer, so that each field is
// checked before the last byte of the body is returned.
const lookahead = 32 << 10

// Read implements io.Reader.
func (s *formScanner) Read(p []byte) (int, error) {
	for s.parts != nil && s.scanned.Len() < 2*lookahead {
		s.advance()
	}
	switch {
	case s.refusal != nil:
		return 0, s.refusal
	case s.parts != nil:
		return s.scanned.Read(p[:min(len(p), lookahead)])
	case s.scanned.Len() > 0:
		return s.scanned.Read(p)
	}
	return s.body.Read(p)
}

// advance parses the headers of the next field, or a piece of the current value.
func (s *formScanner) advance() {
	if s.value != nil {
		if _, err := io.CopyN(io.Discard, s.value, lookahead); err != nil {
			s.value = nil // unless the value has ended, Next fails too
		}
		return
	}
	f, err := s.parts.Next()
	_, isUnreadable := errors.AsType[*fields.HeaderError](err)
	switch {
	case isUnreadable:
		s.parts, s.refusal = nil, err
	case err != nil:
		s.parts = nil
	case isBucketField(f.Name):
		s.parts, s.refusal = nil, bucketFormError()
	default:
		s.value = f.Value
	}
}

// stickyReader repeats its first error. net/http reports a truncated body only once, and the parser may have
// consumed that error.
type stickyReader struct {
	r   io.Reader
	err error
}

// Read implements io.Reader.
func (s *stickyReader) Read(p []byte) (n int, err error) {
	if s.err == nil {
		n, s.err = s.r.Read(p)
	}
	return n, s.err
}
