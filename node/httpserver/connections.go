// Package httpserver provides what the node's ports need: HTTP servers, the certificate of
// the public port, and a limit on its connections.
package httpserver

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"slices"
	"sync"

	"ringbin/node/fairshare"
)

// Each connection to the public port takes a file descriptor. A client that opens
// many could take them all. The databases would then stop when they can't create
// their next log file. Writes would fail too, because this node could not connect to
// the other nodes.
//
// So the public port gets only a share of the descriptors, and each IP address only a
// part of that share. Above the port's limit, new connections wait in the kernel's queue.
// Above an address's limit, its new connections are closed.
//
// A client can hold a connection with just one request every two minutes. So when a limit is near (see
// [AreConnectionsScarce]), connections of clients without a known key are closed after each response. That keeps
// the remaining connections free for other clients.
const (
	descriptorsMax = 1 << 16 // assumed when the limit is higher or unknown
	DescriptorsMin = 4096    // with fewer the node logs a warning when it starts
	publicShare    = 2       // the public port gets 1/publicShare of the descriptors
	addressShare   = 8       // one address gets 1/addressShare of the public port's connections
	networkShare   = 2       // an IPv6 /56 or /48 network gets at most 1/networkShare of the connections
	keyShare       = 4       // the last 1/keyShare of the connections are kept alive only for known keys
)

// Limit returns the listeners of the public port and, if it is open, of the S3 port. They share one limit on
// connections, in total and per address. The limit per address does not apply to proxies and to programs on
// this machine. Limit also returns the process's file descriptor limit. The node logs a warning if that is
// below [DescriptorsMin].
func (l *Listeners) Limit(proxies []netip.Prefix) (limited []net.Listener, descriptors int) {
	descriptors = DescriptorLimit()
	public := limitConnections(l.HTTP, max(2, descriptors/publicShare), proxies) // each port holds a slot while it waits
	if l.S3 == nil {
		return []net.Listener{public}, descriptors
	}
	return []net.Listener{public, &limitListener{Listener: l.S3, connectionLimit: public.connectionLimit, s3: true, done: make(chan struct{})}}, descriptors
}

// OnS3Port reports whether a request arrived on the port that serves only S3. ctx is the request's.
func OnS3Port(ctx context.Context) bool {
	c, ok := ctx.Value(connKey{}).(*limitedConn)
	return ok && c.from.s3
}

// limitListener limits how many connections are open at once.
type limitListener struct {
	net.Listener
	*connectionLimit

	s3   bool // this is the S3 port
	once sync.Once
	done chan struct{}
}

// connectionLimit counts the connections of the listeners that share it.
type connectionLimit struct {
	slots   chan struct{}
	each    int64 // largest number of connections from one address
	maximum int64 // largest number of connections from one network
	open    fairshare.Counter
	proxies []netip.Prefix
}

func limitConnections(l net.Listener, limit int, proxies []netip.Prefix) *limitListener {
	return &limitListener{Listener: l, done: make(chan struct{}), connectionLimit: &connectionLimit{
		slots: make(chan struct{}, limit), each: max(1, int64(limit/addressShare)), maximum: int64(limit / networkShare),
		proxies: proxies,
	}}
}

// Accept implements net.Listener.
func (l *limitListener) Accept() (net.Conn, error) {
	select {
	case l.slots <- struct{}{}:
	case <-l.done:
		return nil, net.ErrClosed
	}
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			<-l.slots
			return nil, err
		}
		client := l.clientForAddr(conn.RemoteAddr())
		leave, ok := func() {}, true
		if client != (fairshare.Tenant{}) {
			leave, ok = l.open.TryAcquire(client, l.each, l.maximum)
		}
		if !ok {
			_ = conn.Close() // its address or network has reached the limit
			continue
		}
		return &limitedConn{Conn: conn, from: l, client: client, leave: sync.OnceFunc(func() { leave(); <-l.slots })}, nil
	}
}

// clientForAddr returns the client whose connection limit applies to a remote address. It returns the zero Customer for
// proxies and for programs on this machine, which have no limit.
func (l *limitListener) clientForAddr(from net.Addr) fairshare.Tenant {
	tcp, isTCP := from.(*net.TCPAddr)
	if !isTCP {
		return fairshare.Tenant{}
	}
	addr := tcp.AddrPort().Addr().Unmap()
	if addr.IsLoopback() || slices.ContainsFunc(l.proxies, func(p netip.Prefix) bool { return p.Contains(addr) }) {
		return fairshare.Tenant{}
	}
	return fairshare.ClientTenant(addr)
}

// Close implements net.Listener.
func (l *limitListener) Close() error {
	l.once.Do(func() { close(l.done) })
	return l.Listener.Close()
}

type limitedConn struct {
	net.Conn
	from   *limitListener
	client fairshare.Tenant
	leave  func()
}

type connKey struct{}

// withConn stores a connection in the context of its requests, so that [AreConnectionsScarce] can find it.
func withConn(ctx context.Context, c net.Conn) context.Context {
	if encrypted, ok := c.(*tls.Conn); ok {
		c = encrypted.NetConn()
	}
	return context.WithValue(ctx, connKey{}, c)
}

// AreConnectionsScarce reports whether connections are scarce for a request's client. That is so if the client, or an
// IPv6 network that contains its address, has used over half of its connection limit. It is also so if the public port
// has few connections left. The caller then closes the connection, unless the client has a known key. ctx is the
// request's.
func AreConnectionsScarce(ctx context.Context) bool {
	c, ok := ctx.Value(connKey{}).(*limitedConn)
	if !ok || c.client == (fairshare.Tenant{}) {
		return false
	}
	l := c.from
	return len(l.slots) > cap(l.slots)-cap(l.slots)/keyShare || l.open.IsOverHalfLimit(c.client, l.each, l.maximum)
}

// Close implements net.Conn.
func (c *limitedConn) Close() error {
	defer c.leave()
	return c.Conn.Close()
}
