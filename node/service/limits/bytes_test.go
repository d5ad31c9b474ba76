package limits

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/node/fairshare"
	"ringbin/node/internal/statetest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestDailyBytes checks that an allowance refills evenly in a day, and that a refusal
// says when the content will fit.
func TestDailyBytes(t *testing.T) {
	t.Parallel()
	const daily, hour = 24_000, time.Hour
	synctest.Test(t, func(t *testing.T) {
		r, who := newRates(), fairshare.AccountTenant("a")
		for _, c := range []struct {
			after time.Duration
			n     int64
			wait  time.Duration
		}{
			{0, 20_000, 0},
			{0, 4_000, 0},
			{0, 1_000, hour},
			{hour, 1_000, 0},
			{0, 100, 6 * time.Minute},
			{0, 50_000, 24 * hour}, // it will never fit, but may be stored once nothing else counts
			{24 * hour, 50_000, 0},
			{24 * hour, 1_000, 3 * hour},
			{100 * hour, 24_000, 0},
		} {
			time.Sleep(c.after)
			_, err := takeTokens(r.stored, who, allowancePer(24*hour, daily), "ip", c.n, c.n)
			got := time.Duration(0)
			if e, ok := errors.AsType[*storage.Error](err); ok {
				got = e.RetryAfter
			}
			if got.Round(time.Second) != c.wait {
				t.Errorf("%v later, %v bytes wait %v, want %v", c.after, c.n, got, c.wait)
			}
		}
		s := &Service{rates: r}
		s.GiveBackBytes(who, 2_000)
		if _, err := takeTokens(r.stored, who, allowancePer(24*hour, daily), "ip", 1_000, 1_000); err != nil {
			t.Errorf("what was given back: %v", err)
		}
	})
}

// TestTakeBytes checks that each tenant has an allowance of its own, and that small
// content counts as one KiB.
func TestTakeBytes(t *testing.T) {
	t.Parallel()
	st, _ := statetest.New(t)
	statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.LevelNewest})
	s := New(st, nil, nil)
	client := func(addr string) fairshare.Tenant { return fairshare.ClientTenant(netip.MustParseAddr(addr)) }
	a := client("2001:db8:0:1::1")
	if err := s.TakeBytes(a, 1<<40); err != nil {
		t.Errorf("without a limit: %v", err)
	}
	statetest.MustRun(t, st, meta.SetSettings{Patch: meta.SettingsPatch{AnonymousDailyBytes: new(int64(4 << 10))}})
	for range 4 {
		if err := s.TakeBytes(a, 1); err != nil {
			t.Fatal(err)
		}
	}
	b := client("2001:db8:0:2::1")
	for tenant, full := range map[fairshare.Tenant]bool{a: true, b: false, {}: false} {
		if err := s.CheckBytes(tenant, 1); (storage.KindOf(err) == storage.KindRateLimited) != full {
			t.Errorf("customer %v: %v", tenant, err)
		}
	}
	s.GiveBackBytes(a, 1)
	if err := s.TakeBytes(a, 1); err != nil {
		t.Errorf("what was given back: %v", err)
	}
	// The /56 around these networks may store four times as much, so 12 KiB more.
	n := 0
	for i := range 5 {
		for s.TakeBytes(client(fmt.Sprintf("2001:db8:0:%d::1", 10+i)), 1) == nil {
			n++
		}
	}
	if n != 12 {
		t.Errorf("%d pieces from other networks of one /56, want 12", n)
	}
	if err := s.TakeBytes(client("2001:db8:0:100::1"), 1); err != nil {
		t.Errorf("from another /56: %v", err)
	}
}
