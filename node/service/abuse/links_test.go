package abuse

import (
	"net/netip"
	"testing"
)

// TestNetworks checks that one person can't report from many addresses.
func TestNetworks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"192.0.2.1", "::ffff:192.0.2.1", true},
		{"192.0.2.1", "192.0.2.2", false},
		{"2001:db8:1:2::1", "2001:db8:1:ffff::2", true},
		{"2001:db8:1::1", "2001:db8:2::1", false},
		{"fe80::1%a", "fe80::1%b", true},
	} {
		if got := reporterNetwork(netip.MustParseAddr(c.a)) == reporterNetwork(netip.MustParseAddr(c.b)); got != c.same {
			t.Errorf("%s and %s are one: %t", c.a, c.b, got)
		}
	}
}
