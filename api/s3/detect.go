package s3

import (
	"bytes"
	"encoding/base64"
	"io"
	"net/http"
	"regexp"
	"strings"

	"ringbin/api/web/fields"
)

// peekMax is how many bytes of a form decide its API: the most that S3 accepts before the file, with part headers.
const peekMax = formBytesMax + 12<<10

// HasPostPolicy reports whether the start of a multipart form has an S3 signature or POST policy. It replaces r.Body
// by a reader that returns the whole body again.
func HasPostPolicy(r *http.Request) bool {
	start, restore := peekBody(r)
	defer restore()
	parts, err := fields.NewMultipartReader(start, r.Header.Get("Content-Type"))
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

// peekBody returns a reader of the start of a request's body. After restore, r.Body returns the whole body again.
func peekBody(r *http.Request) (start io.Reader, restore func()) {
	var seen bytes.Buffer
	body := r.Body
	return io.TeeReader(io.LimitReader(body, peekMax), &seen), func() {
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(&seen, body), body}
	}
}

// actionFormMax is the size of the largest form that may be for another service. STS takes tokens of up to 100,000
// characters. The body of a larger request stays unread, so that it can be refused before the client sends it.
const actionFormMax = 512 << 10

// actionField matches an action of STS, or any action with the version of its API, in Amazon's query protocol.
var actionField = regexp.MustCompile(`&Action=AssumeRole|&Action=[A-Z].*&Version=\d{4}-\d\d-\d\d&|&Version=\d{4}-\d\d-\d\d&(?:.*&)?Action=[A-Z]`)

// IsActionForm reports whether a request is a form for another of Amazon's services, such as STS. Such a request has no
// signature if it carries an identity token, which must not become a paste.
func IsActionForm(r *http.Request) bool {
	if !isFormAtRoot(r) || r.ContentLength <= 0 || r.ContentLength > actionFormMax {
		return false
	}
	start, restore := peekBody(r)
	defer restore()
	text, _ := io.ReadAll(start) // the API that gets the request reports a broken body
	form := strings.TrimSpace(string(text))
	return !strings.ContainsAny(form, " \n") && actionField.MatchString("&"+form+"&")
}

func isFormAtRoot(r *http.Request) bool {
	return r.Method == post && r.URL.Path == "/" && strings.HasPrefix(r.Header.Get("Content-Type"), "application/x-www-form-urlencoded")
}
