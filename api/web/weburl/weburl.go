// Package weburl checks the URLs that clients send: targets of short links and
// addresses of uploads. Its errors never quote a URL, because a mistyped one may
// be a secret and errors are logged.
package weburl

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/idna"

	"ringbin/api/internal/syntax"
	"ringbin/node/origin"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Max is the length of the longest URL in bytes.
const Max = 8192

// Normalize normalises text to a URL, as a browser's address bar would. It trims white space, escapes inner spaces
// and stray percent signs, and puts https:// before a bare host name. It returns an error for clients if the
// result can't be the target of a short link.
func Normalize(text string) (string, error) {
	text = strings.TrimFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || r == '\u200b' || r == '\ufeff' // the last two have no width
	})
	if text == "" {
		return "", urlError("url_missing", "URL cannot be empty", nil)
	}
	if !utf8.ValidString(text) {
		return "", invalidURLError(ErrInvalid)
	}
	if isHostName(text[:hostEnd(text)]) {
		text = "https://" + text
	}
	if scheme, rest, found := strings.Cut(text, "://"); found {
		at := hostEnd(rest)
		text = scheme + "://" + rest[:at] + escapeInvalid(rest[at:])
	}
	if len(text) > Max {
		return "", urlError(errcode.URLTooLong, fmt.Sprintf("The URL has %d bytes, and the limit is %d", len(text), Max), nil)
	}
	_, err := Parse(text)
	return text, invalidURLError(err)
}

// hostEnd returns where the host ends in a URL without its scheme.
func hostEnd(s string) int {
	if at := strings.IndexAny(s, "/?#"); at >= 0 {
		return at
	}
	return len(s)
}

// isHostName reports whether s is a name such as www.example.com, with or without a port. Its last label must
// not be all digits, which rules out IP addresses and version numbers.
func isHostName(s string) bool {
	name, port, hasPort := strings.Cut(s, ":")
	if _, ok := syntax.ParseUint(port, 1<<16-1); hasPort && !ok {
		return false
	}
	ascii, ok := origin.HostToASCII(idna.Lookup, name)
	last := ascii[strings.LastIndexByte(ascii, '.')+1:]
	return ok && len(last) < len(ascii)-1 && strings.Trim(last, "0123456789") != ""
}

// escapeInvalid percent-encodes two things in the path or query of a URL: white space, and percent signs that begin
// no valid escape.
func escapeInvalid(path string) string {
	var b strings.Builder
	for at, r := range path {
		switch {
		case r == '%' && !startsWithPercentEscape(path[at:]):
			b.WriteString("%25")
		case unicode.IsSpace(r) && !unicode.IsControl(r):
			b.WriteString(url.PathEscape(string(r)))
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

func startsWithPercentEscape(s string) bool {
	const length = len("%20")
	return len(s) >= length && strings.Trim(s[1:length], "0123456789abcdefABCDEF") == ""
}

// ErrInvalid is returned by Parse for any text that it rejects.
var ErrInvalid = errors.New("not an absolute http or https URL")

// Parse parses an absolute http or https URL.
func Parse(text string) (*url.URL, error) {
	bare := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
	if len(text) > Max || !utf8.ValidString(text) || strings.ContainsFunc(text, bare) {
		return nil, ErrInvalid
	}
	u, err := url.Parse(text)
	if err != nil {
		return nil, ErrInvalid
	}
	if _, ok := Port(u); !ok || u.Hostname() == "" {
		return nil, ErrInvalid
	}
	return u, nil
}

// Port returns the port that a URL leads to. ok is false if the scheme is
// neither http nor https, or if the port is invalid.
func Port(u *url.URL) (port int64, ok bool) {
	switch u.Scheme {
	case "http":
		port = 80
	case "https":
		port = 443
	default:
		return 0, false
	}
	if u.Port() == "" {
		return port, true
	}
	port, ok = syntax.ParseUint(u.Port(), 1<<16-1)
	return port, ok && port > 0
}

// RejectOwnShortLink returns an error if the URL in `text` is a short link of this server, so that short links can't
// point to each other. `bases` are the URLs under which clients reach the server.
func RejectOwnShortLink(text string, bases ...string) error {
	u, err := Parse(text)
	if err != nil {
		return invalidURLError(err)
	}
	for _, base := range bases {
		b, err := Parse(base)
		if err == nil && sameHost(u, b) && isShortLink(u.Path, b.Path) {
			return urlError("url_own", "URL must not point to a short link of this server", nil)
		}
	}
	return nil
}

func invalidURLError(err error) error {
	if err == nil {
		return nil
	}
	return urlError("url_invalid", "Invalid URL. Must be a valid absolute HTTP(S) URL", err)
}

func urlError(code, text string, err error) error {
	return &storage.Error{Op: "paste69", Kind: storage.KindInvalid, Code: code, Text: text, Err: err}
}

// sameHost reports whether two URLs have the same host and port. It ignores the scheme, because a
// server with both schemes redirects from one to the other.
func sameHost(a, b *url.URL) bool {
	host := func(u *url.URL) string { return strings.TrimSuffix(strings.ToLower(u.Hostname()), ".") }
	portA, _ := Port(a)
	portB, _ := Port(b)
	standard := (portA == 80 || portA == 443) && (portB == 80 || portB == 443)
	return host(a) == host(b) && (portA == portB || standard)
}

func isShortLink(path, prefix string) bool {
	id, found := strings.CutPrefix(path, strings.TrimSuffix(prefix, "/")+"/u/")
	id = strings.TrimSuffix(id, "/")
	return found && id != "" && !strings.Contains(id, "/")
}

// ToASCII converts a URL to ASCII, as HTTP headers require. It converts the host to Punycode (IDNA), because
// clients would not decode a percent-encoded host before the DNS lookup. Elsewhere it percent-encodes only
// spaces and bytes that are not printable ASCII.
func ToASCII(target string) string {
	u, err := url.Parse(target)
	if err == nil && strings.ContainsFunc(u.Host, func(r rune) bool { return r > unicode.MaxASCII }) {
		if host, ok := origin.HostToASCII(idna.Lookup, u.Hostname()); ok {
			target = strings.Replace(target, u.Hostname(), host, 1)
		}
	}
	var b strings.Builder
	for i := range len(target) {
		if ch := target[i]; ch > ' ' && ch < 0x7f {
			b.WriteByte(ch)
		} else {
			fmt.Fprintf(&b, "%%%02X", ch)
		}
	}
	return b.String()
}
