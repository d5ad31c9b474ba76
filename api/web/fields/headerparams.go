package fields

import (
	"errors"
	"mime"
	"net/url"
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
	return &storage.Error{Op: "fields.invalidHeaderError", Kind: storage.KindInvalid, Code: errcode.InvalidBody, Text: WithHeaderAdvice(invalidBody, cause), Err: cause}
}

// WithHeaderAdvice returns an API's message for a malformed form, followed by the [HeaderError] in err if there is one.
func WithHeaderAdvice(message string, err error) string {
	if e, ok := errors.AsType[*HeaderError](err); ok {
		return message + ": " + e.Error()
	}
	return message
}

// headerParams returns the parameters of a Content-Type or Content-Disposition, with names in lower case. Clients that
// build these headers by hand neither quote nor escape values, so it accepts more than the grammar allows. `ok` is
// false if a quote is not closed, or a parameter has two different values.
func headerParams(header string) (params map[string]string, ok bool) {
	_, rest, _ := strings.Cut(header, ";")
	params = map[string]string{}
	for {
		name, after, found := strings.Cut(rest, "=")
		if !found {
			return params, true
		}
		name = strings.ToLower(strings.TrimSpace(name[strings.LastIndexByte(name, ';')+1:]))
		var value string
		if value, rest, ok = cutParamValue(strings.TrimLeft(after, " \t")); !ok {
			return nil, false
		}
		if earlier, twice := params[name]; twice && earlier != value || len(params) == paramsMax {
			return nil, false
		}
		params[name] = value
	}
}

// paramsMax limits the parameters of one header.
const paramsMax = 64

// cutParamValue splits text after the value that it begins with. An unquoted value extends to the next parameter.
func cutParamValue(text string) (value, rest string, ok bool) {
	if quoted, found := strings.CutPrefix(text, `"`); found {
		return cutQuotedValue(quoted)
	}
	end := len(text)
	if first := strings.IndexByte(text, ';'); first >= 0 {
		if next := strings.IndexByte(text[first:], '='); next >= 0 {
			end = strings.LastIndexByte(text[:first+next], ';')
		}
	}
	return strings.TrimRight(text[:end], "; \t"), text[end:], true
}

// paramEnd matches what follows a quoted value. Some clients forget the semicolon before the next one.
var paramEnd = regexp.MustCompile(`^(?:\s*(?:;|$)|\s+(?:file)?name=)`)

// cutQuotedValue reads a value after its opening quote. Only a quote at the end of the parameter closes it, and a
// backslash before an ordinary character stands for itself, as in a Windows path.
func cutQuotedValue(text string) (value, rest string, ok bool) {
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && i+2 < len(text) && strings.IndexByte(`()<>@,;:\"/[]?=`, text[i+1]) >= 0:
			i++
		case c == '"':
			if rest = text[i+1:]; paramEnd.MatchString(rest) {
				return b.String(), rest, true
			}
		}
		b.WriteByte(text[i])
	}
	return "", "", false
}

// fieldName returns the name in a part's Content-Disposition, whose parameters are params.
func fieldName(header string, params map[string]string) string {
	if _, plain := params["name"]; !plain { // urllib3 and mail libraries encode names that are not ASCII (RFC 2231)
		_, params, _ = mime.ParseMediaType(header)
	}
	return params["name"]
}

// DispositionFilename returns the file name in a Content-Disposition, and whether the header has one.
func DispositionFilename(header string) (name string, found bool) {
	params, _ := headerParams(header)
	if name, ok := decodeExtendedValue(params["filename*"]); ok {
		return name, true
	}
	if _, continued := params["filename*0"]; continued || params["filename*0*"] != "" { // mail libraries split long names
		_, params, _ = mime.ParseMediaType(header)
	}
	name, found = params["filename"]
	if strings.HasPrefix(name, "=?") && strings.HasSuffix(name, "?=") { // as in mail headers (RFC 2047)
		words := mime.WordDecoder{CharsetReader: charset.NewReaderLabel}
		if decoded, err := words.DecodeHeader(name); err == nil {
			name = decoded
		}
	}
	return name, found
}

// decodeExtendedValue decodes a value of the form CHARSET'LANGUAGE'ESCAPED (RFC 8187).
func decodeExtendedValue(value string) (text string, ok bool) {
	label, rest, _ := strings.Cut(value, "'")
	_, escaped, found := strings.Cut(rest, "'")
	text, err := url.PathUnescape(escaped)
	if !found || err != nil || KnownCharset(label) == "" {
		return "", false
	}
	return DecodeCharset(text, label), true
}
