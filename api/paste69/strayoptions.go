package paste69

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"ringbin/api/web/fields"
	"ringbin/storage/errcode"
)

// curl joins all its -d arguments with "&", so options that accompany a file end up before or after its text.

const textStrayOptions = "The body would be stored as a file, including the options at its beginning or end, and without their privacy or expiry. " +
	"Put them in the query, or send a file as application/octet-stream"

// strayProtections has only exact names, because files contain similar ones. Signed URLs often end with "expires".
var strayProtections = []string{"private", "expires_in", "expires_at", "password"}

// tailMax is far more than all options of an upload need.
const tailMax = 1 << 10

// tail keeps the last bytes of a body.
type tail []byte

func (t *tail) add(p []byte) {
	*t = append(*t, p[max(0, len(p)-tailMax):]...)
	*t = slices.Delete(*t, 0, max(0, len(*t)-tailMax))
}

// rejectStrayOptions returns an error if a body that is about to be stored as a file is a form that asks for a
// protection, or has such options joined to it.
func rejectStrayOptions(head, end []byte) error {
	if _, err := rejectProtectedForm(bytes.NewReader(head)); err != nil {
		return err
	}

	if isMislabeledForm(head, end) || isProtectedXML(head, end) {
		return badRequestError(errcode.InvalidBody, textMislabeled, nil)
	}

	if beginsWithProtection(strings.Split(string(head), "&"), strayProtections) || endsWithProtection(end) {
		return badRequestError(errcode.InvalidBody, textStrayOptions, nil)
	}
	return nil
}

var endsInURL = regexp.MustCompile(`://\S*[?#]\S*$`)

// endsWithProtection reports whether options follow a file, of which one asks for a protection. Connection strings and
// OAuth redirects have their own passwords and expiries, so after a URL only "private" counts.
func endsWithProtection(end []byte) bool {
	protections := strayProtections
	if endsInURL.Match(end) {
		protections = []string{"private"}
	}

	parts := strings.Split(string(end), "&")
	slices.Reverse(parts)
	return beginsWithProtection(parts, protections)
}

const textMislabeled = "The body looks like a multipart form, XML fields or misquoted JSON, but would be stored as a file, without its privacy or expiry. " +
	"Correct its Content-Type or quotes, or send a file as application/octet-stream"

var (
	multipartStart = regexp.MustCompile(`(?i)^--\S+\r\nContent-Disposition: form-data;`)
	protectionPart = regexp.MustCompile(`form-data; name="(` + strings.Join(strayProtections, "|") + `)"`)

	// A shell removes the inner quotes of "{"content":"$X"}".
	misquotedStart  = regexp.MustCompile(`^\{\s*'?(` + strings.Join(createFields, "|") + `)'?\s*:`)
	misquotedOption = regexp.MustCompile(`[{,]\s*'?(` + strings.Join(strayProtections, "|") + `)'?\s*:`)
)

// isMislabeledForm reports whether a body has a protection in a format that its type does not name.
func isMislabeledForm(head, end []byte) bool {
	has := func(option *regexp.Regexp) bool { return option.Match(head) || option.Match(end) }
	return multipartStart.Match(head) && has(protectionPart) || misquotedStart.Match(head) && has(misquotedOption)
}

// beginsWithProtection reports whether the first parts are options, of which one asks for a protection. The last part
// is the file. A URL has other parameters too, so it does not count.
func beginsWithProtection(parts, protections []string) bool {
	for _, part := range parts[:len(parts)-1] {
		name, value, isPair := strings.Cut(part, "=")
		switch {
		case !isPair || strings.ContainsAny(part, "\r\n"):
			return false
		case slices.Contains(protections, name) && fields.RequestsProtection(name, value):
			return true
		case !slices.Contains(createFields, name) && !slices.Contains(strayProtections, name):
			return false
		}
	}
	return false
}
