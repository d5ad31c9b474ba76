package admission

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Limits for connections that have not yet authenticated as cluster members.
const (
	// FirstByteTimeout is the time within which a new connection must send its first byte. A member
	// sends at once.
	FirstByteTimeout = time.Second
	// Timeout is the time within which a new connection must authenticate as a cluster member.
	Timeout = 5 * time.Second

	// UnknownAddressesMax is the maximum number of unauthenticated connections from unknown addresses. It is high
	// enough that a joining node can finish a 100 ms handshake during a flood of 1000 connections a second.
	UnknownAddressesMax = 128
	// PerUnknownAddressMax is the maximum number of unauthenticated connections from one unknown IPv4 address or IPv6
	// /64 network. It is enough for a few joining nodes behind one address. Once one of them has joined, the
	// address is known and this limit no longer applies.
	PerUnknownAddressMax = 32
	// MembersMax is the maximum number of not yet authenticated connections from members'
	// addresses. It is high, because in a burst of uploads each upload may open its own connection.
	MembersMax = 1024
)

var (
	errSilent    = errors.New("it sent nothing for " + FirstByteTimeout.String())
	errSlow      = errors.New("it did not prove within " + Timeout.String() + " that it is a member")
	errDisplaced = errors.New("newer connections needed its place")
)

// Limiter limits the number of connections to one port that have not yet authenticated as cluster members.
type Limiter struct {
	hosts *Hosts

	mu               sync.Mutex // protects the fields below
	members, unknown slotPool
}

// NewLimiter returns a limiter that serves the addresses in hosts first.
func NewLimiter(hosts *Hosts) *Limiter {
	return &Limiter{
		hosts:   hosts,
		members: slotPool{max: MembersMax, perOrigin: MembersMax, conns: map[netip.Prefix][]*Conn{}},
		unknown: slotPool{max: UnknownAddressesMax, perOrigin: PerUnknownAddressMax, conns: map[netip.Prefix][]*Conn{}},
	}
}

// Conn is an accepted connection that holds a slot in the Limiter until Release or Close. It is closed
// when it is evicted for another connection, after a timeout, and when the context passed to Admit ends.
type Conn struct {
	net.Conn
	limiter *Limiter
	slots   *slotPool
	origin  netip.Prefix
	since   time.Time

	ctx          context.Context // ends when the connection loses its slot
	cancel       context.CancelCauseFunc
	keepOpen     func() bool // after this call, the end of ctx does not close the connection any more
	silent, slow *time.Timer
	received     bool
}

// Admit gives an accepted connection a slot in the Limiter. If none is free, Admit closes another
// connection to free one. It never waits.
func (l *Limiter) Admit(ctx context.Context, raw net.Conn) *Conn {
	ip := parseIP(raw.RemoteAddr().String())
	c := &Conn{Conn: raw, limiter: l, slots: &l.unknown, since: time.Now()}
	bits := ip.BitLen()
	if l.hosts.has(ip) {
		c.slots = &l.members
	} else if ip.Is6() {
		bits = 64 // the owner of one address usually has the whole network
	}
	c.origin, _ = ip.Prefix(bits) // connections without an IP address share one origin
	c.ctx, c.cancel = context.WithCancelCause(ctx)
	c.silent = time.AfterFunc(FirstByteTimeout, func() { c.cancel(errSilent) })
	c.slow = time.AfterFunc(Timeout, func() { c.cancel(errSlow) })
	l.mu.Lock()
	displaced := c.slots.add(c)
	l.mu.Unlock()
	if displaced != nil {
		displaced.cancel(errDisplaced)
	}
	c.keepOpen = context.AfterFunc(c.ctx, func() {
		c.freeSlot()
		_ = c.Conn.Close()
	})
	return c
}

// Context returns a context that ends when the connection gives up or loses its slot in the
// Limiter. After a timeout or an eviction, the context's cause says which it was.
func (c *Conn) Context() context.Context { return c.ctx }

// SourceNetwork returns the remote IP address as a prefix, or its /64 network for an unknown IPv6 address. Connections
// with the same SourceNetwork share one connection limit.
func (c *Conn) SourceNetwork() netip.Prefix { return c.origin }

// HasReceivedData reports whether any data has arrived. Only the goroutine that reads may call it.
func (c *Conn) HasReceivedData() bool { return c.received }

// Read implements net.Conn. One goroutine reads at a time.
func (c *Conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && !c.received {
		c.received = true
		c.silent.Stop()
	}
	return n, err
}

// Release frees the connection's slot in the Limiter. Call it when the other side has proven that
// it is a member. The limits then no longer apply to the connection.
func (c *Conn) Release() {
	c.keepOpen()
	c.freeSlot()
	c.cancel(nil)
}

func (c *Conn) freeSlot() {
	c.silent.Stop()
	c.slow.Stop()
	c.limiter.mu.Lock()
	defer c.limiter.mu.Unlock()
	c.slots.remove(c)
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	c.Release()
	return c.Conn.Close()
}

// slotPool is a pool of connection slots, with a total limit and a limit per source network. It groups the
// connections by source network, oldest first.
type slotPool struct {
	max, perOrigin int
	taken          int
	conns          map[netip.Prefix][]*Conn
}

// add gives c a slot. It returns the connection that was evicted to make room, or nil.
func (p *slotPool) add(c *Conn) *Conn {
	var displaced *Conn
	if own := p.conns[c.origin]; len(own) >= p.perOrigin {
		displaced = own[0]
	} else if p.taken >= p.max {
		displaced = p.oldestConnOfBusiestNetwork()
	}
	if displaced != nil {
		p.remove(displaced)
	}
	p.conns[c.origin] = append(p.conns[c.origin], c)
	p.taken++
	return displaced
}

// oldestConnOfBusiestNetwork finds the source network with the most connections, and returns its oldest
// connection. So a flood from a few addresses does not displace connections from others.
func (p *slotPool) oldestConnOfBusiestNetwork() *Conn {
	var busiest []*Conn
	for _, conns := range p.conns {
		if len(conns) > len(busiest) || len(conns) == len(busiest) && conns[0].since.Before(busiest[0].since) {
			busiest = conns
		}
	}
	return busiest[0]
}

// remove frees c's slot, if c still has one.
func (p *slotPool) remove(c *Conn) {
	conns := p.conns[c.origin]
	at := slices.Index(conns, c)
	if at < 0 {
		return
	}
	p.taken--
	if len(conns) == 1 {
		delete(p.conns, c.origin)
		return
	}
	p.conns[c.origin] = slices.Delete(conns, at, at+1)
}
