package limits

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/node/fairshare"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestBucket checks that a bucket holds the allowance of one minute and refills
// evenly, and that a refusal says when the next request is admitted.
func TestBucket(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRates()
		for i := range 6 {
			got, err := takeToken(r.keys, fairshare.AccountTenant("k"), allowancePer(time.Minute, 6), "key")
			if err != nil || got.Limit != 6 || got.Remaining != int64(5-i) {
				t.Fatalf("request %d: %+v %v", i, got, err)
			}
		}
		_, err := takeToken(r.keys, fairshare.AccountTenant("k"), allowancePer(time.Minute, 6), "key")
		e, ok := err.(*storage.Error) //nolint:errorlint // admitClusterWide does not wrap it
		if !ok || e.Kind != storage.KindRateLimited || e.RetryAfter.Round(time.Second) != 10*time.Second || e.Details["scope"] != "key" {
			t.Fatalf("the seventh of six: %v", err)
		}
		if _, err := takeToken(r.keys, fairshare.AccountTenant("other"), allowancePer(time.Minute, 6), "key"); err != nil {
			t.Fatalf("another key: %v", err)
		}
		time.Sleep(10 * time.Second)
		if _, err := takeToken(r.keys, fairshare.AccountTenant("k"), allowancePer(time.Minute, 6), "key"); err != nil {
			t.Fatalf("after the time it was told to wait: %v", err)
		}
		if _, err := takeToken(r.keys, fairshare.AccountTenant("k"), allowancePer(time.Minute, 6), "key"); err == nil {
			t.Fatal("two were admitted where one had refilled")
		}
		if got, err := takeToken(r.keys, fairshare.AccountTenant("k"), allowancePer(time.Minute, 0), "key"); err != nil || got.Limit != 0 {
			t.Fatalf("switched off: %+v %v", got, err)
		}
	})
}

// TestBursts checks a bucket that holds more than it gets in a second.
func TestBursts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRates()
		a := allowanceOf(meta.Rate{PerSecond: 10, Burst: 50})
		take := func(n int) (got int) {
			for range n {
				if _, err := takeToken(r.addrs, fairshare.AccountTenant("a"), a, "ip"); err == nil {
					got++
				}
			}
			return got
		}
		if got := take(60); got != 50 {
			t.Fatalf("%d at once", got)
		}
		time.Sleep(time.Second)
		if got := take(60); got != 10 {
			t.Fatalf("%d a second later", got)
		}
	})
}

// TestNetworksHaveBuckets checks that the addresses of a /64 share a bucket, and that all
// of a /56 have four times as much. A refused request must not use up the buckets of
// others.
func TestNetworksHaveBuckets(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRates()
		take := func(from string) (Rate, error) {
			return takeToken(r.addrs, fairshare.ClientTenant(netip.MustParseAddr(from)), allowancePer(time.Minute, 6), "ip")
		}
		fill := func(from string) (n int) {
			for ; n < 100; n++ {
				if _, err := take(from); err != nil {
					break
				}
			}
			return n
		}
		if n := fill("2001:db8::1") + fill("2001:db8::f:1"); n != 6 {
			t.Errorf("%d from one /64, want 6", n)
		}
		for range 100 {
			_, _ = take("2001:db8::1") // refused
		}
		n := 0
		for i := range 8 {
			n += fill(fmt.Sprintf("2001:db8:0:%d::1", i+1))
		}
		if n != 18 {
			t.Errorf("%d more from its /56, want 18", n)
		}
		if got, err := take("2001:db8:0:99::1"); err == nil || got.Limit != 24 || got.Remaining != 0 {
			t.Errorf("in a full /56: %+v %v", got, err)
		}
		if got, err := take("2001:db8:0:100::1"); err != nil || got.Limit != 6 || got.Remaining != 5 {
			t.Errorf("in another /56: %+v %v", got, err)
		}
	})
}

// TestPasteRates checks that classes have separate buckets, that requests with a key
// count only for the key, and that 0 means no limit.
func TestPasteRates(t *testing.T) {
	t.Parallel()
	st, _ := statetest.New(t)
	s := &Service{state: st, rates: newRates()}
	off, few := meta.Rate{}, meta.Rate{PerSecond: 1, Burst: 3}
	two := int64(2)
	statetest.MustRun(t, s.state, meta.SetSettings{Patch: meta.SettingsPatch{Paste69: &meta.Paste69Patch{Rates: &meta.Paste69RatesPatch{
		WriteAddr: &few, WriteKey: &few, ReadAddr: &few, ReadKey: &off, KeyRequestsPerHour: &two, WrongSecretsPerMinute: &two,
	}}}})
	here, there := netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("2001:db8:0:1::1")
	key := accounts.Caller{Account: "a", Key: "k"}
	for _, c := range []struct {
		name  string
		class RateClass
		who   accounts.Caller
		from  netip.Addr
		max   int // admitted at once; -1: no limit
	}{
		{"writes", RateWrites, accounts.Caller{}, here, 3},
		{"writes from elsewhere", RateWrites, accounts.Caller{}, there, 3},
		{"writes with a key", RateWrites, key, here, 3},
		{"reads", RateReads, accounts.Caller{}, here, 3},
		{"reads with a key", RateReads, key, here, -1},
		{"key requests", RateKeyRequests, accounts.Caller{}, here, 2},
		{"key requests with a key count on the address", RateKeyRequests, key, here, 0},
		{"wrong secrets", RateWrongSecrets, key, there, 2},
		{"reports of abuse", RateReports, key, here, reportsPerHour},
	} {
		n := 0
		var err error
		for ; n < 20 && err == nil; n++ {
			err = s.Admit(t.Context(), c.class, c.who, c.from)
		}
		// On a slow machine a bucket may get new tokens during the loop.
		if c.max < 0 && err != nil || c.max >= 0 && (n < c.max+1 || n > c.max+3) {
			t.Errorf("%s: %d, %v", c.name, n-1, err)
		}
		if err == nil {
			continue
		}
		e, ok := err.(*storage.Error) //nolint:errorlint // it is never wrapped
		if !ok || e.Kind != storage.KindRateLimited || e.RetryAfter <= 0 {
			t.Errorf("%s: %#v", c.name, err)
		}
	}
	if err := s.CheckWrongSecrets(there); storage.KindOf(err) != storage.KindRateLimited {
		t.Errorf("a secret may be checked after too many wrong ones: %v", err)
	}
	for range 10 {
		if err := s.CheckWrongSecrets(here); err != nil {
			t.Errorf("a check counts as a wrong secret: %v", err)
		}
	}
}
