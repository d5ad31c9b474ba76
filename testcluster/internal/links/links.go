// Package links connects the nodes of a test cluster over loopback, with real TCP
// and UDP. Each direction between two nodes can be cut, delayed or made lossy.
package links

import (
	"context"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"ringbin/cluster"
	"ringbin/node"
)

// Links are the links between the nodes of a cluster. For each direction between two nodes they
// record which traffic is cut, and the delay, loss and bandwidth.
type Links struct {
	mu      sync.Mutex // protects the fields below
	owner   map[string]int
	cut     map[[2]int]Cuts
	faults  map[[2]int]Faults
	dead    map[int]bool
	lives   map[int]int   // number of Sever calls for each node
	changed chan struct{} // closed and replaced at each change
	rng     *rand.Rand

	impaired []*impairment // elements are never overwritten, so readers need no copy
}

// Cuts selects the traffic to drop from one node to another. Streams stands for Raft and peer RPC
// connections. Gossip stands for all of memberlist's traffic, both UDP and TCP.
type Cuts struct{ Streams, Gossip bool }

// Faults are the delay, loss and bandwidth of one direction between two nodes. The zero value
// changes nothing.
//
// If a Faults value applies to the whole network of a simulation, Jitter and BytesPerSecond are ignored. Delay is
// then the longest delay of a segment or packet (0: 1 ms). Lost segments of a stream arrive 200 ms late.
type Faults struct {
	Delay  time.Duration // latency per burst of bytes; bytes that follow at once are not delayed again
	Jitter time.Duration // longest random delay in addition to Delay
	Reset  float64       // probability that a write on a stream breaks the connection
	Loss   float64       // probability that a gossip packet is lost
	// BytesPerSecond is the bandwidth of each stream. 0: not limited.
	BytesPerSecond int64
}

// New returns a Links with no nodes registered and no faults set. Losses, resets and jitter are drawn from seed.
func New(seed uint64) *Links {
	return &Links{
		owner: map[string]int{}, cut: map[[2]int]Cuts{}, faults: map[[2]int]Faults{}, dead: map[int]bool{}, lives: map[int]int{},
		changed: make(chan struct{}), rng: rand.New(rand.NewPCG(seed, 0)),
	}
}

// draw returns a random number that is at least 0 and less than 1.
func (l *Links) draw() float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rng.Float64()
}

// RegisterAddr records that node number `who` listens on addr. If [Links.Sever] had disconnected that
// node, it may connect again.
func (l *Links) RegisterAddr(addr string, who int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.owner[addr] = who
	delete(l.dead, who)
}

// Cut sets which kinds of traffic are dropped from one node to another. The zero Cuts restores all traffic.
func (l *Links) Cut(from, to int, cut Cuts) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if cut != (Cuts{}) {
		l.cut[[2]int{from, to}] = cut
	} else {
		delete(l.cut, [2]int{from, to})
	}
	close(l.changed)
	l.changed = make(chan struct{})
}

// SetFaults sets the delay, loss and bandwidth of one direction.
func (l *Links) SetFaults(from, to int, f Faults) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.faults[[2]int{from, to}] = f
}

// Sever breaks all connections of a node for good, and prevents new ones until the node is opened
// again. From now on the node can't affect other nodes.
func (l *Links) Sever(i int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dead[i] = true
	l.lives[i]++
	close(l.changed)
	l.changed = make(chan struct{})
}

// ends holds two counters, one for the node at each end of a connection: how often [Links.Sever] has
// disconnected it. A connection counts as broken once either counter differs from its value at dial time.
type ends [2]int

// severCounts returns how often [Links.Sever] has cut off each of two nodes. It returns false if either is cut off now.
func (l *Links) severCounts(from, to int) (ends, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return ends{l.lives[from], l.lives[to]}, !l.dead[from] && !l.dead[to]
}

// Blocked reports whether streams from one node to another are cut. The returned channel closes
// when the answer may have changed.
func (l *Links) Blocked(from, to int) (bool, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cut[[2]int{from, to}].Streams, l.changed
}

// NodeAt returns the node that listens on an address.
func (l *Links) NodeAt(addr string) (int, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	who, ok := l.owner[addr]
	return who, ok
}

// FaultsOf returns the delay, loss and bandwidth of one direction.
func (l *Links) FaultsOf(from, to int) Faults {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.faults[[2]int{from, to}]
}

// DropsGossipPacket reports whether a gossip packet is lost, by a cut or at random.
func (l *Links) DropsGossipPacket(from, to int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := [2]int{from, to}
	return l.cut[d].Gossip || l.faults[d].Loss > 0 && l.rng.Float64() < l.faults[d].Loss
}

// Network returns the dialer and listeners for node i. Their traffic is subject to the faults that are set on l.
func (l *Links) Network(i int) node.Network { return network{l: l, me: i} }

// network implements node.Network for the node with the index `me`, and injects the faults that are set on l.
type network struct {
	l  *Links
	me int
}

func (s network) Listen(ctx context.Context, network, addr string) (net.Listener, error) {
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, network, addr)
	if err == nil {
		s.l.RegisterAddr(ln.Addr().String(), s.me)
	}
	return ln, err
}

func (s network) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	to, known := s.l.NodeAt(addr)
	if known {
		// A cut in either direction drops the SYN or its answer, so the dial blocks until it times out.
		if err := s.l.WaitOpen(ctx, s.me, to); err != nil {
			return nil, err
		}
		if err := s.l.WaitOpen(ctx, to, s.me); err != nil {
			return nil, err
		}
	}
	lives, alive := s.l.severCounts(s.me, to)
	if known && !alive {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	d := net.Dialer{Timeout: DialTimeout}
	c, err := d.DialContext(ctx, network, addr)
	if err != nil || !known {
		return c, err
	}
	return &faultyConn{Conn: s.l.WithImpairments(c, s.me, to), l: s.l, from: s.me, to: to, lives: lives, closed: make(chan struct{})}, nil
}

// DialTimeout is how long a dial over a cut link blocks before it fails.
const DialTimeout = time.Second

// WaitOpen returns once streams from one node to another are not cut. It fails after
// [DialTimeout], like a dial whose packets are lost.
func (l *Links) WaitOpen(ctx context.Context, from, to int) error {
	ctx, cancel := context.WithTimeout(ctx, DialTimeout)
	defer cancel()
	for {
		cut, changed := l.Blocked(from, to)
		if !cut {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
		}
	}
}

// ListenGossip opens memberlist's own sockets, with the cuts, delays and losses of the links.
func (s network) ListenGossip(_ context.Context, addr string) (cluster.GossipTransport, string, error) {
	inner, bound, err := cluster.ListenGossip(addr)
	if err != nil {
		return nil, "", err
	}
	s.l.RegisterAddr(bound, s.me)
	return &gossip{NodeAwareTransport: inner, network: s}, bound, nil
}

// gossip wraps memberlist's transport. It drops packets and refuses connections to a node if the test
// has cut gossip from this node to that one. A cut in the opposite direction has no effect here.
type gossip struct {
	memberlist.NodeAwareTransport
	network network
}

func (g *gossip) dropsPacketTo(addr string) bool {
	to, known := g.network.l.NodeAt(addr)
	if !known {
		return false
	}
	return g.network.l.DropsGossipPacket(g.network.me, to)
}

func (g *gossip) WriteTo(b []byte, addr string) (time.Time, error) {
	if g.dropsPacketTo(addr) {
		return time.Now(), nil
	}
	return g.NodeAwareTransport.WriteTo(b, addr)
}

func (g *gossip) WriteToAddress(b []byte, addr memberlist.Address) (time.Time, error) {
	if g.dropsPacketTo(addr.Addr) {
		return time.Now(), nil
	}
	return g.NodeAwareTransport.WriteToAddress(b, addr)
}

func (g *gossip) DialTimeout(addr string, d time.Duration) (net.Conn, error) {
	if g.dropsPacketTo(addr) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
	}
	return g.NodeAwareTransport.DialTimeout(addr, d)
}

func (g *gossip) DialAddressTimeout(addr memberlist.Address, d time.Duration) (net.Conn, error) {
	if g.dropsPacketTo(addr.Addr) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
	}
	return g.NodeAwareTransport.DialAddressTimeout(addr, d)
}
