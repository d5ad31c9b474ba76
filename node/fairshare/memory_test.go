package fairshare

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

const mib = 1 << 20

func newRequest(t *testing.T, p *Pool, account string) (ctx context.Context, finish func()) {
	t.Helper()
	return p.WithReservation(WithTenant(t.Context(), AccountTenant(account)))
}

func mustRequire(ctx context.Context, t *testing.T, size int64) {
	t.Helper()
	if err := Require(ctx, "test", size, 0); err != nil {
		t.Error(err)
	}
}

func TestRequestNeverWaitsForItself(t *testing.T) {
	t.Parallel()
	p := New(64*mib, 32*mib)
	ctx, finish := newRequest(t, p, "a")
	for range 5 {
		if _, err := p.Acquire(ctx, "test", 10*mib, 0); err != nil {
			t.Fatal(err)
		}
	}
	if mustRequire(ctx, t, 20*mib); p.Used() != 52*mib {
		t.Errorf("%d bytes are reserved, want the share and 20 MiB", p.Used())
	}
	if err := Require(ctx, "test", mib, 12*mib); storage.KindOf(err) != storage.KindTooLarge {
		t.Error("more than the pool:", err)
	}
	if Trim(ctx); p.Used() != 32*mib {
		t.Errorf("%d bytes are reserved, want the share", p.Used())
	}
	if finish(); len(p.parts) != 0 {
		t.Error("still reserved:", p.parts)
	}
}

// Requests that announce their size all finish. Of the others, the oldest does, and none waits in vain.
func TestGrowingRequests(t *testing.T) {
	t.Parallel()
	for _, announces := range []bool{true, false} {
		for _, accounts := range []int{1, 3, 12} {
			synctest.Test(t, func(t *testing.T) {
				p, start := New(64*mib, 32*mib), time.Now()
				var all sync.WaitGroup
				for i := range 12 {
					all.Go(func() {
						ctx, finish := newRequest(t, p, fmt.Sprint(i%accounts))
						defer finish()
						if announces {
							Expect(ctx, 30*mib)
						}
						for range 15 {
							if err := Require(ctx, "test", 2*mib, 0); err != nil {
								if announces || i == 0 || !errors.Is(err, errDeadlock) {
									t.Errorf("request %d of %d accounts: %v", i, accounts, err)
								}
								return
							}
							if used := p.Used(); used > int64(min(accounts, 2))*32*mib {
								t.Errorf("%d accounts hold %d bytes", accounts, used)
							}
							time.Sleep(time.Millisecond)
						}
					})
					synctest.Wait()
				}
				if all.Wait(); time.Since(start) >= MemoryWait || !p.IsIdle() {
					t.Errorf("%d bytes are reserved after %v", p.Used(), time.Since(start))
				}
			})
		}
	}
}

func TestWaitingRequestDelaysOnlyItsTenant(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := New(64*mib, 32*mib)
		first, finish := newRequest(t, p, "a")
		mustRequire(first, t, mib)
		large, _ := newRequest(t, p, "a")
		var waiting sync.WaitGroup
		waiting.Go(func() { mustRequire(large, t, 32*mib) })
		synctest.Wait()
		for account, want := range map[string]bool{"a": false, "b": true} {
			ctx, _ := newRequest(t, p, account)
			if _, err := p.Acquire(ctx, "test", mib, 0); (err == nil) != want {
				t.Errorf("a new request of %s: %v", account, err)
			}
		}
		mustRequire(first, t, mib) // the large request waits for this one, which must not queue behind it
		finish()
		waiting.Wait()
	})
}

func TestOversizedRequestDelaysNoOtherTenant(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := New(64*mib, 32*mib)
		first, finish := newRequest(t, p, "a")
		mustRequire(first, t, 10*mib)
		oversized, _ := newRequest(t, p, "b")
		var waiting sync.WaitGroup
		waiting.Go(func() { mustRequire(oversized, t, 60*mib) })
		synctest.Wait()
		ctx, _ := newRequest(t, p, "c")
		if _, err := p.Acquire(ctx, "test", mib, 0); err != nil {
			t.Error(err)
		}
		finish()
		waiting.Wait()
	})
}

func TestAddressesLeaveMemoryForAccounts(t *testing.T) {
	t.Parallel()
	p := New(64*mib, 32*mib)
	for i := range 4 {
		ctx, _ := p.WithReservation(WithTenant(t.Context(), client(fmt.Sprint("192.0.2.", i))))
		if _, err := p.Acquire(ctx, "test", 16*mib, 0); (err == nil) != (i < 3) {
			t.Errorf("address %d: %v", i, err)
		}
	}
	ctx, _ := newRequest(t, p, "a")
	mustRequire(ctx, t, 16*mib)
}

func TestLoad(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := New(64*mib, 32*mib)
		load := func(size int64) (reserved int64, err error) {
			ctx, finish := newRequest(t, p, "a")
			defer finish()
			got, err := Load(ctx, "test", func(m *Meter) (n int64, _ error) {
				for n < size && m.Add(1<<10) {
					n += 1 << 10
				}
				return n, nil
			})
			if err == nil && got != size {
				t.Errorf("a partial result: %d of %d", got, size)
			}
			return reservationOf(ctx).size(), err
		}
		other, finish := newRequest(t, p, "a")
		mustRequire(other, t, 30*mib)
		if reserved, err := load(Allowance); reserved != 0 || err != nil {
			t.Error("a small read:", reserved, err)
		}
		if reserved, err := load(3 * mib); reserved != 0 || storage.CodeOf(err) != "overloaded" {
			t.Error("without memory:", reserved, err)
		}
		time.AfterFunc(time.Second, finish)
		if reserved, err := load(3 * mib); reserved != 3*mib || err != nil {
			t.Error("after a wait:", reserved, err)
		}
		if reserved, err := load(65 * mib); reserved != 0 || storage.CodeOf(err) != errcode.ExceedsMemory {
			t.Error("more than the pool:", reserved, err)
		}
	})
}
