package web

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"ringbin/api/internal/syntax"
	"ringbin/node/service/limits"
	"ringbin/storage/errcode"
)

// ParseUint parses a number that has decimal digits only. It returns false if s is not a number, or
// if the number is above limit.
func ParseUint(s string, limit int64) (int64, bool) { return syntax.ParseUint(s, limit) }

// ParsePaging returns the limit and the cursor in a query. The limit must be from 1 to `maximum`, and defaults to
// `standard`. An invalid limit gives KindInvalid.
func ParsePaging(q url.Values, standard, maximum int) (limit int, cursor string, err error) {
	limit = standard
	if q.Has("limit") {
		n, ok := ParseUint(q.Get("limit"), int64(maximum))
		if !ok || n < 1 {
			return 0, "", InvalidFieldsError("web.ParsePaging", errcode.InvalidParameter, Fault{"limit", "integer from 1 to " + strconv.Itoa(maximum)})
		}
		limit = int(n)
	}
	return limit, q.Get("cursor"), nil
}

// idempotencyKeyMax is the greatest length of an Idempotency-Key, in bytes.
const idempotencyKeyMax = 255

// IdempotencyKey returns the Idempotency-Key header, and whether one was sent. ok is false unless
// the header is a single value of 1 to 255 printable ASCII characters.
func IdempotencyKey(h http.Header) (key string, sent, ok bool) {
	values := h.Values("Idempotency-Key")
	if len(values) == 0 {
		return "", false, true
	}
	key = values[0]
	if len(values) > 1 || key == "" || len(key) > idempotencyKeyMax {
		return "", true, false
	}
	for i := range len(key) {
		if key[i] < ' ' || key[i] > '~' {
			return "", true, false
		}
	}
	return key, true, true
}

// setRateLimitHeaders describes the rate limit that has refused a request, or else the one with the fewest requests left.
func setRateLimitHeaders(h http.Header, status int, rec *Record) {
	r := rec.Rate
	if status == http.StatusTooManyRequests {
		r = r.Exceeded(rec.Err)
	}
	if r == (limits.Rate{}) {
		return
	}

	values := [...]string{
		strconv.FormatInt(r.Limit, 10), strconv.FormatInt(r.Remaining, 10), strconv.FormatInt(int64((r.Reset+time.Second-1)/time.Second), 10),
	}
	// Every answer has these headers. Setting them directly, in canonical form, saves the work of
	// Header.Set.
	h["Ratelimit-Limit"], h["Ratelimit-Remaining"], h["Ratelimit-Reset"] = values[0:1:1], values[1:2:2], values[2:3:3]
	if r.Limit == 0 {
		delete(h, "Ratelimit-Limit")
	}
}

// forwardedMax limits how many addresses of X-Forwarded-For are read.
const forwardedMax = 32

// ClientAddr returns the address of the client. Normally that is the remote address of the
// connection. If a trusted proxy sent the request, ClientAddr returns the last address in
// X-Forwarded-For that is not a trusted proxy. A client can forge all addresses to the left of it.
func ClientAddr(r *http.Request, trusted []netip.Prefix) netip.Addr {
	addr := parseAddr(r.RemoteAddr)
	if !isTrusted(addr, trusted) {
		return addr
	}
	hops := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	for n := 0; n < forwardedMax && n < len(hops); n++ {
		hop := parseAddr(strings.TrimSpace(hops[len(hops)-1-n]))
		if !hop.IsValid() {
			return addr
		}
		addr = hop
		if !isTrusted(addr, trusted) {
			return addr
		}
	}
	return addr
}

// IsFromTrustedProxy reports whether a trusted proxy sent a request.
func IsFromTrustedProxy(r *http.Request, trusted []netip.Prefix) bool {
	return isTrusted(parseAddr(r.RemoteAddr), trusted)
}

func isTrusted(a netip.Addr, trusted []netip.Prefix) bool {
	return slices.ContainsFunc(trusted, func(p netip.Prefix) bool { return p.Contains(a) })
}

// parseAddr parses an address with or without a port. It returns the zero Addr
// for anything else.
func parseAddr(s string) netip.Addr {
	if ap, err := netip.ParseAddrPort(s); err == nil {
		return ap.Addr().Unmap().WithZone("")
	}
	a, err := netip.ParseAddr(strings.Trim(s, "[]"))
	if err != nil {
		return netip.Addr{}
	}
	return a.Unmap().WithZone("")
}

// MediaType returns the type and subtype of a Content-Type in lower case,
// without parameters. ok is false if it is malformed.
func MediaType(contentType string) (mediaType string, ok bool) { return syntax.MediaType(contentType) }

// Alphanumeric has the letters and digits of ASCII.
const Alphanumeric = syntax.Digits + syntax.LowerCase + "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

// BaseURL returns "scheme://host" for building absolute links to this node, with the values from [RequestOrigin]. If
// the request has no host (HTTP/1.0), it uses the address that the client connected to.
func BaseURL(r *http.Request, trusted []netip.Prefix, behindTLS bool) string {
	scheme, host := RequestOrigin(r, trusted, behindTLS)
	if host == "" {
		if at, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
			host = at.String()
		}
	}
	return scheme + "://" + host
}

// RequestOrigin returns the scheme and host by which the client reached this node. It takes them from X-Forwarded-Proto
// and X-Forwarded-Host if a trusted proxy sent the request, and from the request itself otherwise.
//
// behindTLS means that a proxy terminates TLS for this node, so the scheme defaults to https. Requests for a
// loopback host still default to http, because clients on this machine bypass that proxy.
func RequestOrigin(r *http.Request, trusted []netip.Prefix, behindTLS bool) (scheme, host string) {
	host = r.Host
	var forwarded string
	if IsFromTrustedProxy(r, trusted) {
		// Use only the last value of each header. The trusted proxy added it; the client may have forged earlier ones.
		forwarded = strings.ToLower(lastHeaderValue(r.Header, "X-Forwarded-Proto"))
		if h := lastHeaderValue(r.Header, "X-Forwarded-Host"); isHost(h) {
			host = h
		}
	}
	switch {
	case forwarded == "http" || forwarded == "https":
		return forwarded, host
	case r.TLS != nil || behindTLS && (!IsLoopbackHost(r.Host) || !IsLoopbackHost(host)):
		return "https", host
	}
	return "http", host
}

// IsLoopbackHost reports whether a URL's host, with or without a port, is localhost or a loopback address.
// Browsers treat such hosts as secure even over plain HTTP.
func IsLoopbackHost(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	if addr, err := netip.ParseAddr(name); err == nil {
		return addr.IsLoopback()
	}
	name = strings.ToLower(name)
	return name == "localhost" || strings.HasSuffix(name, ".localhost")
}

func lastHeaderValue(h http.Header, name string) string {
	values := strings.Join(h.Values(name), ",")
	return strings.TrimSpace(values[strings.LastIndexByte(values, ',')+1:])
}

// hostMax is the longest host name, with a port.
const hostMax = 253 + len(":65535")

// isHost reports whether s can be the host or host:port of a URL.
func isHost(s string) bool { return syntax.ConsistsOf(s, Alphanumeric+"-._:[]") && len(s) <= hostMax }

// HeaderToUTF8 converts a header value to UTF-8. If the value is not valid UTF-8, it is decoded as Latin-1, the
// encoding that browsers and Python use for headers.
func HeaderToUTF8(value string) string {
	if utf8.ValidString(value) {
		return value
	}
	text, _ := charmap.ISO8859_1.NewDecoder().String(value) // every byte is a character
	return text
}
