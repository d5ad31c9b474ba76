package fairshare

import (
	"context"
	"fmt"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// A request has one memory reservation, which its context carries. The functions in this file change it, and do nothing
// for a context without one. All sizes are in bytes.

const (
	// Allowance is the memory that a body or a response may take without a reservation, so that small requests
	// work while the pool is exhausted.
	Allowance = 64 << 10
	// MemoryWait is how long a reservation waits to grow.
	MemoryWait = 5 * time.Second
)

type reservationKey struct{}

func reservationOf(ctx context.Context) *reservation {
	r, _ := ctx.Value(reservationKey{}).(*reservation)
	return r
}

// WithReservation returns a context with an empty reservation. Calling release frees whatever it still holds.
func (p *Pool) WithReservation(ctx context.Context) (with context.Context, release func()) {
	r := &reservation{pool: p, isRequest: true}
	return context.WithValue(ctx, reservationKey{}, r), func() { r.shrinkTo(0) }
}

// WithoutReservation returns a context for work whose memory the request has reserved already.
func WithoutReservation(ctx context.Context) context.Context {
	return context.WithValue(ctx, reservationKey{}, (*reservation)(nil))
}

// Reserve is [Pool.Acquire] for the request's reservation. It is for stored content, which must stay readable
// on a node of any size. Calling release is optional, because the end of the request frees the memory.
func Reserve(ctx context.Context, op string, size int64) (release func(), err error) {
	r := reservationOf(ctx)
	if r == nil || size <= Allowance {
		return func() {}, nil
	}
	return r.pool.Acquire(ctx, op, size, MemoryWait)
}

// spareParts defines an idle pool: at most 1/spareParts of it is reserved.
const spareParts = 8

// ReserveSpare is [Reserve] for a buffer that only makes a stream faster. A slow client can hold it for hours, so it
// is granted only while the pool is idle, and without waiting.
func ReserveSpare(ctx context.Context, size int64) (release func(), ok bool) {
	r := reservationOf(ctx)
	if r == nil {
		return func() {}, true
	}
	if r.pool.Used()+size > r.pool.total/spareParts {
		return nil, false
	}
	release, err := r.pool.Acquire(ctx, "fairshare.ReserveSpare", size, 0)
	return release, err == nil
}

// Expect announces that the request will reserve up to size more bytes, in several steps. It then waits before the
// first step until there is room for all. Otherwise it may be rejected halfway to let an older request finish.
func Expect(ctx context.Context, size int64) {
	if r := reservationOf(ctx); r != nil && size > Allowance {
		r.expect(min(r.size()+size, r.pool.shareOf(ctx)))
	}
}

// Require grows the reservation by exactly size bytes, and announces that `later` more will follow. It can exceed the
// tenant's share, once the tenant's other requests hold nothing. The error is KindTooLarge (exceeds_memory) if the sum
// exceeds the pool, and otherwise KindUnavailable (overloaded).
func Require(ctx context.Context, op string, size, later int64) error {
	r := reservationOf(ctx)
	if r == nil {
		return nil
	}
	need := r.size() + size + later
	if need > r.pool.total {
		return r.pool.exceededError(op)
	}
	r.expect(need)
	return r.grow(ctx, op, size, MemoryWait)
}

func (p *Pool) exceededError(op string) error {
	return &storage.Error{Op: op, Kind: storage.KindTooLarge, Code: errcode.ExceedsMemory, Text: fmt.Sprintf(
		"This request needs more than the %d MiB of memory that the node has for requests: send or request less, or ask the operator to raise --memory-limit-bytes",
		p.total>>20)}
}

// Mark returns a function that frees all that the request has reserved since the call of Mark.
func Mark(ctx context.Context) (release func()) {
	r := reservationOf(ctx)
	if r == nil {
		return func() {}
	}
	size := r.size()
	return func() { r.shrinkTo(size) }
}

// Trim reduces the reservation to the tenant's share. More is only for parsing and sorting, whose duration the
// client does not control.
func Trim(ctx context.Context) {
	if r := reservationOf(ctx); r != nil {
		r.shrinkTo(r.pool.shareOf(ctx))
	}
}
