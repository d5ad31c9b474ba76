package abuse

import (
	"net/netip"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/storage/meta"
)

// TestOpenFromItsLevel checks that pages link to the form only once all members of the
// cluster know reports.
func TestOpenFromItsLevel(t *testing.T) {
	t.Parallel()
	st, _ := statetest.New(t)
	s := New(Options{State: st})
	if s.Open() {
		t.Error("it is open at the released level")
	}
	statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.Level2})
	if !s.Open() {
		t.Error("it is shut at its level")
	}
}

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
