// Package simnet is a network in memory for simulated clusters. All traffic takes
// time, segments are lost and resent, connections break, and machines lose power.
//
// It is made for the virtual time of testing/synctest. Code here blocks only on channels
// and timers, and never with a mutex held, so that virtual time can advance.
package simnet

import (
	"context"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"ringbin/node"
	"ringbin/testcluster/internal/links"
)

// Limits and delays of the network.
const (
	windowBytes   = 256 << 10              // bytes in flight in one direction before the writer blocks
	segmentBytes  = 32 << 10               // largest segment, in bytes
	backlog       = 128                    // connections that may wait for Accept
	packetsMax    = 512                    // gossip packets that may wait to be read; further ones are lost
	resendAfter   = 200 * time.Millisecond // extra delay of a lost segment
	delayShortest = 100 * time.Microsecond // shortest delay
	portsFirst    = 20_000                 // first local port of outgoing connections
	portsLast     = 65_535                 // after this one the ports begin again
)

// Network connects machines, which are identified by numbers.
type Network struct {
	// Links has the cuts and faults of each direction between machines. Cuts.Streams also blocks gossip's
	// connections, but not its packets.
	Links *links.Links

	mu        sync.Mutex // protects the fields below; never held while waiting
	rng       *rand.Rand
	faults    links.Faults
	listeners map[string]*listener
	gossips   map[string]*gossip
	ports     int
	gossiped  int           // connections that memberlist opened
	hosts     map[int]*Host // each machine's Host since its latest boot
}

// New returns a network without machines. Delays and losses are drawn from rng.
func New(rng *rand.Rand) *Network {
	return &Network{
		Links: links.New(0), rng: rng, ports: portsFirst,
		listeners: map[string]*listener{}, gossips: map[string]*gossip{}, hosts: map[int]*Host{},
	}
}

// SetFaults sets the delay, loss and connection failures of the whole network.
func (n *Network) SetFaults(f links.Faults) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults = f
}

// randomPacketFaults returns random values for one segment or packet: its delay, whether the network loses it,
// and whether it breaks the connection.
func (n *Network) randomPacketFaults() (delay time.Duration, lost, reset bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	maximum := n.faults.Delay
	if maximum == 0 {
		maximum = time.Millisecond
	}
	delay = delayShortest + time.Duration(n.rng.Int64N(int64(maximum)))
	return delay, n.rng.Float64() < n.faults.Loss, n.rng.Float64() < n.faults.Reset
}

// randomLinkFaults returns what the faults of one direction add to randomPacketFaults for a segment.
func (n *Network) randomLinkFaults(from, to int) (delay time.Duration, reset bool) {
	f := n.Links.FaultsOf(from, to)
	if f == (links.Faults{}) {
		return 0, false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	jitter := time.Duration(n.rng.Float64() * float64(f.Jitter))
	return f.Delay + jitter, n.rng.Float64() < f.Reset
}

// Host is a machine on the network, from one boot until it goes down. Each boot creates a new Host.
type Host struct {
	net     *Network
	machine int           // ClientMachine for the machine of the clients
	gone    chan struct{} // closed when the machine goes down
	mute    bool          // the machine lost power, so peers get no TCP reset; set before `gone` is closed
	back    chan struct{} // closed when the machine runs again
}

// ClientMachine is the number of the clients' machine. Network partitions do not affect it.
const ClientMachine = -1

// Start boots a machine. If it is still running, Start takes it down first.
func (n *Network) Start(machine int) *Host {
	h := &Host{net: n, machine: machine, gone: make(chan struct{}), back: make(chan struct{})}
	n.mu.Lock()
	former := n.hosts[machine]
	n.hosts[machine] = h
	n.mu.Unlock()
	if former != nil {
		former.Disconnect(false)
		close(former.back)
	}
	return h
}

// Disconnect takes a machine off the network. If the argument `mute` is true, its peers notice nothing until the
// machine runs again. Otherwise their connections break.
func (h *Host) Disconnect(mute bool) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.isDown() {
		return
	}
	h.mute = mute
	close(h.gone)
	for addr, ln := range n.listeners {
		if ln.host == h {
			delete(n.listeners, addr)
		}
	}
	for addr, g := range n.gossips {
		if g.host == h {
			delete(n.gossips, addr)
		}
	}
}

func (h *Host) isDown() bool {
	select {
	case <-h.gone:
		return true
	default:
		return false
	}
}

// isVisiblyDown reports whether this host has gone down and its peers can detect that. After a power loss they can do
// so only once the machine has rebooted. If the result is false, the returned channel closes when it may have changed.
func (h *Host) isVisiblyDown() (bool, <-chan struct{}) {
	if !h.isDown() {
		return false, h.gone
	}
	if !h.mute {
		return true, nil
	}
	select {
	case <-h.back:
		return true, nil
	default:
		return false, h.back
	}
}

var _ node.Network = (*Host)(nil)

func opError(op string, err error) error { return &net.OpError{Op: op, Net: "sim", Err: err} }

// Listen implements node.Network.
func (h *Host) Listen(_ context.Context, _, addr string) (net.Listener, error) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.isDown() {
		return nil, opError("listen", net.ErrClosed)
	}
	if n.listeners[addr] != nil {
		return nil, opError("listen", syscall.EADDRINUSE)
	}
	ln := &listener{host: h, addr: address(addr), queue: make(chan *conn, backlog), closed: make(chan struct{})}
	n.listeners[addr] = ln
	n.Links.RegisterAddr(addr, h.machine)
	return ln, nil
}

// DialContext implements node.Network. A dial takes a round trip. A dial over a cut link, or to a
// machine without power, blocks for up to a second and then times out.
func (h *Host) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	n := h.net
	if host, port, err := net.SplitHostPort(addr); err == nil {
		if i, ok := machineByHostName(host); ok {
			addr = net.JoinHostPort(IP(i), port)
		}
	}
	there, _, _ := n.randomPacketFaults()
	back, _, _ := n.randomPacketFaults()
	if err := h.sleep(ctx, there+back); err != nil {
		return nil, err
	}
	to, known := n.Links.NodeAt(addr)
	if known {
		if err := n.Links.WaitOpen(ctx, h.machine, to); err != nil {
			return nil, err
		}
		if err := n.Links.WaitOpen(ctx, to, h.machine); err != nil {
			return nil, err
		}
	}
	n.mu.Lock()
	ln, other := n.listeners[addr], n.hosts[to]
	if n.ports++; n.ports > portsLast {
		n.ports = portsFirst
	}
	from := address(net.JoinHostPort(IP(h.machine), strconv.Itoa(n.ports)))
	n.mu.Unlock()
	if ln == nil {
		if known && other != nil && other.isDown() && other.mute {
			if err := h.sleep(ctx, links.DialTimeout); err != nil {
				return nil, err
			}
			return nil, opError("dial", os.ErrDeadlineExceeded)
		}
		return nil, opError("dial", syscall.ECONNREFUSED)
	}
	mine, theirs := n.connect(h, ln.host, from, ln.addr)
	select {
	case ln.queue <- theirs:
		if h.machine == ClientMachine {
			return mine, nil
		}
		return n.Links.WithImpairments(mine, h.machine, to), nil
	default:
		return nil, opError("dial", syscall.ECONNREFUSED)
	}
}

func (h *Host) sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return opError("dial", ctx.Err())
	case <-h.gone:
		return opError("dial", net.ErrClosed)
	}
}

type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }
