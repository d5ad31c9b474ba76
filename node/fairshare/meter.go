package fairshare

import (
	"context"
	"time"
)

// How a metered read grows its reservation.
const (
	meterStep   = 128 << 10 // bytes that are reserved ahead, so that few entries take the pool's lock
	retryMin    = 4 << 20   // bytes that a second attempt waits for; enough for most pages
	retryFactor = 4         // by which each attempt has more memory than the last, which limits their number
)

// Meter counts the memory of a read whose size is not known in advance. See [Load].
type Meter struct {
	used, covered int64
	cover         func(size int64) bool // grows the reservation without waiting; nil: there is no limit
	full          bool
}

// Add counts size more bytes, and never waits. Once it has returned false, the read must keep nothing more.
func (m *Meter) Add(size int64) bool {
	if m.full {
		return false
	}
	if m.used += size; m.used > m.covered && m.cover != nil {
		m.covered = m.used + meterStep
		m.full = !m.cover(m.covered)
	}
	return !m.full
}

// Load calls read, and keeps what that adds to the meter in the request's reservation. If the memory is not free, Load
// discards the result, waits for memory and calls read again. So a waiting request holds neither a partial result
// nor a database snapshot. Load has the errors of [Require].
func Load[T any](ctx context.Context, op string, read func(*Meter) (T, error)) (T, error) {
	r := reservationOf(ctx)
	if r == nil {
		return read(&Meter{})
	}
	var none T
	before, total, share := r.size(), r.pool.total, r.pool.shareOf(ctx)
	cover := func(size int64, wait time.Duration) error {
		return r.grow(ctx, op, min(before+size, total)-r.size(), wait)
	}
	for covered := int64(Allowance); ; {
		m := Meter{covered: covered, cover: func(size int64) bool { return size <= total && cover(size, 0) == nil }}
		v, err := read(&m)
		if !m.full {
			r.shrinkTo(max(before, min(before+m.used, share)))
			return v, err
		}
		r.shrinkTo(before)
		if m.covered > total {
			return none, r.pool.exceededError(op)
		}
		covered = min(max(retryFactor*m.used, retryMin), total)
		if before+m.used <= share {
			covered = min(covered, share-before)
		}
		if err := cover(covered, MemoryWait); err != nil {
			return none, err
		}
	}
}
