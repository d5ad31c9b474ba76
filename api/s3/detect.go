package s3

import (
	"bytes"
	"encoding/base64"
	"io"
	"net/http"
	"strings"

	"ringbin/api/web/fields"
)

// peekMax is how many bytes of a form HasPostPolicy reads: the most that S3 accepts before the file, with part headers.
const peekMax = formBytesMax + 12<<10

// HasPostPolicy reports whether the start of a multipart form has an S3 signature or POST policy. It replaces r.Body
// by a reader that returns the whole body again.
func HasPostPolicy(r *http.Request) bool {
	var start bytes.Buffer
	body := r.Body
	defer func() {
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(&start, body), body}
	}()
	parts, err := fields.NewMultipartReader(io.TeeReader(io.LimitReader(body, peekMax), &start), r.Header.Get("Content-Type"))
	for err == nil {
		var f *fields.Field
		if f, err = parts.Next(); err == nil && isPolicyField(f) {
			return true
		}
	}
	return false // the API that gets the request reports a malformed form
}

// isPolicyField reports whether only an S3 form can have the field.
func isPolicyField(f *fields.Field) bool {
	switch strings.ToLower(f.Name) {
	case "x-amz-signature", "x-amz-credential", "x-amz-algorithm", "awsaccesskeyid":
		return true
	case "policy": // other forms may use this word, too
		text, _ := io.ReadAll(base64.NewDecoder(base64.StdEncoding, f.Value)) // the start of a policy is enough
		return bytes.Contains(text, []byte(`"conditions"`))
	}
	return false
}
