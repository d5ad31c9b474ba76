package httpserver

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"testing"

	"ringbin/node/fairshare"
)

// conns is a listener with connections from given addresses.
type conns struct {
	net.Listener
	from []string
}

func (c *conns) Accept() (net.Conn, error) {
	if len(c.from) == 0 {
		return nil, net.ErrClosed
	}
	here, there := net.Pipe()
	from := net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.from[0]))
	c.from = c.from[1:]
	go func() { _, _ = io.Copy(io.Discard, there) }() // ends when here is closed
	return addressed{here, from}, nil
}

type addressed struct {
	net.Conn
	from net.Addr
}

func (a addressed) RemoteAddr() net.Addr { return a.from }

// TestOneAddressLeavesConnections: an address gets a part of the connections, counted by
// its IPv6 /64. Proxies and programs on this machine have no such part.
func TestOneAddressLeavesConnections(t *testing.T) {
	t.Parallel()
	from := []string{
		"192.0.2.1:1", "192.0.2.1:2", "192.0.2.1:3", "[2001:db8::1]:1", "[2001:db8::2]:1", "[2001:db8::3]:1",
		"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3", "198.51.100.1:1", "198.51.100.1:2", "198.51.100.1:3",
	}
	l := limitConnections(&conns{from: from}, 2*addressShare, []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24")})
	got := map[string]int{}
	var first net.Conn
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if first == nil {
			first = c
		}
		defer func() { _ = c.Close() }()
		got[c.RemoteAddr().(*net.TCPAddr).IP.String()]++ //nolint:errcheck // conns has no others
	}
	for addr, want := range map[string]int{"192.0.2.1": 2, "2001:db8::3": 0, "127.0.0.1": 3, "198.51.100.1": 3} {
		if got[addr] != want {
			t.Errorf("%s got %d connections, want %d", addr, got[addr], want)
		}
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	ll := l
	if leave, ok := ll.open.TryAcquire(fairshare.ClientTenant(netip.MustParseAddr("192.0.2.1")), ll.each, ll.maximum); !ok {
		t.Error("a closed connection still counts")
	} else {
		leave()
	}
}

// TestCrowded checks which connections end with their answer: those of a client or a
// network that has many, and those of all clients when few are left.
func TestCrowded(t *testing.T) {
	t.Parallel()
	open := func(from ...string) (last func() bool) {
		l := limitConnections(&conns{from: from}, 4*addressShare, nil)
		for range from {
			c, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = c.Close() })
			last = func() bool { return AreConnectionsScarce(withConn(t.Context(), tls.Server(c, nil))) }
		}
		return last
	}
	many := func(n int, pattern string) (from []string) {
		for i := range n {
			from = append(from, fmt.Sprintf(pattern, i+1))
		}
		return from
	}
	for _, c := range []struct {
		name string
		from []string
		want bool
	}{
		{"half of what one address may have", many(2, "192.0.2.1:%d"), false},
		{"more than half", many(3, "192.0.2.1:%d"), true},
		{"half of what a /48 may have", many(8, "[2001:db8:0:%x00::1]:1"), false},
		{"more than half of a /48", many(9, "[2001:db8:0:%x00::1]:1"), true},
		{"three quarters of all", many(24, "192.0.2.%d:1"), false},
		{"more than three quarters", many(25, "192.0.2.%d:1"), true},
		{"this machine", append(many(25, "192.0.2.%d:1"), "127.0.0.1:1"), false},
	} {
		if got := open(c.from...)(); got != c.want {
			t.Errorf("%s: %t", c.name, got)
		}
	}
	if AreConnectionsScarce(t.Context()) {
		t.Error("a request without a connection of the public port")
	}
}
