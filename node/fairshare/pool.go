// Package fairshare divides scarce resources of a node among its tenants: memory, upload
// slots, requests. So one tenant who sends slowly can't block other tenants.
//
// A tenant is the account of a key, or else the address of a client. One client can have many
// IPv6 addresses, so usage is also counted for the /56 and /48 networks that contain the address.
// The HTTP server determines the tenant of each request and puts it into the request's context.
package fairshare

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// Pool shares a limited resource, for example memory, among tenants. Each tenant may use at most a fixed part of
// it. Clients in the same IPv6 network also have a common limit.
type Pool struct {
	total, each int64

	mu      sync.Mutex // protects the fields below, and those of all reservations
	parts   usage
	waiting []*growth // in the order of compareGrowth
	serial  uint64    // of the newest reservation
}

// limit is a part of a pool: that of a tenant, of a group of tenants, or the whole pool.
type limit struct {
	name string
	size int64
}

// Names of limits that no tenant has.
const (
	wholePool    = "\x00all"
	allAddresses = "\x00addresses"
)

// usage has the units that are held within each limit, by its name.
type usage map[string]int64

func (u usage) add(limits []limit, n int64) {
	for _, l := range limits {
		if u[l.name] += n; u[l.name] == 0 {
			delete(u, l.name)
		}
	}
}

// findObstacle returns the first limit that has no room for g or is `closed`, or "". A reservation may exceed
// a limit in which it is alone, so it never waits for itself.
func (u usage) findObstacle(g *growth, closed map[string]bool) string {
	for _, l := range g.of.limits {
		if used := u[l.name]; closed[l.name] || used > g.of.held && used+g.room > l.size {
			return l.name
		}
	}
	return ""
}

// growth is a reservation's demand for more units.
type growth struct {
	of    *reservation
	units int64
	// room is how many units must be free, including those that the reservation will need later. So the
	// reservation that grew last can always finish, and those that announce their needs never block each other.
	room   int64
	isNew  bool       // the reservation held nothing when it asked
	result chan error // receives one value when the growth leaves the queue
}

// compareGrowth puts reservations that hold units first, because they free them when they finish, and then the oldest.
func compareGrowth(a, b *growth) int {
	switch {
	case a.isNew == b.isNew:
		return cmp.Compare(a.of.serial, b.of.serial)
	case a.isNew:
		return 1
	}
	return -1
}

// New returns a Pool whose size in units is `total`. The argument `each` is the limit for one tenant.
func New(total, each int64) *Pool {
	return &Pool{total: total, each: min(each, total), parts: usage{}}
}

// Acquire reserves n units of the pool for the tenant in ctx. If they do not become free within the duration `wait`, it
// returns KindUnavailable (overloaded). If n exceeds the per-tenant limit, Acquire does not fail, but uses up that
// whole limit. Without a tenant in ctx, only the pool's total size applies.
//
// If ctx has a reservation in this pool (see [Pool.WithReservation]), Acquire grows it, and the limit applies to the sum.
func (p *Pool) Acquire(ctx context.Context, op string, n int64, wait time.Duration) (release func(), err error) {
	r := reservationOf(ctx)
	if r == nil || r.pool != p {
		r = &reservation{pool: p}
	}
	n = max(0, min(n, p.shareOf(ctx)-r.size()))
	if err := r.grow(ctx, op, n, wait); err != nil {
		return nil, err
	}
	return sync.OnceFunc(func() { r.shrink(n) }), nil
}

// shareOf returns the limit of the tenant in ctx.
func (p *Pool) shareOf(ctx context.Context) int64 {
	if TenantFromContext(ctx) == (Tenant{}) {
		return p.total
	}
	return p.each
}

// Used returns the number of units that are reserved.
func (p *Pool) Used() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.parts[wholePool]
}

// IsIdle reports whether all units are free.
func (p *Pool) IsIdle() bool { return p.Used() == 0 }

// grantWaiting grants every growth that has room. A new reservation does not overtake a growth that
// waits for the same limit, or small demands would starve large ones. The caller holds p.mu.
func (p *Pool) grantWaiting() {
	awaited := map[string]bool{}
	p.waiting = slices.DeleteFunc(p.waiting, func(g *growth) bool {
		var closed map[string]bool
		if g.isNew {
			closed = awaited
		}
		if name := p.parts.findObstacle(g, closed); name != "" {
			if g.of.held+g.room > p.each { // a demand beyond the share delays only its own tenant
				name = g.of.limits[0].name
			}
			awaited[name] = true
			return false
		}
		g.of.add(g.units)
		g.result <- nil
		return true
	})
}

var errDeadlock = errors.New("older requests wait for the memory that this one holds")

// breakDeadlocks rejects growths that could not be granted even if all running work finished. It begins with the
// youngest, so that the oldest always makes progress. The caller holds p.mu.
func (p *Pool) breakDeadlocks() {
	stuck := slices.DeleteFunc(slices.Clone(p.waiting), func(g *growth) bool { return g.isNew })
	held := usage{}
	for _, g := range stuck {
		held.add(g.of.limits, g.of.held)
	}
	for len(stuck) > 0 {
		i := slices.IndexFunc(stuck, func(g *growth) bool { return held.findObstacle(g, nil) == "" })
		if i < 0 {
			i = len(stuck) - 1
			p.reject(stuck[i], errDeadlock)
		}
		held.add(stuck[i].of.limits, -stuck[i].of.held)
		stuck = slices.Delete(stuck, i, i+1)
	}
}

// reject removes g from the queue with an error, unless it has a result already. The caller holds p.mu.
func (p *Pool) reject(g *growth, err error) {
	if i := slices.Index(p.waiting, g); i >= 0 {
		p.waiting = slices.Delete(p.waiting, i, i+1)
		g.result <- err
	}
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
