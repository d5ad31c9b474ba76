package simnet

import (
	"context"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"ringbin/cluster"
)

// ListenGossip implements node.Network.
func (h *Host) ListenGossip(_ context.Context, addr string) (cluster.GossipTransport, string, error) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.isDown() {
		return nil, "", opError("listen", net.ErrClosed)
	}
	if n.gossips[addr] != nil {
		return nil, "", opError("listen", syscall.EADDRINUSE)
	}
	g := &gossip{
		host: h, addr: address(addr), packets: make(chan *memberlist.Packet, packetsMax),
		streams: make(chan net.Conn, backlog), done: make(chan struct{}),
	}
	n.gossips[addr] = g
	n.Links.RegisterAddr(addr, h.machine)
	return g, addr, nil
}

// gossip implements memberlist's transport on the simulated network. It drops a packet if the receiver's queue is full.
type gossip struct {
	host    *Host
	addr    address
	packets chan *memberlist.Packet
	streams chan net.Conn
	once    sync.Once
	done    chan struct{}
}

var _ memberlist.NodeAwareTransport = (*gossip)(nil)

// FinalAdvertiseAddr implements memberlist.Transport.
func (g *gossip) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	return net.ParseIP(ip), port, nil
}

// WriteTo implements memberlist.Transport.
func (g *gossip) WriteTo(b []byte, addr string) (time.Time, error) {
	now := time.Now()
	n := g.host.net
	delay, lost, _ := n.randomPacketFaults()
	to, known := n.Links.NodeAt(addr)
	if cut := n.Links.DropsGossipPacket(g.host.machine, to); !known || cut || lost || g.host.isDown() {
		return now, nil
	}
	b = append([]byte(nil), b...)
	time.AfterFunc(delay, func() {
		n.mu.Lock()
		other := n.gossips[addr]
		n.mu.Unlock()
		if other == nil {
			return
		}
		select {
		case other.packets <- &memberlist.Packet{Buf: b, From: g.addr, Timestamp: time.Now()}:
		default:
		}
	})
	return now, nil
}

// WriteToAddress implements memberlist.NodeAwareTransport.
func (g *gossip) WriteToAddress(b []byte, addr memberlist.Address) (time.Time, error) {
	return g.WriteTo(b, addr.Addr)
}

// PacketCh implements memberlist.Transport.
func (g *gossip) PacketCh() <-chan *memberlist.Packet { return g.packets }

// DialTimeout implements memberlist.Transport.
func (g *gossip) DialTimeout(addr string, d time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	n := g.host.net
	there, _, _ := n.randomPacketFaults()
	if err := g.host.sleep(ctx, 2*there); err != nil {
		return nil, err
	}
	to, known := n.Links.NodeAt(addr)
	if known {
		if err := n.Links.WaitOpen(ctx, g.host.machine, to); err != nil {
			return nil, err
		}
		if n.Links.DropsGossipPacket(g.host.machine, to) {
			return nil, opError("dial", os.ErrDeadlineExceeded)
		}
	}
	n.mu.Lock()
	other := n.gossips[addr]
	n.mu.Unlock()
	if other == nil {
		return nil, opError("dial", syscall.ECONNREFUSED)
	}
	n.mu.Lock()
	n.gossiped++
	n.mu.Unlock()
	mine, theirs := n.connect(g.host, other.host, g.addr, other.addr)
	select {
	case other.streams <- theirs:
		return mine, nil
	default:
		return nil, opError("dial", syscall.ECONNREFUSED)
	}
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (g *gossip) DialAddressTimeout(addr memberlist.Address, d time.Duration) (net.Conn, error) {
	return g.DialTimeout(addr.Addr, d)
}

// StreamCh implements memberlist.Transport.
func (g *gossip) StreamCh() <-chan net.Conn { return g.streams }

// Shutdown implements memberlist.Transport.
func (g *gossip) Shutdown() error {
	g.once.Do(func() {
		close(g.done)
		n := g.host.net
		n.mu.Lock()
		if n.gossips[string(g.addr)] == g {
			delete(n.gossips, string(g.addr))
		}
		n.mu.Unlock()
	})
	return nil
}

// CountGossipSyncs returns the number of connections that gossip opened to exchange
// its complete state.
func (n *Network) CountGossipSyncs() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.gossiped
}
