// Package origin compares the web origins that people type with those that browsers send.
package origin

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/idna"
)

var defaultPorts = map[string]string{"http": ":80", "https": ":443"}

// Normalize writes an origin as browsers do (RFC 6454): in lower case and ASCII, and without the default port or a
// trailing slash.
func Normalize(text string) string {
	scheme, address, found := strings.Cut(text, "://")
	scheme = strings.ToLower(scheme)
	if !found {
		return scheme
	}

	address = strings.TrimRight(address, "/")
	defaultPort, isWeb := defaultPorts[scheme]
	if !isWeb { // the host of an extension or an app may have capitals
		return scheme + "://" + address
	}

	address = strings.TrimSuffix(strings.ToLower(address), defaultPort)
	host, port, hasPort := strings.Cut(address, ":")
	if ascii, ok := HostToASCII(idna.Punycode, host); ok {
		host = ascii
	}
	if hasPort {
		host += ":" + port
	}
	return scheme + "://" + host
}

// hostMax is the length in bytes of the longest host name: DNS allows 253 characters.
const hostMax = 253 * utf8.UTFMax

// HostToASCII converts an international host name to Punycode, and reports whether the profile accepts it. It refuses an
// overlong name before the conversion, whose cost grows faster than the length.
func HostToASCII(profile *idna.Profile, host string) (ascii string, ok bool) {
	if len(host) > hostMax {
		return "", false
	}
	ascii, err := profile.ToASCII(host)
	return ascii, err == nil
}

var form = regexp.MustCompile(`^(?:null|\*[\w.:*-]*|[a-z\d*+.-]+://[\w.:*\[\]-]+)$`)

// IsWellFormed reports whether a normalized origin, which may have wildcards, can match a request's Origin header.
func IsWellFormed(normalized string) bool { return form.MatchString(normalized) }

// Matches reports whether an entry of a setting allows the origin that a browser has sent. As in a bucket's CORS rules,
// the entry may have one wildcard.
func Matches(entry, sent string) bool {
	if entry == sent {
		return true
	}

	pattern := patternOf(entry)
	prefix, suffix, hasWildcard := strings.Cut(pattern, "*")
	if !hasWildcard {
		return pattern == sent
	}
	rest, hasPrefix := strings.CutPrefix(sent, prefix)
	return hasPrefix && strings.HasSuffix(rest, suffix)
}

// CanMatch reports whether an entry of a setting is understood as one origin or pattern.
func CanMatch(entry string) bool {
	pattern := patternOf(entry)
	isSeveral := strings.Count(entry, "://") > 1 || strings.Count(pattern, "*") > 1
	return IsWellFormed(pattern) && !isSeveral
}

// loopback matches the hosts of development servers, which rarely have a certificate.
var loopback = regexp.MustCompile(`(?i)^(?:localhost|127\.0\.0\.1|\[::1\])(?:[:/]|$)`)

// patternOf returns the origin that an entry stands for. The entry may be the URL of a page, or lack its scheme.
func patternOf(entry string) string {
	entry = strings.Trim(entry, " \t\r\n\"'")
	if entry == "*" || entry == "null" {
		return entry
	}

	scheme, address, hasScheme := strings.Cut(entry, "://")
	if !hasScheme {
		scheme, address = "https", entry
		if loopback.MatchString(address) {
			scheme = "http"
		}
	}

	if end := strings.IndexAny(address, "/?#"); end >= 0 {
		address = address[:end]
	}
	return Normalize(scheme + "://" + address)
}
