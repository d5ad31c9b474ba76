package web

import (
	"net/http"
	"net/netip"
	"testing"
)

type proxyAt10 struct{ assumed bool }

func (p proxyAt10) Proxies() ([]netip.Prefix, bool) {
	return []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, p.assumed
}

func TestFactsAreSureOrUnknown(t *testing.T) {
	t.Parallel()
	const unknown, proxy, client = "::", "10.0.0.1", "192.0.2.1"
	for _, tt := range []struct {
		peer, header, value, address string
		assumed, secure              bool
	}{
		{peer: client, header: "Accept", address: client},
		{peer: "::ffff:" + client, header: "Accept", address: client},
		{peer: "127.0.0.1", header: "Accept", address: "127.0.0.1"},
		{peer: client, header: "X-Forwarded-For", value: "198.51.100.1", address: unknown},
		{peer: client, header: "Forwarded", value: "for=198.51.100.1", address: unknown},
		{peer: client, header: "X-Forwarded-Proto", value: "https", address: unknown},
		{peer: proxy, header: "X-Forwarded-Proto", value: "https", address: unknown, secure: true},
		{peer: proxy, header: "X-Forwarded-Proto", value: "https, http", address: unknown},
		{peer: proxy, header: "X-Forwarded-For", value: "198.51.100.1, " + client, address: client},
		{peer: proxy, header: "X-Forwarded-For", value: client + ", junk", address: unknown},
		{peer: proxy, header: "X-Forwarded-For", value: "10.0.0.2", address: unknown},
		{peer: proxy, header: "X-Forwarded-For", value: client, assumed: true, address: unknown},
		{peer: "192.168.0.1", header: "Accept", assumed: true, address: unknown},
		{peer: "192.168.0.1", header: "Accept", address: "192.168.0.1"},
		{peer: client, header: "Accept", assumed: true, address: client},
	} {
		got := Facts(&http.Request{RemoteAddr: tt.peer, Header: http.Header{tt.header: {tt.value}}}, proxyAt10{tt.assumed})
		if address := netip.AddrFrom16(got.Address).Unmap().String(); address != tt.address || got.Secure != tt.secure {
			t.Errorf("%+v: address %s, secure %t", tt, address, got.Secure)
		}
	}
}
