package admission

import (
	"net"
	"net/netip"
	"sync"
)

// hostsMax is the maximum number of addresses in a Hosts, about ten times the node count of a large cluster.
// When a Hosts is full, each new address replaces an old one.
const hostsMax = 1024

// Hosts is the set of known IP addresses of cluster members. Connections from these addresses get priority, but
// still have to authenticate. The zero value is an empty set.
type Hosts struct {
	mu  sync.Mutex // protects ips
	ips map[netip.Addr]bool
}

// Add adds addresses, with or without a port. It ignores host names.
func (h *Hosts) Add(addrs ...string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ips == nil {
		h.ips = map[netip.Addr]bool{}
	}
	for _, addr := range addrs {
		ip := parseIP(addr)
		if !ip.IsValid() || h.ips[ip] {
			continue
		}
		if len(h.ips) >= hostsMax {
			for other := range h.ips {
				delete(h.ips, other)
				break
			}
		}
		h.ips[ip] = true
	}
}

// Has reports whether an address, with or without a port, was added.
func (h *Hosts) Has(addr string) bool { return h.has(parseIP(addr)) }

func (h *Hosts) has(ip netip.Addr) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.ips[ip]
}

// parseIP returns the IP address in addr, or an invalid one if there is none.
func parseIP(addr string) netip.Addr {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		addr = host
	}
	ip, err := netip.ParseAddr(addr)
	if err != nil {
		return netip.Addr{}
	}
	return ip.Unmap().WithZone("")
}
