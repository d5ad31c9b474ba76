package fetch

import (
	"net/netip"
	"slices"
)

// refusedPrefixes are the private and local networks, and the addresses that no server on the
// Internet has. The fetcher never connects to them.
var refusedPrefixes = mustParsePrefixes(
	"0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12",
	"192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24", "192.168.0.0/16", "198.18.0.0/15",
	"198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/4", "240.0.0.0/4",
	"::/128", "::1/128", "100::/64", "2001::/23", "2001:db8::/32", "fc00::/7", "fe80::/10",
	"fec0::/10", "ff00::/8",
)

// Prefixes of IPv6 addresses that stand for an IPv4 address.
var (
	compatible = netip.MustParsePrefix("::/96") // obsolete, but a kernel may support it
	nat64      = netip.MustParsePrefix("64:ff9b::/96")
	nat64Local = netip.MustParsePrefix("64:ff9b:1::/48")
	sixToFour  = netip.MustParsePrefix("2002::/16")
)

func mustParsePrefixes(list ...string) []netip.Prefix {
	parsed := make([]netip.Prefix, 0, len(list))
	for _, p := range list {
		parsed = append(parsed, netip.MustParsePrefix(p))
	}
	return parsed
}

// isForbiddenAddr reports whether the fetcher must not connect to an address. It checks the address, and any IPv4
// address inside it, against refusedPrefixes, `deny` (the operator's list) and `own` (the addresses of this
// host and the cluster).
func isForbiddenAddr(a netip.Addr, deny []netip.Prefix, own []netip.Addr) bool {
	if !a.IsValid() || a.Zone() != "" {
		return true
	}

	for _, form := range append(embeddedIPv4(a), a.Unmap()) {
		within := func(p netip.Prefix) bool { return p.Contains(form) }
		if slices.ContainsFunc(refusedPrefixes, within) || slices.ContainsFunc(deny, within) || slices.Contains(own, form) {
			return true
		}
	}
	return false
}

// embeddedIPv4 returns the IPv4 addresses that may be embedded in an IPv6 address, as in NAT64 or 6to4.
func embeddedIPv4(a netip.Addr) []netip.Addr {
	if !a.Is6() || a.Is4In6() {
		return nil
	}

	b := a.As16()
	last := netip.AddrFrom4([4]byte(b[12:16]))
	switch {
	case nat64.Contains(a), compatible.Contains(a):
		return []netip.Addr{last}
	case sixToFour.Contains(a):
		return []netip.Addr{netip.AddrFrom4([4]byte(b[2:6]))}
	case !nat64Local.Contains(a):
		return nil
	}

	// In the local NAT64 range, the position of the IPv4 address depends on the network's prefix length (RFC
	// 6052), which we don't know. With /96 it is the last four bytes. With /64 it is bytes 9 to 12, followed
	// by zeros. With /48 and /56 the last four bytes are zero, so we return 0.0.0.0, which is always refused.
	if b[13]|b[14]|b[15] == 0 {
		return []netip.Addr{last, netip.AddrFrom4([4]byte(b[9:13]))}
	}
	return []netip.Addr{last}
}
