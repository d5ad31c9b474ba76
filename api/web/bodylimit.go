package web

import (
	"io"
	"net/http"

	"ringbin/storage"
)

// BodyLimit is the largest request body of a route. Every route declares one. A handler may apply a lower limit, for
// example to anonymous clients, but it can't read more.
type BodyLimit struct {
	// Content returns the limit in bytes that error messages name. It is a function because most limits are settings.
	Content func() int64
	// Framing is how many more bytes a body may have, for a form's other fields and its encoding.
	Framing int64
}

// Limits that many routes have.
var (
	NoBody    = FixedLimit(0) // the handler ignores the body
	SmallBody = FixedLimit(JSONMax)
)

// FormFraming is the [BodyLimit.Framing] of a form that uploads a file.
const FormFraming = 1 << 20

// FixedLimit returns a limit that no setting changes.
func FixedLimit(bytes int64) BodyLimit { return BodyLimit{Content: func() int64 { return bytes }} }

// Bytes returns the size of the largest body.
func (l BodyLimit) Bytes() int64 { return l.Content() + l.Framing }

// Enforce calls handle while r.Body fails with KindTooLarge beyond the limit. If Content-Length exceeds the limit,
// the first read fails. The request is not rejected earlier, because each API defines which of several errors a
// client gets. If handle then fails with another kind of error, such as a malformed form, Enforce returns the cause instead.
//
// Every route outside S3 passes through Enforce, so it also applies [CheckHeaders], for the API and route in the request's [Record],
// and refuses a write with a malformed query.
func (l BodyLimit) Enforce(r *http.Request, handle func() error) error {
	rec := RecordOf(r)
	if err := CheckHeaders(r, rec.Dialect, rec.Route); err != nil {
		return err
	}
	if err := checkQuery(r, rec.Dialect); err != nil {
		return err
	}
	verified, _ := r.Body.(*verifiedBody)
	err := l.enforceSize(r, handle)
	if err != nil && verified != nil && verified.err != nil {
		return verified.err
	}
	return err
}

func (l BodyLimit) enforceSize(r *http.Request, handle func() error) error {
	if r.Body == nil || r.Body == http.NoBody {
		return handle()
	}
	content := l.Content()
	body := &cappedBody{ReadCloser: r.Body, content: content, left: content + l.Framing}
	if r.Header.Get("Content-Encoding") != "" {
		body.left = maxCompressedSize(body.left)
	}
	if r.ContentLength > body.left {
		body.left = -1
	}
	r.Body = body
	err := handle()
	if err != nil && body.err != nil && storage.KindOf(err) == storage.KindInvalid {
		return body.err
	}
	return err
}

// cappedBody is a request body that fails after `left` more bytes.
type cappedBody struct {
	io.ReadCloser

	content int64 // the limit that the error names
	left    int64 // negative once the body is known to be too large
	err     error // set once Read has returned it
}

// Read implements io.Reader. It returns all bytes within the limit before the error, so that a buffered reader
// can still reach an earlier fault, or the end of a form.
func (b *cappedBody) Read(p []byte) (n int, err error) {
	if b.left >= 0 {
		n, err = b.ReadCloser.Read(p[:min(int64(len(p)), b.left+1)])
		if b.left -= int64(n); b.left >= 0 {
			return n, err
		}
		n--
	}
	b.err = tooLargeError("web.Enforce", b.content, -1)
	return n, b.err
}
