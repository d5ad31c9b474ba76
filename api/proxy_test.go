package api

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/node/health"
	"ringbin/testcluster/testenv"
)

func TestWrongLinks(t *testing.T) {
	t.Parallel()
	const own, visitor = "http://127.0.0.1:8080/p", "X-Forwarded-For: 203.0.113.9"
	for _, c := range []struct {
		name, url, headers string
		old, behindTLS     bool // old: HTTP/1.0
		want               string
	}{
		{name: "no proxy", url: own, headers: "Connection: close"},
		{name: "an old client", url: own, old: true},
		{name: "a bare nginx", url: own, headers: "Connection: close", old: true, want: "Host"},
		{name: "a bare nginx that is trusted", url: own, headers: "Connection: close", old: true, behindTLS: true, want: "Host"},
		{name: "its health check", url: "http://127.0.0.1:8080/readyz", headers: "Connection: close", old: true},
		{name: "nginx with Host", url: "http://a.example/p", headers: "Connection: close", old: true, behindTLS: true},
		{name: "no Host for a visitor", url: own, headers: visitor, behindTLS: true, want: "Host"},
		{name: "a visitor on this machine", url: own, headers: "X-Forwarded-For: ::1", behindTLS: true},
		{name: "the host in another header", url: own, headers: visitor + "\nX-Forwarded-Host: a.example", behindTLS: true},
		{name: "a visitor who asks for loopback", url: own, headers: visitor + "\nX-Forwarded-Host: 127.0.0.1", behindTLS: true},
		{name: "a bare Caddy", url: "http://a.example/p", headers: visitor + "\nX-Forwarded-Proto: https", want: "https"},
		{name: "Caddy that is trusted", url: "http://a.example/p", headers: visitor + "\nX-Forwarded-Proto: https", behindTLS: true},
		{name: "a proxy without TLS", url: "http://a.example/p", headers: visitor + "\nX-Forwarded-Proto: http"},
	} {
		r := httptest.NewRequest(http.MethodPost, c.url, nil)
		r.RemoteAddr = "127.0.0.1:50000"
		if c.old {
			r.ProtoMinor = 0
		}
		for line := range strings.SplitSeq(c.headers, "\n") {
			name, value, _ := strings.Cut(line, ": ")
			r.Header.Set(name, value)
		}
		cfg := node.Config{BehindTLS: c.behindTLS}
		if c.behindTLS {
			cfg.TrustedProxies = health.LoopbackNetworks
		}
		if got := checkForwardedURLs(r, cfg); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want a text with %q", c.name, got, c.want)
		}
	}
}

func TestHealthReportsWrongLinks(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	n, _ := openNode(t)
	public := "http://" + n.Addresses().HTTP
	if link := request(t, http.MethodGet, public+"/healthz", "").header.Get("Content-Location"); link != public+"/healthz" {
		t.Errorf("health has the link %q", link)
	}
	for _, c := range []struct {
		visitor string
		wrong   bool
	}{{"127.0.0.1", false}, {"203.0.113.9", true}} {
		request(t, http.MethodGet, public+"/", "", "X-Forwarded-For", c.visitor)
		if err := n.WaitReady(t.Context()); err != nil { // it also checks the node's health
			t.Fatal(err)
		}
		reasons := n.Service().Health().Reasons
		if slices.ContainsFunc(reasons, func(r health.Reason) bool { return r.Code == health.CodeLinks }) != c.wrong {
			t.Errorf("after a visitor from %s: %+v", c.visitor, reasons)
		}
	}
}
