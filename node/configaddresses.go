package node

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"ringbin/node/internal/addresses"
)

// defaultRPCPort is the port of a Join entry that has none.
const defaultRPCPort = "8081"

// normalizeJoinAddresses returns the Join entries with their ports, and without blank ones such as a trailing comma
// leaves.
func normalizeJoinAddresses(entries []string) (complete []string) {
	for _, entry := range entries {
		entry = strings.TrimSpace(entry)
		if host := strings.Trim(entry, "[]"); isHost(host) {
			entry = net.JoinHostPort(host, defaultRPCPort)
		}
		if entry != "" {
			complete = append(complete, entry)
		}
	}
	return complete
}

// listenAddress is the value of an option that names a port to listen on.
type listenAddress struct{ field, addr string }

func (c Config) listenAddresses() []listenAddress {
	all := []listenAddress{{"http", c.HTTP}, {"rpc", c.RPC}, {"gossip", c.Gossip}}
	if c.Admin != "" {
		all = append(all, listenAddress{"admin", c.Admin})
	}
	if c.S3 != "" {
		all = append(all, listenAddress{"s3", c.S3})
	}
	return all
}

// invalidAddressOption returns the first option with a malformed address and its requirement, or two empty strings.
func (c Config) invalidAddressOption() (field, want string) {
	for _, a := range c.listenAddresses() {
		if _, _, ok := splitAddress(a.addr); !ok {
			return a.field, fmt.Sprintf("host:port required, with a port up to 65535, not %q", a.addr)
		}
	}
	for _, entry := range c.Join {
		if _, port, ok := splitAddress(entry); !ok || port == 0 {
			return "join", fmt.Sprintf("RPC addresses as HOST or HOST:PORT, separated by commas, not %q", entry)
		}
	}
	if c.AdvertiseHost != "" && !isHost(c.AdvertiseHost) {
		return "advertise-host", fmt.Sprintf("a host name or an IP address without scheme, brackets or port, not %q", c.AdvertiseHost)
	}
	if c.ContentBaseURL != "" && !addresses.IsBaseURL(c.ContentBaseURL) {
		return "content-base-url", "an absolute http or https URL without query"
	}
	return "", ""
}

// splitAddress parses host:port. As for [net.Listen], the host may be empty and the port may be a service name.
func splitAddress(addr string) (host string, port int, ok bool) {
	host, service, err := net.SplitHostPort(addr)
	if err == nil {
		port, err = net.DefaultResolver.LookupPort(context.Background(), "tcp", service)
	}
	return host, port, err == nil && (host == "" || isHost(host))
}

// isHost reports whether text has the form of an IP address or a host name. Underscores are allowed, because the
// names of containers have them.
func isHost(text string) bool {
	if _, err := netip.ParseAddr(text); err == nil {
		return true
	}
	name := strings.ToLower(strings.ReplaceAll(strings.TrimSuffix(text, "."), "_", "x"))
	return isDomain(name) && strings.Trim(name, "0123456789.") != ""
}

// checkPortConflicts returns an error if two options name the same port of the same host.
func (c Config) checkPortConflicts() error {
	all := c.listenAddresses()
	for i, a := range all {
		host, port, _ := splitAddress(strings.Replace(a.addr, "localhost:", "127.0.0.1:", 1))
		for _, b := range all[i+1:] {
			otherHost, otherPort, _ := splitAddress(strings.Replace(b.addr, "localhost:", "127.0.0.1:", 1))
			if port != 0 && port == otherPort && (host == otherHost || isWildcard(host) || isWildcard(otherHost)) {
				return fmt.Errorf("%s (%s) and %s (%s) use the same port: change one of them", a.field, a.addr, b.field, b.addr)
			}
		}
	}
	return nil
}

func isWildcard(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "" || err == nil && ip.IsUnspecified()
}
