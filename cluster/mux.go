package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"ringbin/cluster/internal/admission"
)

// The protocols that share the RPC port. ALPN selects one.
const (
	ALPNRaft = "ringbin-raft/1"
	ALPNPeer = "ringbin-peer/1"
)

// Limits for accepting connections. Package admission limits the connections whose handshake is in
// progress.
const (
	acceptQueue = 16                    // connections that wait for one protocol
	acceptPause = 50 * time.Millisecond // pause after an error of Accept, which is mostly "too many open files"
)

// Mux accepts connections from one listener, finishes their TLS handshakes, and passes each
// connection to the listener of its protocol.
type Mux struct {
	listener net.Listener
	tls      *tls.Config
	hosts    *admission.Hosts
	limiter  *admission.Limiter
	logger   *slog.Logger
	refused  *logThrottle // limits the warnings about refused connections, by address
	lanes    map[string]*lane
	ctx      context.Context // the lifetime of the mux's goroutines
	cancel   context.CancelFunc
	wg       sync.WaitGroup
}

// NewMux starts accepting connections from l.
func NewMux(l net.Listener, id *Identity, logger *slog.Logger) *Mux {
	m := &Mux{
		listener: l, tls: id.ServerTLS(ALPNRaft, ALPNPeer), hosts: id.Hosts(), limiter: admission.NewLimiter(id.Hosts()),
		logger: logger, refused: newLogThrottle(), lanes: map[string]*lane{},
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	for _, p := range []string{ALPNRaft, ALPNPeer} {
		m.lanes[p] = &lane{addr: l.Addr(), conns: make(chan net.Conn, acceptQueue), done: make(chan struct{})}
	}
	m.wg.Go(m.acceptLoop)
	return m
}

// RaftListener returns the listener for Raft connections from other nodes.
func (m *Mux) RaftListener() net.Listener { return m.lanes[ALPNRaft] }

// PeerListener returns the listener for RPC connections from other nodes. Its
// connections are of type *Conn.
func (m *Mux) PeerListener() net.Listener { return m.lanes[ALPNPeer] }

// Close closes all listeners, and waits for handshakes in progress.
func (m *Mux) Close() error {
	m.cancel()
	err := m.listener.Close()
	for _, l := range m.lanes {
		_ = l.Close() // never fails
	}
	m.wg.Wait()
	for _, l := range m.lanes {
		l.closeQueued()
	}
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

func (m *Mux) acceptLoop() {
	for {
		conn, err := m.listener.Accept()
		if err != nil {
			if m.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			m.logger.Warn("accept failed", "err", err)
			select {
			case <-m.ctx.Done():
				return
			case <-time.After(acceptPause):
				continue
			}
		}
		admitted := m.limiter.Admit(m.ctx, conn)
		m.wg.Go(func() { m.handshake(admitted) })
	}
}

// handshake finishes the TLS handshake and passes the connection on. It drops a client that has no
// certificate of this cluster, before other code reads any of the client's data.
func (m *Mux) handshake(raw *admission.Conn) {
	conn := newServerConn(raw, m.tls)
	ctx := raw.Context()
	if err := conn.HandshakeContext(ctx); err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		m.logRefused(raw, err)
		_ = raw.Close()
		return
	}
	m.hosts.Add(raw.RemoteAddr().String())
	// Each protocol has its own queue, so a protocol whose server is not running does not block the others.
	l := m.lanes[conn.ConnectionState().NegotiatedProtocol]
	if l == nil || !l.enqueueConn(ctx, conn) {
		_ = conn.Close()
		return
	}
	raw.Release()
}

// logRefused logs a warning about a refused connection, at most once a minute for each source network.
func (m *Mux) logRefused(raw *admission.Conn, err error) {
	from := raw.RemoteAddr().String()
	// Members break off connections that take too long, for example on a busy machine.
	brokenOff := m.hosts.Has(from) && (errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET))
	if brokenOff || !raw.HasReceivedData() { // no data: a load balancer's health check, or a port scan
		m.logger.Debug("connection refused", "from", from, "err", err)
		return
	}
	if ok, leftOut := m.refused.shouldLog(hclog.Warn, "connection refused", []any{"from", raw.SourceNetwork().String()}); ok {
		m.logger.Warn("connection refused", "from", from, "err", err, "left_out", leftOut)
	}
}

// lane is the net.Listener for the connections of one protocol.
type lane struct {
	addr  net.Addr
	conns chan net.Conn
	once  sync.Once
	done  chan struct{}
}

func (l *lane) enqueueConn(ctx context.Context, c net.Conn) bool {
	select {
	case l.conns <- c:
		return true
	case <-l.done:
	case <-ctx.Done():
	}
	return false
}

// Accept implements net.Listener.
func (l *lane) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It does not close the listener of the Mux.
func (l *lane) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

// Addr implements net.Listener.
func (l *lane) Addr() net.Addr { return l.addr }

func (l *lane) closeQueued() {
	for {
		select {
		case c := <-l.conns:
			_ = c.Close()
		default:
			return
		}
	}
}
