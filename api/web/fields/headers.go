package fields

import (
	"errors"
	"mime"
	"regexp"
	"strings"

	"golang.org/x/net/html/charset"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// HeaderError describes a header of a multipart form, or of one of its parts, that can't be understood.
type HeaderError struct {
	Header string
	Want   string // describes a valid value
}

// Error returns the message for clients.
func (e *HeaderError) Error() string { return "the header " + e.Header + " must be " + e.Want }

func invalidHeaderError(header, want string) error {
	cause := &HeaderError{Header: header, Want: want}
	return &storage.Error{Op: "fields.invalidHeaderError", Kind: storage.KindInvalid, Code: errcode.InvalidBody, Text: WithAdvice(invalidBody, cause), Err: cause}
}

// WithAdvice returns an API's message for a malformed form, followed by the [HeaderError] or the limit in err if there is one.
func WithAdvice(message string, err error) string {
	if e, ok := errors.AsType[*HeaderError](err); ok {
		return message + ": " + e.Error()
	}
	if e, ok := errors.AsType[limitError](err); ok {
		return message + ": " + e.Error()
	}
	return message
}

// CheckContentType returns a [HeaderError] if a Content-Type names a charset that [Charset] cannot read.
func CheckContentType(contentType string) error {
	if _, _, err := mime.ParseMediaType(contentType); err != nil && namesCharset.MatchString(contentType) {
		return invalidHeaderError("Content-Type", `of the form TYPE; charset=NAME, with quotes around any value that has spaces or punctuation`)
	}
	return nil
}

// Disposition holds the parameters of a Content-Disposition.
type Disposition struct {
	Name, Filename string
	IsFile         bool // it has a file name, which may be empty
}

// extendedParam captures the name and the value of a parameter such as filename* (RFC 8187). It also matches quoted
// strings, without captures, so that nothing in them counts as a parameter.
var extendedParam = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|;\s*((?:file)?name)\*(?:0\*)?\s*=\s*("[^"]*"|[^;]*)`)

// lacksEscapes matches an unquoted value that is not a token (RFC 2045). encodeURIComponent leaves parentheses in it.
var lacksEscapes = regexp.MustCompile(`^[^"]*([^!-~]|[()<>@,:\\/\[\]?=])`)

// ParseDisposition parses a Content-Disposition. It returns a [HeaderError] unless it can read both names.
func ParseDisposition(header string) (Disposition, error) {
	malformed := func(want string) (Disposition, error) {
		return Disposition{}, invalidHeaderError("Content-Disposition", want)
	}

	_, params, err := mime.ParseMediaType(header)

	// The library names no cause, and reports no error if it drops an extended parameter.
	for _, match := range extendedParam.FindAllStringSubmatch(strings.ToLower(header), -1) {
		name, value := match[1], strings.TrimSpace(match[2])
		if name == "" {
			continue
		}

		label, _, _ := strings.Cut(strings.TrimPrefix(value, `"`), "'")
		_, wasRead := params[name]
		isDropped := err == nil && (!wasRead || label != "utf-8" && label != "us-ascii")
		if isDropped || err != nil && lacksEscapes.MatchString(value) {
			return malformed(`in UTF-8 with percent escapes where it has the parameter filename* or name*, also for spaces and parentheses, ` +
				`as in filename*=UTF-8''caf%C3%A9%20%281%29.txt`)
		}
	}
	if err != nil {
		return malformed(`of the form: form-data; name="NAME"; filename="FILE", with each parameter once, and %22 for a quote in a name`)
	}

	d := Disposition{Name: params["name"]}
	d.Filename, d.IsFile = params["filename"]

	// .NET writes a name that is not ASCII as mail headers do (RFC 2047).
	if strings.HasPrefix(d.Filename, "=?") && strings.HasSuffix(d.Filename, "?=") {
		words := mime.WordDecoder{CharsetReader: charset.NewReaderLabel}
		if d.Filename, err = words.DecodeHeader(d.Filename); err != nil {
			return malformed("one whose file name is in UTF-8")
		}
	}
	return d, nil
}
