package fairshare

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
)

// TestOneTenantLeavesRoom: a tenant who holds all that it can get leaves the rest
// to others.
func TestOneTenantLeavesRoom(t *testing.T) {
	t.Parallel()
	p := New(4, 3)
	greedy, other := WithTenant(t.Context(), AccountTenant("greedy")), WithTenant(t.Context(), AccountTenant("other"))
	var held []func()
	for range 3 {
		release, err := p.Acquire(greedy, "test", 1, 0)
		if err != nil {
			t.Fatal(err)
		}
		held = append(held, release)
	}
	if _, err := p.Acquire(greedy, "test", 1, 0); storage.CodeOf(err) != "overloaded" {
		t.Error("a customer got more than its part:", err)
	}
	release, err := p.Acquire(other, "test", 1, 0)
	if err != nil {
		t.Error("nothing was left:", err)
	}
	if _, err := p.Acquire(t.Context(), "test", 1, 0); storage.CodeOf(err) != "overloaded" {
		t.Error("more was given than there is:", err)
	}
	release()
	if release, err := p.Acquire(t.Context(), "test", 1, 0); err != nil {
		t.Error("the node's own work has no part:", err)
	} else {
		release()
	}
	for _, release := range held {
		release()
		release() // a second call has no effect
	}
	if release, err := p.Acquire(greedy, "test", 100, 0); err != nil {
		t.Error("an amount above the part takes the part:", err)
	} else {
		release()
	}
	if len(p.parts) != 0 {
		t.Errorf("%d customers are still counted", len(p.parts))
	}
}

func TestTakeWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := New(2, 1)
		ctx := WithTenant(t.Context(), AccountTenant("a"))
		first, err := p.Acquire(ctx, "test", 1, 0)
		if err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		if _, err := p.Acquire(ctx, "test", 1, time.Second); err == nil || time.Since(start) != time.Second {
			t.Errorf("%v after %v", err, time.Since(start))
		}
		time.AfterFunc(time.Second, first)
		second, err := p.Acquire(ctx, "test", 1, time.Minute)
		if err != nil || time.Since(start) != 2*time.Second {
			t.Errorf("%v after %v", err, time.Since(start))
		}
		second()
	})
}

// client returns the tenant at an address.
func client(addr string) Tenant { return ClientTenant(netip.MustParseAddr(addr)) }

// TestClientAt checks which addresses belong to one tenant, and which networks are
// counted with it.
func TestClientAt(t *testing.T) {
	t.Parallel()
	for addr, want := range map[string][]string{
		"192.0.2.1":             {"192.0.2.1"},
		"::ffff:192.0.2.1":      {"192.0.2.1"},
		"2001:db8:1:203::1":     {"2001:db8:1:203::/64", "2001:db8:1:200::/56", "2001:db8:1::/48"},
		"2001:db8:1:203:f::1%0": {"2001:db8:1:203::/64", "2001:db8:1:200::/56", "2001:db8:1::/48"},
	} {
		var names []string
		for name := range client(addr).Counted {
			names = append(names, name)
		}
		if !slices.Equal(names, want) {
			t.Errorf("%s counts as %q, want %q", addr, names, want)
		}
	}
}

// TestNetworksAreCounted checks that all addresses of a home line or a company get only
// several times as much as one tenant, however many networks they use.
func TestNetworksAreCounted(t *testing.T) {
	t.Parallel()
	var c Counter
	enter := func(from string) bool {
		_, ok := c.TryAcquire(client(from), 2, 16)
		return ok
	}
	fill := func(networks ...string) (n int) {
		for _, network := range networks {
			for enter(network + "::1") {
				n++
			}
		}
		return n
	}
	if n := fill("2001:db8:0:1"); n != 2 {
		t.Errorf("a /64 has %d open, want 2", n)
	}
	if !c.IsOverHalfLimit(client("2001:db8:0:1::1"), 2, 16) || c.IsOverHalfLimit(client("2001:db8:0:2::1"), 2, 16) {
		t.Error("IsOverHalfLimit is wrong for a full /64, or for its neighbor")
	}
	if n := fill("2001:db8:0:2", "2001:db8:0:3", "2001:db8:0:4", "2001:db8:0:5", "2001:db8:0:6"); n != 6 {
		t.Errorf("the rest of a /56 has %d open, want 6", n)
	}
	if !c.IsOverHalfLimit(client("2001:db8:0:9::1"), 2, 16) {
		t.Error("IsOverHalfLimit is wrong in a full /56")
	}
	if n := fill("2001:db8:0:100", "2001:db8:0:101", "2001:db8:0:102", "2001:db8:0:103", "2001:db8:0:200"); n != 8 {
		t.Errorf("the rest of a /48 has %d open, want 8: no network may have more than 16", n)
	}
	if !enter("2001:db8:1::1") || !enter("192.0.2.1") {
		t.Error("a full network leaves no room for others")
	}
}

// TestNetworkLeavesRoom checks that the networks of one /48 leave a part of a Pool to
// others.
func TestNetworkLeavesRoom(t *testing.T) {
	t.Parallel()
	p := New(4, 2)
	take := func(from string) error {
		_, err := p.Acquire(WithTenant(t.Context(), client(from)), "test", 1, 0)
		return err
	}
	for _, from := range []string{"2001:db8:0:1::1", "2001:db8:0:f00::1"} {
		if err := take(from); err != nil {
			t.Fatal(err)
		}
	}
	if err := take("2001:db8:0:2::1"); storage.CodeOf(err) != "overloaded" {
		t.Error("a /48 got more than the part of a customer:", err)
	}
	if err := take("2001:db8:1::1"); err != nil {
		t.Error("nothing was left for others:", err)
	}
	if len(p.parts) != 9 { // 3 of /64, 3 of /56, 2 of /48 and the whole pool
		t.Errorf("%d customers and networks are counted", len(p.parts))
	}
}
