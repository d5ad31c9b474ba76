package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/cluster/internal/admission"
	"ringbin/storage"
)

// Limits of connections.
const (
	connectTimeout = heartbeatTimeout // for the TCP connection without the TLS handshake
	linkBytesMin   = 64 << 10         // bytes per second on the slowest usable link
)

// streamLayer is the network for Raft. Its addresses are node ids, because the network address of a
// node may change and its id never does.
type streamLayer struct {
	net.Listener
	o   Options
	ctx context.Context // raft.StreamLayer has no context parameter
	// The callback `onOpen` is called when another node opens a connection, and `onClose` when that
	// connection closes. They must not block.
	onOpen, onClose func(storage.NodeID)
	votes           func() bool // whether an election may need this node

	// Raft does not wait for the goroutine that accepts connections. That goroutine must not call
	// Options.IsRemoved after Close, because the data that IsRemoved reads may be closed by then.
	mu     sync.Mutex // protects closed; held while IsRemoved runs
	closed bool
}

// Close implements net.Listener.
func (s *streamLayer) Close() error {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	return s.Listener.Close()
}

// shouldDrop reports whether to drop a node's connection.
func (s *streamLayer) shouldDrop(id storage.NodeID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed || s.o.IsRemoved != nil && s.o.IsRemoved(id)
}

// Accept implements net.Listener. It drops the connections of removed nodes. Raft accepts entries
// from any leader with a higher term, and checks the sender's membership only for vote requests.
// Suppose that a cluster was restored from one survivor, and then a majority of the old members
// returns with old disks. Without this check, they would overwrite the new log.
func (s *streamLayer) Accept() (net.Conn, error) {
	for {
		conn, err := s.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c, ok := conn.(*Conn)
		if !ok {
			return conn, nil
		}
		id, ok := PeerID(c.ConnectionState())
		if !ok {
			return conn, nil
		}
		if s.shouldDrop(id) {
			_ = conn.Close() // removed, or this node is closing
			continue
		}
		setKeepAlive(c.raw.Conn, s.votes())
		s.onOpen(id)
		detach := context.AfterFunc(s.ctx, func() { _ = c.raw.Close() }) // Raft would receive a whole snapshot before it shuts down
		return &watchedConn{Conn: conn, onClose: func() {
			detach()
			s.onClose(id)
		}}, nil
	}
}

// setKeepAlive sets TCP keep-alives that let a voter detect a dead peer machine within 5 s. Raft answers no vote
// request while it receives a snapshot. If the leader's machine loses power meanwhile, the default
// settings would wait for minutes, and no new leader could be elected. No election needs a joining node, so its
// transfer outlasts a network failure of a minute.
func setKeepAlive(c net.Conn, voter bool) {
	if admitted, ok := c.(*admission.Conn); ok {
		c = admitted.Conn
	}
	probes := 60
	if voter {
		probes = 3
	}
	if tcp, ok := c.(*net.TCPConn); ok { // simulated connections are not TCP
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: time.Second, Count: probes})
	}
}

// errNotConnected is wrapped by all errors of Dial.
var errNotConnected = errors.New("no connection")

// Dial opens a connection to a node, whose certificate must contain its id.
//
// The TCP connect has a short timeout. Giving up early lets Raft dial again sooner than TCP would retry
// (after 1, 3 and 7 s). The TLS handshake may take the whole rpcTimeout. This helps if the peer's process
// is frozen: its kernel accepts the connection, and the process finishes the handshake when it wakes up.
func (s *streamLayer) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	return s.dial(s.ctx, address)
}

// dial opens a connection that is closed when the context argument `life` ends.
func (s *streamLayer) dial(life context.Context, address raft.ServerAddress) (net.Conn, error) {
	id := storage.NodeID(address)
	addr, ok := s.o.Resolve(id)
	if !ok {
		return nil, fmt.Errorf("%w: no address for node %s", errNotConnected, id)
	}
	conn, err := s.connect(life, id, addr)
	if s.o.OnDial != nil {
		s.o.OnDial(id, addr, err)
	}
	return conn, err
}

func (s *streamLayer) connect(life context.Context, id storage.NodeID, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(life, rpcTimeout)
	defer cancel()
	connecting, connected := context.WithTimeout(ctx, s.o.scaleTimeout(connectTimeout))
	raw, err := s.o.Dial.DialContext(connecting, "tcp", addr)
	connected()
	if err != nil {
		return nil, fmt.Errorf("%w: dial node %s: %w", errNotConnected, id, err)
	}
	setTCPUserTimeout(raw, s.o.scaleTimeout(heartbeatRPCTimeout))
	conn, err := s.o.Identity.HandshakeAsClient(ctx, raw, id, ALPNRaft)
	if err != nil {
		return nil, fmt.Errorf("%w: tls with node %s: %w", errNotConnected, id, err)
	}
	return &requestConn{Conn: conn, detach: context.AfterFunc(life, func() { _ = raw.Close() })}, nil
}

// requestConn is a connection for Raft's requests, one at a time. Write extends a request's deadline in
// proportion to the bytes written, so that a follower on a slow link has time to receive a large entry.
type requestConn struct {
	*Conn
	detach   func() bool // cancels the callback that closes the connection when its context ends
	deadline time.Time
}

// SetDeadline implements net.Conn.
func (c *requestConn) SetDeadline(t time.Time) error {
	c.deadline = t
	return c.Conn.SetDeadline(t)
}

// Write implements net.Conn.
func (c *requestConn) Write(p []byte) (int, error) {
	if !c.deadline.IsZero() {
		more := time.Duration(len(p)) * time.Second / linkBytesMin
		if err := c.SetDeadline(c.deadline.Add(more)); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(p)
}

// Close implements net.Conn. It skips the TLS close_notify alert, which can take seconds on a slow
// link. That would delay heartbeats to all nodes, because Raft holds a lock that they need while it
// closes a connection. No data is lost, because each request has been answered.
func (c *requestConn) Close() error {
	c.detach()
	return c.raw.Close()
}

// Addr returns this node's id, since all of Raft's addresses are node ids.
func (s *streamLayer) Addr() net.Addr { return idAddr(s.o.ID) }

type idAddr storage.NodeID

func (idAddr) Network() string  { return "ringbin" }
func (a idAddr) String() string { return string(a) }
