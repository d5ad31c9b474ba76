package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/cluster/internal/admission"
	"ringbin/testcluster/testenv"
)

// pipeListener is a net.Listener in memory.
type pipeListener struct {
	conns chan net.Conn
	once  sync.Once
	done  chan struct{}
}

func newPipeListener() *pipeListener {
	return &pipeListener{conns: make(chan net.Conn), done: make(chan struct{})}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

func (*pipeListener) Addr() net.Addr { return idAddr("pipe") }

func (l *pipeListener) dial(t *testing.T) net.Conn {
	t.Helper()
	return l.dialFrom(t, "192.0.2.1:1")
}

// dialFrom dials from an address with a port.
func (l *pipeListener) dialFrom(t *testing.T, addr string) net.Conn {
	t.Helper()
	ours, theirs := net.Pipe()
	t.Cleanup(func() { _ = ours.Close() })
	l.conns <- connFrom{theirs, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(addr))}
	return ours
}

// connFrom is an accepted connection from an address.
type connFrom struct {
	net.Conn
	from net.Addr
}

func (c connFrom) RemoteAddr() net.Addr { return c.from }

// muxTest is the mux of node-a, in memory, and a member that dials it.
type muxTest struct {
	l      *pipeListener
	id     *Identity
	mux    *Mux
	member *Identity
}

func newMuxTest(t *testing.T) *muxTest {
	t.Helper()
	trust := mustTrust(t, secretLine(1))
	m := &muxTest{l: newPipeListener(), id: mustIssue(t, trust, "node-a"), member: mustIssue(t, trust, "node-b")}
	m.mux = NewMux(m.l, m.id, slog.New(slog.DiscardHandler))
	t.Cleanup(func() {
		if err := m.mux.Close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

// dial dials as the member and finishes its side of the handshake.
func (m *muxTest) dial(t *testing.T, alpn string) *tls.Conn {
	t.Helper()
	c := tls.Client(m.l.dial(t), m.member.ClientTLS("node-a", alpn))
	if err := c.HandshakeContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c
}

// drain reads until the other side closes the connection.
func drain(c net.Conn) error {
	_, err := io.Copy(io.Discard, c)
	_ = c.Close()
	return err
}

// Each connection goes to the listener of its protocol, and carries the id of
// the node that dialed.
func TestMuxRoutes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMuxTest(t)
		for range 3 {
			for alpn, lane := range map[string]net.Listener{ALPNRaft: m.mux.RaftListener(), ALPNPeer: m.mux.PeerListener()} {
				c := m.dial(t, alpn)
				go func() { _, _ = c.Write([]byte(alpn)) }()
				got, err := lane.Accept()
				if err != nil {
					t.Fatal(err)
				}
				b := make([]byte, len(alpn))
				if _, err := io.ReadFull(got, b); err != nil || string(b) != alpn {
					t.Errorf("%q in lane %s: %v", b, alpn, err)
				}
				tc, ok := got.(*Conn)
				if !ok {
					t.Fatalf("%T in lane %s", got, alpn)
				}
				if id, ok := PeerID(tc.ConnectionState()); !ok || id != "node-b" {
					t.Errorf("lane %s: the peer is %q", alpn, id)
				}
				go func() { _ = drain(c) }()
				_ = got.Close()
			}
		}
		if m.mux.PeerListener().Addr().String() != "pipe" {
			t.Errorf("address %s", m.mux.PeerListener().Addr())
		}
	})
}

// A client that is not a member reaches no listener, and is disconnected in
// time.
func TestMuxUnauthenticatedPeers(t *testing.T) {
	t.Parallel()
	stranger := mustIssue(t, mustTrust(t, secretLine(1)), "node-b")
	for name, call := range map[string]func(*muxTest, net.Conn) error{
		"no certificate": func(m *muxTest, c net.Conn) error {
			config := m.member.ClientTLS("node-a", ALPNPeer)
			config.Certificates = nil
			return drain(tls.Client(c, config))
		},
		"a strange CA": func(_ *muxTest, c net.Conn) error {
			config := stranger.ClientTLS("", ALPNPeer)
			config.VerifyConnection = nil
			return drain(tls.Client(c, config))
		},
		"another protocol": func(m *muxTest, c net.Conn) error {
			return drain(tls.Client(c, m.member.ClientTLS("node-a", "h2")))
		},
		"no TLS": func(_ *muxTest, c net.Conn) error {
			go func() { _, _ = c.Write([]byte("GET / HTTP/1.1\r\n\r\n")) }()
			return errors.Join(drain(c), errors.New("cut off"))
		},
		"silence": func(_ *muxTest, c net.Conn) error {
			return errors.Join(drain(c), errors.New("cut off"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				m := newMuxTest(t)
				begin := time.Now()
				if err := call(m, m.l.dial(t)); err == nil {
					t.Error("the connection ends cleanly")
				}
				if took := time.Since(begin); took > admission.Timeout {
					t.Errorf("cut off after %v", took)
				}
				synctest.Wait()
				for alpn, l := range m.mux.lanes {
					if len(l.conns) > 0 {
						t.Errorf("lane %s has a stranger", alpn)
					}
				}
			})
		})
	}
}

// A TLS client that offers no protocol reaches no listener either.
func TestMuxNoProtocol(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMuxTest(t)
		config := m.member.ClientTLS("node-a", "")
		config.NextProtos = nil
		if err := drain(tls.Client(m.l.dial(t), config)); err != nil && !errors.Is(err, io.EOF) {
			t.Log(err)
		}
		synctest.Wait()
		for alpn, l := range m.mux.lanes {
			if len(l.conns) > 0 {
				t.Errorf("lane %s has it", alpn)
			}
		}
	})
}

// A member finishes its handshake within a second while strangers hold as many
// connections as they can: silent ones, and some that send a byte a second. It
// is no matter whether the member's address is known, or is one of the
// strangers'.
func TestMuxUnauthenticatedPeersHoldConnections(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, tt := range []struct {
		name, from string
		known      bool
	}{
		{"a member", "192.0.2.1:1", true},
		{"a new node", "192.0.2.1:1", false},
		{"a member at an address of strangers", "198.51.100.7:1", true},
		{"a new node at an address of strangers", "198.51.100.7:1", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				m := newMuxTest(t)
				if tt.known {
					m.id.Hosts().Add(tt.from)
				}
				var strangers sync.WaitGroup
				defer strangers.Wait()
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				for i := range 2 * admission.UnknownAddressesMax {
					strangers.Go(func() { m.l.hold(ctx, fmt.Sprintf("198.51.100.%d:1", i%100), i%2 == 0) })
				}
				time.Sleep(admission.Timeout/2 + time.Microsecond) // not at an instant at which strangers act
				for range 20 {
					late := time.AfterFunc(time.Second, func() { _ = m.mux.PeerListener().Close() })
					c := tls.Client(m.l.dialFrom(t, tt.from), m.member.ClientTLS("node-a", ALPNPeer))
					if err := c.HandshakeContext(t.Context()); err != nil {
						t.Fatal(err)
					}
					got, err := m.mux.PeerListener().Accept()
					if err != nil {
						t.Fatalf("not accepted within a second: %v", err)
					}
					late.Stop()
					go func() { _ = drain(c) }()
					_ = got.Close()
					time.Sleep(31 * time.Millisecond)
				}
			})
		})
	}
}

// hold keeps one connection open until ctx ends, and dials again when it is
// closed. It sends nothing, or the beginning of a TLS record a byte a second.
func (l *pipeListener) hold(ctx context.Context, from string, silent bool) {
	for ctx.Err() == nil {
		ours, theirs := net.Pipe()
		select {
		case l.conns <- connFrom{theirs, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(from))}:
		case <-ctx.Done():
			return
		}
		detach := context.AfterFunc(ctx, func() { _ = ours.Close() })
		if !silent {
			for _, b := range []byte{0x16, 3, 1, 2, 0, 1, 0} {
				if _, err := ours.Write([]byte{b}); err != nil {
					break
				}
				time.Sleep(time.Second)
			}
		}
		_ = drain(ours)
		detach()
		time.Sleep(50 * time.Millisecond) // a round trip
	}
}

// If one protocol is not served yet, the other one still is.
func TestMuxLanesAreApart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMuxTest(t)
		var wg sync.WaitGroup
		defer wg.Wait()
		for range acceptQueue + admission.PerUnknownAddressMax + 1 {
			c := m.dial(t, ALPNRaft)
			wg.Go(func() { _ = drain(c) })
			t.Cleanup(func() { _ = c.Close() })
		}
		c := m.dial(t, ALPNPeer)
		got, err := m.mux.PeerListener().Accept()
		if err != nil {
			t.Fatal(err)
		}
		wg.Go(func() { _ = drain(c) })
		_ = got.Close()
		if err := m.mux.Close(); err != nil {
			t.Error(err)
		}
	})
}

// Close ends running handshakes and drops waiting connections: the test fails
// if a goroutine is left.
func TestMuxClose(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMuxTest(t)
		accepted := make(chan error, 1)
		go func() {
			_, err := m.mux.RaftListener().Accept()
			accepted <- err
		}()
		silent := m.l.dial(t)
		queued := m.dial(t, ALPNPeer)
		synctest.Wait()
		go func() { _ = drain(silent) }()
		go func() { _ = drain(queued) }()
		begin := time.Now()
		for range 2 {
			if err := m.mux.Close(); err != nil {
				t.Error(err)
			}
		}
		if took := time.Since(begin); took != 0 {
			t.Errorf("Close took %v", took)
		}
		if err := <-accepted; !errors.Is(err, net.ErrClosed) {
			t.Error(err)
		}
		if _, err := m.mux.PeerListener().Accept(); !errors.Is(err, net.ErrClosed) {
			t.Error(err)
		}
	})
}

// Only a client that sends data and is no member causes a warning. Load
// balancers check ports by opening and closing a connection.
func TestSilentConnectionsAreNoWarning(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		sends string
		stays time.Duration
		known bool // the host of a member
		warns bool
	}{
		{name: "closed at once"},
		{name: "silent until it is cut", stays: 2 * admission.Timeout},
		{name: "no TLS", sends: "GET / HTTP/1.1\r\n\r\n", warns: true},
		{name: "one byte", sends: "\x16", warns: true},
		{name: "one byte of a member", sends: "\x16", known: true},
		{name: "no TLS from the host of a member", sends: "GET / HTTP/1.1\r\n\r\n", known: true, warns: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var log bytes.Buffer // written before Close returns
				l := newPipeListener()
				mux := NewMux(l, mustIssue(t, mustTrust(t, secretLine(1)), "node-a"), slog.New(slog.NewTextHandler(&log, nil)))
				if tt.known {
					mux.hosts.Add("192.0.2.1")
				}
				conn := l.dial(t)
				go func() { _, _ = io.Copy(io.Discard, conn) }() // alerts
				_, _ = io.WriteString(conn, tt.sends)
				time.Sleep(tt.stays)
				_ = conn.Close()
				synctest.Wait()
				if err := mux.Close(); err != nil {
					t.Error(err)
				}
				if got := strings.Contains(log.String(), "connection refused"); got != tt.warns {
					t.Errorf("a warning: %v, want %v: %s", got, tt.warns, log.String())
				}
			})
		})
	}
}
