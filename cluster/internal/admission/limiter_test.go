package admission

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// connFrom is an accepted connection from an address.
type connFrom struct {
	net.Conn
	from net.Addr
}

func (c connFrom) RemoteAddr() net.Addr { return c.from }

// connect returns both ends of a connection from an IP address.
func connect(t *testing.T, from string) (theirs net.Conn, accepted connFrom) {
	t.Helper()
	theirs, ours := net.Pipe()
	t.Cleanup(func() { _ = theirs.Close() })
	return theirs, connFrom{ours, net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(from), 1))}
}

func admit(t *testing.T, l *Limiter, from string) *Conn {
	t.Helper()
	_, accepted := connect(t, from)
	c := l.Admit(t.Context(), accepted)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// lost reports why a connection was closed; nil: it is open.
func lost(c *Conn) error {
	synctest.Wait()
	return context.Cause(c.Context())
}

// A connection is closed a second after it was accepted if nothing came, and
// after 5 s if it only sends slowly.
func TestLateAndSlowConnectionsAreClosed(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name         string
		first, pause time.Duration // before the first byte, and between two
		closed       time.Duration
		why          error
	}{
		{"silent", time.Hour, 0, FirstByteTimeout, errSilent},
		{"late", FirstByteTimeout + time.Millisecond, time.Millisecond, FirstByteTimeout, errSilent},
		{"a byte a second", FirstByteTimeout - time.Millisecond, time.Second, Timeout, errSlow},
		{"silent after the first byte", 0, time.Hour, Timeout, errSlow},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				theirs, accepted := connect(t, "192.0.2.1")
				c := NewLimiter(new(Hosts)).Admit(t.Context(), accepted)
				begin := time.Now()
				go func() {
					for pause := tt.first; ; pause = tt.pause {
						select {
						case <-time.After(pause):
						case <-t.Context().Done():
							return
						}
						if _, err := theirs.Write([]byte{0x16}); err != nil {
							return
						}
					}
				}()
				if _, err := io.Copy(io.Discard, c); err == nil {
					t.Error("the connection ends cleanly")
				}
				if took := time.Since(begin); took != tt.closed {
					t.Errorf("closed after %v, want %v", took, tt.closed)
				}
				if why := lost(c); !errors.Is(why, tt.why) {
					t.Errorf("closed because %v, want %v", why, tt.why)
				}
			})
		})
	}
}

// The limits no longer apply to a connection after Release.
func TestReleasedConnectionStaysOpen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := NewLimiter(new(Hosts))
		theirs, accepted := connect(t, "192.0.2.1")
		c := l.Admit(t.Context(), accepted)
		go func() { _, _ = theirs.Write([]byte("a")) }()
		if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		c.Release()
		for range PerUnknownAddressMax + 1 {
			admit(t, l, "192.0.2.1")
		}
		time.Sleep(time.Hour)
		go func() { _, _ = theirs.Write([]byte("b")) }()
		if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
			t.Error(err)
		}
		_ = c.Close()
		if l.unknown.taken != 0 || len(l.unknown.conns) != 0 {
			t.Errorf("%d places are taken by %d addresses", l.unknown.taken, len(l.unknown.conns))
		}
	})
}

// An address has a limited number of places. Its oldest connection makes way for
// one more, and those of others stay.
func TestSlotsOfOneAddress(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		from  func(i int) string
		other string
	}{
		{"IPv4", func(int) string { return "192.0.2.1" }, "192.0.2.2"},
		{"IPv4 in IPv6", func(i int) string { return []string{"192.0.2.1", "::ffff:192.0.2.1"}[i%2] }, "::ffff:192.0.2.2"},
		{"an IPv6 network", func(i int) string { return fmt.Sprintf("2001:db8::%x", i+1) }, "2001:db8:0:1::1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l := NewLimiter(new(Hosts))
				other := admit(t, l, tt.other)
				var conns []*Conn
				for i := range PerUnknownAddressMax + 1 {
					conns = append(conns, admit(t, l, tt.from(i)))
				}
				for i, c := range append(conns, other) {
					if why := lost(c); errors.Is(why, errDisplaced) != (i == 0) {
						t.Errorf("connection %d: %v", i, why)
					}
				}
			})
		})
	}
}

// Strangers who open ever more connections do not displace a single one from
// elsewhere. A member keeps its place even if each stranger has an address of its
// own.
func TestUnauthenticatedPeersDisplaceEachOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		hosts := new(Hosts)
		hosts.Add("203.0.113.1:8081", "member.example:8081", "2001:db8::1")
		l := NewLimiter(hosts)
		flood := func(addresses int) {
			for i := range 4 * UnknownAddressesMax {
				admit(t, l, fmt.Sprintf("198.18.%d.%d", i%addresses/256, i%addresses%256))
			}
		}
		flood(UnknownAddressesMax / 2)
		members := []*Conn{admit(t, l, "203.0.113.1"), admit(t, l, "2001:db8::1")}
		other := admit(t, l, "192.0.2.1")
		flood(UnknownAddressesMax / 2)
		if why := lost(other); why != nil {
			t.Errorf("a single connection is closed: %v", why)
		}
		flood(4 * UnknownAddressesMax)
		for _, c := range members {
			if why := lost(c); why != nil {
				t.Errorf("member %s: %v", c.RemoteAddr(), why)
			}
		}
		if l.unknown.taken != UnknownAddressesMax {
			t.Errorf("%d strangers have places, want %d", l.unknown.taken, UnknownAddressesMax)
		}
		if beside := admit(t, l, "2001:db8::2"); beside.slots != &l.unknown { // in the network of a member
			t.Error("a stranger takes a member's place")
		}
	})
}

// A Hosts forgets addresses rather than grow without end.
func TestHostsAreLimited(t *testing.T) {
	t.Parallel()
	h := new(Hosts)
	for i := range 2 * hostsMax {
		h.Add(fmt.Sprintf("10.0.%d.%d:8081", i/256, i%256))
	}
	if len(h.ips) != hostsMax || !h.has(netip.MustParseAddr(fmt.Sprintf("10.0.%d.255", 2*hostsMax/256-1))) {
		t.Errorf("%d addresses, want %d with the newest", len(h.ips), hostsMax)
	}
}
