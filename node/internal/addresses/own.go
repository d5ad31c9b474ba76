package addresses

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"ringbin/node/httpserver"
)

// lookupWithin is the timeout for resolving host names.
const lookupWithin = time.Second

// Advertised has the addresses that other nodes and clients dial, as host:port.
type Advertised struct {
	HTTP, RPC, Gossip string
	GossipIP          string // memberlist sends others an IP address, not a name
}

// ownOptions are the inputs for determining this node's own addresses: the operator's options, and
// the address from the last run.
type ownOptions struct {
	Join   []string                                                         // the --join entries
	Host   string                                                           // the option --advertise-host; "" if it is not set
	Last   func() string                                                    // the RPC address of the last run, or ""
	Lookup func(ctx context.Context, host string) (ips []string, err error) // resolves a name
}

// ownAddresses determines the addresses at which others reach this node. For a port that listens on all interfaces, the
// address is not obvious. For that case only, it uses a record of which nodes answer at which addresses.
type ownAddresses struct {
	o ownOptions

	mu sync.Mutex // protects the fields below
	// resolved has the addresses to which each --join entry resolved last.
	resolved  map[string][]string
	responses map[string]responders // by address
	// local is this machine's IP address on a connection with another node. Other nodes can therefore reach it.
	local netip.Addr
}

// responders records who has answered probes of one address since this process started: this process
// itself, other nodes, or both.
type responders struct {
	own, others bool // whether this process has answered; whether another node has
	wasLocal    bool // the address belonged to this machine then
}

// newOwnAddresses returns an ownAddresses that has learned nothing yet.
func newOwnAddresses(o ownOptions) *ownAddresses {
	return &ownAddresses{o: o, resolved: map[string][]string{}, responses: map[string]responders{}}
}

// computeAdvertisedAddresses determines the addresses that others dial. It uses the first of these that
// exists: the host in --advertise-host, the address that a port is bound to, the --join
// entry that leads to this node, an address of this machine.
//
// It does not use the machine's host name. Others often can't resolve that, and
// Debian resolves it to 127.0.1.1.
func (o *ownAddresses) computeAdvertisedAddresses(ctx context.Context, b httpserver.Addresses) Advertised {
	a := Advertised{HTTP: b.HTTP, RPC: b.RPC, Gossip: b.Gossip}
	if host := o.o.Host; host != "" {
		a.HTTP = withHost(a.HTTP, host)
		a.RPC = withHost(a.RPC, host)
		a.Gossip = withHost(a.Gossip, host)
	}

	if isWildcardAddress(a.RPC) {
		if entry := o.ownJoinEntry(); entry != "" {
			a.RPC = entry
		} else {
			a.RPC = withHost(a.RPC, o.localIP(b))
		}
	}

	for _, addr := range []*string{&a.HTTP, &a.Gossip} {
		if isWildcardAddress(*addr) {
			*addr = withHost(*addr, HostOf(a.RPC))
		}
	}

	a.GossipIP = o.gossipIP(ctx, HostOf(a.Gossip), b)
	return a
}

// ownJoinEntry returns the first --join entry that points to this node and is not a loopback or
// unspecified address. It returns "" if there is none.
func (o *ownAddresses) ownJoinEntry() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, entry := range o.o.Join {
		if !isLoopbackOrUnspecified(HostOf(entry)) && o.pointsToSelf(entry) {
			return entry
		}
	}
	return ""
}

// pointsToSelf reports whether this process, and no other node, has answered at the addresses of a --join
// entry. Other nodes answer there too if the name resolves to all members or to a load balancer.
func (o *ownAddresses) pointsToSelf(entry string) bool {
	here := false
	for _, addr := range append([]string{entry}, o.resolved[entry]...) {
		a := o.responses[addr]
		if a.others {
			return false
		}
		if a.own && (!a.wasLocal || isLocal(addr)) {
			here = true
		}
	}
	return here
}

// isLocal reports whether addr has an IP address of this machine. It is false for
// names.
func isLocal(addr string) bool {
	ip, err := netip.ParseAddr(HostOf(addr))
	return err == nil && slices.Contains(localAddrs(), ip)
}

// gossipIP returns the IP address to advertise in gossip for `host`. It ignores loopback results of the
// lookup, which other machines can't use. Debian resolves the machine's own name to such an address.
func (o *ownAddresses) gossipIP(ctx context.Context, host string, b httpserver.Addresses) string {
	if net.ParseIP(host) != nil {
		return host
	}

	ctx, cancel := context.WithTimeout(ctx, lookupWithin)
	defer cancel()
	found, _ := o.o.Lookup(ctx, host) // a name that does not resolve yet is looked up again later
	found = slices.DeleteFunc(found, isLoopbackOrUnspecified)
	own := localAddrs()
	for _, ip := range found {
		if a, err := netip.ParseAddr(ip); err == nil && slices.Contains(own, a) {
			return ip
		}
	}

	if len(found) > 0 {
		return found[0]
	}
	if !isWildcardAddress(b.Gossip) {
		return HostOf(b.Gossip)
	}
	return o.localIP(b)
}

// localIP returns an IP address of this machine. It prefers the local address of a connection with
// another node, then the address that the previous run used, and then the first address of any
// network interface.
func (o *ownAddresses) localIP(b httpserver.Addresses) string {
	own := localAddrs()
	if strings.HasPrefix(b.RPC, "0.0.0.0:") {
		own = slices.DeleteFunc(own, netip.Addr.Is6) // the port listens on IPv4 only
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Contains(own, o.local) {
		o.local = netip.Addr{} // the machine no longer has this address
	}

	last, _ := netip.ParseAddr(HostOf(o.o.Last())) // invalid if it was a name
	switch {
	case o.local.IsValid():
		return o.local.String()
	case slices.Contains(own, last):
		return last.String()
	case len(own) > 0:
		return own[0].String()
	}
	return "127.0.0.1" // there is no network
}

// localAddrs returns the addresses of this machine that others may reach, IPv4
// first.
func localAddrs() []netip.Addr {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}

	var own []netip.Addr
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().IsGlobalUnicast() {
			own = append(own, p.Addr().Unmap())
		}
	}

	slices.SortStableFunc(own, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	return own
}

// recordLocalIP records this machine's address on a connection with another node.
func (o *ownAddresses) recordLocalIP(addr net.Addr) {
	tcp, ok := addr.(*net.TCPAddr)
	if !ok {
		return
	}
	a := tcp.AddrPort().Addr().Unmap()
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.local.IsValid() && a.IsGlobalUnicast() { // the first address stays while the machine has it
		o.local = a
	}
}

// recordResponse records who answered a probe of addr: this process itself if `own` is true, or else another node.
func (o *ownAddresses) recordResponse(addr string, own bool) {
	local := own && isLocal(addr)
	o.mu.Lock()
	defer o.mu.Unlock()
	a, known := o.responses[addr]
	if known || len(o.responses) < nodesMax {
		o.responses[addr] = responders{own: a.own || own, others: a.others || !own, wasLocal: a.wasLocal || local}
	}
}

// isJoinAddress reports whether addr is listed in --join, or a host name listed there has resolved to it.
func (o *ownAddresses) isJoinAddress(addr string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.o.Join, func(entry string) bool {
		return entry == addr || slices.Contains(o.resolved[entry], addr)
	})
}

// awaitsJoinResponse reports whether some --join entry has had no answer yet.
func (o *ownAddresses) awaitsJoinResponse() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	hasAnswered := func(addr string) bool { return o.responses[addr] != responders{} }
	return slices.ContainsFunc(o.o.Join, func(entry string) bool {
		return !hasAnswered(entry) && !slices.ContainsFunc(o.resolved[entry], hasAnswered)
	})
}

// joinAddresses resolves at most `limit` of the --join entries. An entry with several addresses
// is replaced by those addresses, since a different node may answer at each.
func (o *ownAddresses) joinAddresses(ctx context.Context, limit int) []string {
	found := make([][]string, len(o.o.Join))
	ctx, cancel := context.WithTimeout(ctx, lookupWithin)
	defer cancel()
	var wg sync.WaitGroup
	for i, entry := range o.o.Join[:min(len(o.o.Join), limit)] {
		wg.Go(func() {
			ips, err := o.o.Lookup(ctx, HostOf(entry))
			if err != nil || len(ips) < 2 {
				found[i] = []string{entry}
				return // dialing the entry reports the error
			}
			for _, ip := range ips {
				found[i] = append(found[i], withHost(entry, ip))
			}
		})
	}
	wg.Wait()
	o.mu.Lock()
	defer o.mu.Unlock()

	for i, entry := range o.o.Join {
		o.resolved[entry] = found[i]
	}
	return slices.Concat(found...)
}

// isWildcardAddress reports whether an address stands for all interfaces, as 0.0.0.0:8081
// does.
func isWildcardAddress(addr string) bool {
	host := HostOf(addr)
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}

// isLoopbackOrUnspecified reports whether a host is a loopback or unspecified address, which on
// every machine leads to that machine itself.
func isLoopbackOrUnspecified(host string) bool {
	if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && (ip.IsLoopback() || ip.IsUnspecified())
}
