package fairshare

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// reservation is all that one piece of work holds in a pool. Only one goroutine at a time may grow it.
type reservation struct {
	pool      *Pool
	isRequest bool
	hasGrown  atomic.Bool // most requests reserve nothing, and so never take the pool's lock

	serial   uint64
	limits   []limit // from the narrowest to the whole pool
	held     int64
	expected int64 // the size that it has announced; 0 once it shrinks
}

// enqueue demands n more units. The result may be available immediately.
func (r *reservation) enqueue(tenant Tenant, n int64, willWait bool) *growth {
	p := r.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if !r.hasGrown.Swap(true) {
		p.serial++
		r.serial = p.serial
	}
	if r.held == 0 { // an S3 request changes its tenant once its signature is verified
		r.limits = r.limitsOf(tenant)
	}
	g := &growth{of: r, units: n, room: max(n, r.expected-r.held), isNew: r.held == 0, result: make(chan error, 1)}
	at, _ := slices.BinarySearchFunc(p.waiting, g, compareGrowth)
	p.waiting = slices.Insert(p.waiting, at, g)
	p.grantWaiting()
	if willWait && !g.isNew && len(g.result) == 0 {
		p.breakDeadlocks()
	}
	return g
}

func (r *reservation) limitsOf(tenant Tenant) (all []limit) {
	p := r.pool
	if tenant != (Tenant{}) {
		for name := range tenant.Counted {
			all = append(all, limit{name, p.each})
		}
	}
	if r.isRequest && tenant.isAddress { // anonymous clients can't take the memory that accounts need for listings
		all = append(all, limit{allAddresses, p.total - p.total/4})
	}
	return append(all, limit{wholePool, p.total})
}

// grow adds n units. If they are free, it succeeds even when ctx has ended or `wait` is 0.
func (r *reservation) grow(ctx context.Context, op string, n int64, wait time.Duration) (err error) {
	if n <= 0 {
		return nil
	}
	g := r.enqueue(TenantFromContext(ctx), n, wait > 0)
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	select {
	case err = <-g.result:
	case <-ctx.Done():
		r.pool.mu.Lock()
		r.pool.reject(g, ctx.Err())
		r.pool.grantWaiting()
		r.pool.mu.Unlock()
		err = <-g.result
	}
	if err != nil {
		return &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.Overloaded, Err: err}
	}
	return nil
}

// add changes the size. The caller holds the pool's lock.
func (r *reservation) add(n int64) {
	r.held += n
	r.pool.parts.add(r.limits, n)
}

// shrink frees up to n units.
func (r *reservation) shrink(n int64) {
	if n <= 0 {
		return
	}
	r.pool.mu.Lock()
	defer r.pool.mu.Unlock()
	r.add(-min(n, r.held))
	r.expected = 0
	r.pool.grantWaiting()
}

func (r *reservation) shrinkTo(size int64) { r.shrink(r.size() - size) }

func (r *reservation) size() int64 {
	if !r.hasGrown.Load() {
		return 0
	}
	r.pool.mu.Lock()
	defer r.pool.mu.Unlock()
	return r.held
}

func (r *reservation) expect(size int64) {
	r.pool.mu.Lock()
	defer r.pool.mu.Unlock()
	r.expected = max(r.expected, size)
}
