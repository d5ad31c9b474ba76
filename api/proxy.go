package api

import (
	"net/http"
	"net/netip"
	"strings"

	"ringbin/api/web"
	"ringbin/node"
)

// detectProxyMistakes detects a misconfigured reverse proxy: one whose visitors get links with the wrong
// scheme or host. It records such requests for the node's health report. It also sets
// Content-Location on /healthz, which "ringbin doctor" compares with the URL that it requested.
func detectProxyMistakes(s *node.Service, w http.ResponseWriter, r *http.Request) {
	cfg := s.Config()
	if r.URL.Path == "/healthz" {
		w.Header().Set("Content-Location", web.BaseURL(r, cfg.TrustedProxies, cfg.BehindTLS)+r.URL.Path)
	}
	if why := checkForwardedURLs(r, cfg); why != "" {
		s.ReportWrongLinks(web.ClientAddr(r, nil), why)
	}
}

// checkForwardedURLs checks whether the absolute URLs generated for a proxied request would have the wrong scheme or
// host. It returns a description of the problem, or "" if there is none or the request shows no sign of a proxy.
// The description never quotes the request, because clients control its headers.
func checkForwardedURLs(r *http.Request, cfg node.Config) string {
	// By default, nginx adds no X-Forwarded-For header. But it sends HTTP/1.0 with "Connection: close", which
	// other HTTP/1.0 clients have no reason to send.
	plain := !r.ProtoAtLeast(1, 1) && r.Header.Get("Connection") == "close"
	forwarded := len(r.Header["X-Forwarded-For"]) > 0
	if !plain && !forwarded || isHealthPath(r.URL.Path) || isMinIOHealth(r) { // answers to health checks contain no links
		return ""
	}
	scheme, host := web.RequestOrigin(r, cfg.TrustedProxies, cfg.BehindTLS)
	switch {
	case scheme == "http" && !web.IsFromTrustedProxy(r, cfg.TrustedProxies) && strings.EqualFold(r.Header.Get("X-Forwarded-Proto"), "https"):
		return "clients connect over https but get http links, because the node does not trust the proxy"
	case web.IsLoopbackHost(r.Header.Get("X-Forwarded-Host")): // no fault: the visitor itself asked for a loopback host
	case web.IsLoopbackHost(host) && (!forwarded || isForwardedFromRemote(r)):
		return "clients get links to a loopback address such as 127.0.0.1, because the proxy does not forward the Host header"
	}
	return ""
}

// anyHost contains all addresses.
var anyHost = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}

// isForwardedFromRemote reports whether the first address of X-Forwarded-For is another machine. The result is
// only used for a warning to the operator, so the header is trusted from any sender.
func isForwardedFromRemote(r *http.Request) bool { return !web.ClientAddr(r, anyHost).IsLoopback() }
