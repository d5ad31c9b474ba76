// Package fairshare divides scarce resources of a node among its tenants: memory, upload
// slots, requests. So one tenant who sends slowly can't block other tenants.
//
// A tenant is the account of a key, or else the address of a client. One client can have many
// IPv6 addresses, so usage is also counted for the /56 and /48 networks that contain the address.
// The HTTP server determines the tenant of each request and puts it into the request's context.
package fairshare

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"ringbin/storage"
)

// Pool shares a limited resource, for example memory, among tenants. Each tenant may use at most a fixed part of
// it. Clients in the same IPv6 network also have a common limit.
type Pool struct {
	all         *semaphore.Weighted
	total, each int64

	mu    sync.Mutex       // protects parts
	parts map[string]*part // of tenants and networks that hold something or wait for it
}

type part struct {
	held  *semaphore.Weighted
	users int // callers of Acquire that hold units or wait for them
}

// New returns a Pool whose size in units is `total`. The argument `each` is the limit for one tenant.
func New(total, each int64) *Pool {
	return &Pool{all: semaphore.NewWeighted(total), total: total, each: min(each, total), parts: map[string]*part{}}
}

// Acquire reserves n units of the pool for the tenant in ctx. If they do not become free within the duration `wait`, it
// returns KindUnavailable (overloaded). If n exceeds the per-tenant limit, Acquire does not fail, but uses up that
// whole limit. Without a tenant in ctx, only the pool's total size applies.
func (p *Pool) Acquire(ctx context.Context, op string, n int64, wait time.Duration) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	leave, err := p.acquireTenantShare(ctx, n)
	if err == nil {
		if err = acquire(ctx, p.all, min(n, p.total)); err == nil {
			return sync.OnceFunc(func() {
				p.all.Release(min(n, p.total))
				leave()
			}), nil
		}
		leave()
	}
	return nil, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: "overloaded", Err: err}
}

// IsIdle reports whether all units are free.
func (p *Pool) IsIdle() bool {
	if !p.all.TryAcquire(p.total) {
		return false
	}
	p.all.Release(p.total)
	return true
}

// acquire takes n units from s. If they are available, it succeeds even when ctx has ended. So Acquire
// with a timeout of 0 still gets available units.
func acquire(ctx context.Context, s *semaphore.Weighted, n int64) error {
	if s.TryAcquire(n) {
		return nil
	}
	return s.Acquire(ctx, n)
}

// acquireTenantShare counts n units against the tenant's own limit, and against the limits of the IPv6
// networks that contain its address.
func (p *Pool) acquireTenantShare(ctx context.Context, n int64) (leave func(), err error) {
	n = min(n, p.each)
	tenant := TenantFromContext(ctx)
	if tenant == (Tenant{}) {
		return func() {}, nil
	}
	var taken []func()
	leave = func() {
		for _, give := range taken {
			give()
		}
	}
	for name := range tenant.Counted {
		give, err := p.acquireNamedShare(ctx, name, n)
		if err != nil {
			leave()
			return nil, err
		}
		taken = append(taken, give)
	}
	return leave, nil
}

func (p *Pool) acquireNamedShare(ctx context.Context, name string, n int64) (give func(), err error) {
	p.mu.Lock()
	own := p.parts[name]
	if own == nil {
		own = &part{held: semaphore.NewWeighted(p.each)}
		p.parts[name] = own
	}
	own.users++
	p.mu.Unlock()
	gone := func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if own.users--; own.users == 0 {
			delete(p.parts, name)
		}
	}
	if err := acquire(ctx, own.held, n); err != nil {
		gone()
		return nil, err
	}
	return func() {
		own.held.Release(n)
		gone()
	}, nil
}

// Counter counts how many things, for example connections, each tenant has open.
type Counter struct {
	mu   sync.Mutex // protects open
	open map[string]int64
}

// TryAcquire counts one more open resource, such as a connection, for a tenant. It returns false if a limit is reached.
// `each` is the limit per tenant; 0 means no limit. The tenant's IPv6 networks are limited to a multiple of `each`,
// capped by `maximum`. The caller must call leave when it closes the resource.
func (c *Counter) TryAcquire(tenant Tenant, each, maximum int64) (leave func(), ok bool) {
	if each == 0 {
		return func() {}, true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, times := range tenant.Counted {
		if c.open[name] >= limitOf(times, each, maximum) {
			return nil, false
		}
	}
	if c.open == nil {
		c.open = map[string]int64{}
	}
	for name := range tenant.Counted {
		c.open[name]++
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for name := range tenant.Counted {
			if c.open[name]--; c.open[name] == 0 {
				delete(c.open, name)
			}
		}
	}, true
}

// IsOverHalfLimit reports whether a tenant has more than half as many resources open as TryAcquire allows with the same
// arguments. Like TryAcquire, it also checks the tenant's IPv6 networks.
func (c *Counter) IsOverHalfLimit(tenant Tenant, each, maximum int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, times := range tenant.Counted {
		if 2*c.open[name] > limitOf(times, each, maximum) {
			return true
		}
	}
	return false
}

// limitOf returns the limit of a tenant or network: times*each, capped by `maximum`. The result is
// never below `each`, the limit of one tenant.
func limitOf(times, each, maximum int64) int64 { return min(times*each, max(each, maximum)) }
