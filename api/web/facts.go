package web

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"ringbin/storage/access"
)

// referrerMax is how many bytes of a Referer header policies see.
const referrerMax = 1024

// forwardingHeaders show that a request has passed a proxy.
var forwardingHeaders = []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"}

// Proxied knows the peers whose forwarding headers a node believes. If they are `assumed`, the node is behind a
// proxy that the operator has not listed, so a peer on loopback or a private network may be that proxy or a client.
type Proxied interface {
	Proxies() (trusted []netip.Prefix, assumed bool)
}

// Facts returns what the conditions of policies can test about a request. Unlike [ClientAddr], it has no address if it
// cannot be sure: that of a proxy would open a bucket for the intranet to everybody.
func Facts(r *http.Request, node Proxied) access.Facts {
	trusted, assumed := node.Proxies()
	referrer := r.Referer()
	facts := access.Facts{Known: true, Secure: r.TLS != nil, Referrer: strings.ToValidUTF8(referrer[:min(len(referrer), referrerMax)], "\uFFFD")}
	addr := parseAddr(r.RemoteAddr)
	proxied := isTrusted(addr, trusted)
	if r.Header["X-Forwarded-Proto"] != nil {
		facts.Secure = (proxied || facts.Secure) && strings.EqualFold(lastHeaderValue(r.Header, "X-Forwarded-Proto"), "https")
	}
	sure := !slices.ContainsFunc(forwardingHeaders, func(name string) bool { return r.Header[name] != nil })
	if assumed && addr.IsPrivate() {
		sure = false
	}
	if proxied {
		addr = ClientAddr(r, trusted)
		sure = !assumed && !isTrusted(addr, trusted)
	}
	if sure {
		facts.Address = addr.As16()
	}
	return facts
}
