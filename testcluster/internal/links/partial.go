package links

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"time"
)

// Partial is a failure of one node's links that lets some traffic pass. It affects Raft and peer RPC, but not gossip.
type Partial int

// The partial failures.
const (
	SmallPacketsOnly   Partial = iota // a connection stalls at its first message that needs a full packet
	SlowSending                       // each connection carries 2 KiB per second from the node
	SlowReceiving                     // each connection carries 2 KiB per second to the node
	ConnectionsDropped                // established connections stall, and new ones work
)

const (
	smallPacketBytes = 1368 // TCP's payload with WireGuard's MTU of 1420
	// A slow link pauses after each chunk. TLS alerts are smaller than a chunk and pass immediately, as they must in
	// virtual time, because connections are closed while mutexes are held.
	slowChunkBytes = 64
	slowChunkTime  = time.Second * slowChunkBytes / (2 << 10)
)

// impairment is a partial failure that is in effect.
type impairment struct {
	node  int
	kind  Partial
	lasts context.Context
	heal  context.CancelFunc
}

// Impair starts a partial failure of all links of node i, which lasts until [Links.HealImpairments].
func (l *Links) Impair(i int, kind Partial) {
	m := &impairment{node: i, kind: kind}
	m.lasts, m.heal = context.WithCancel(context.Background())
	l.mu.Lock()
	defer l.mu.Unlock()
	l.impaired = append(l.impaired, m)
}

// HealImpairments ends all partial failures, and closes the connections that they have stalled.
func (l *Links) HealImpairments() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.impaired {
		m.heal()
	}
	l.impaired = nil
}

func (l *Links) impairments() []*impairment {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.impaired
}

// WithImpairments subjects a connection that one node has just dialed to partial failures.
func (l *Links) WithImpairments(c net.Conn, from, to int) net.Conn {
	return &partialConn{Conn: c, l: l, from: from, to: to, earlier: l.impairments()}
}

// partialConn is the dialing end of a connection. Once it has stalled, it discards all data in both directions.
type partialConn struct {
	net.Conn
	l        *Links
	from, to int
	earlier  []*impairment // in effect when the connection was dialed

	received atomic.Int64 // bytes since the last write, because a reader may take one message in small parts
	stalled  atomic.Bool
}

func (c *partialConn) Write(p []byte) (int, error) {
	c.received.Store(0)
	if c.stallIfDropped(len(p)) {
		return len(p), nil
	}
	sent := 0
	for len(p)-sent >= slowChunkBytes && c.isSlow(c.from, c.to) {
		time.Sleep(slowChunkTime)
		n, err := c.Conn.Write(p[sent : sent+slowChunkBytes])
		if sent += n; err != nil {
			return sent, err
		}
	}
	n, err := c.Conn.Write(p[sent:])
	return sent + n, err
}

func (c *partialConn) Read(p []byte) (int, error) {
	if c.isSlow(c.to, c.from) {
		p = p[:min(len(p), slowChunkBytes)]
	}
	for {
		n, err := c.Conn.Read(p)
		if err == nil && c.stallIfDropped(int(c.received.Add(int64(n)))) {
			continue
		}
		if n >= slowChunkBytes && c.isSlow(c.to, c.from) {
			time.Sleep(slowChunkTime)
		}
		return n, err
	}
}

func (c *partialConn) isSlow(from, to int) bool {
	return slices.ContainsFunc(c.l.impairments(), func(m *impairment) bool {
		return m.kind == SlowSending && m.node == from || m.kind == SlowReceiving && m.node == to
	})
}

// stallIfDropped stalls the connection if a message of this size is dropped, and reports whether it has stalled.
func (c *partialConn) stallIfDropped(bytes int) bool {
	for _, m := range c.l.impairments() {
		drops := m.kind == SmallPacketsOnly && bytes > smallPacketBytes || m.kind == ConnectionsDropped && !slices.Contains(c.earlier, m)
		if drops && (m.node == c.from || m.node == c.to) && !c.stalled.Swap(true) {
			context.AfterFunc(m.lasts, func() { _ = c.Close() })
		}
	}
	return c.stalled.Load()
}
