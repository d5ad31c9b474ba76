package rawjson

import "context"

// checkEvery is how many bytes a Meter counts before it checks its context again.
const checkEvery = 64 << 10

// Meter lets a long computation over JSON stop when its context ends. It counts the bytes read, and
// checks the context at intervals. The zero Meter never stops a computation.
type Meter struct {
	ended     func() error
	unchecked int // bytes since the last check of the context
	over      bool
}

// NewMeter returns a Meter that checks ctx once every 64 KiB.
func NewMeter(ctx context.Context) Meter { return Meter{ended: ctx.Err} }

// NewMeterFunc returns a Meter that calls `ended` once every 64 KiB, and stops when it returns an error.
func NewMeterFunc(ended func() error) Meter { return Meter{ended: ended} }

// ChargeBytes counts n more bytes as read. It returns false once a periodic check has found that the context ended.
func (m *Meter) ChargeBytes(n int) bool {
	if m.unchecked += n; m.unchecked >= checkEvery {
		m.unchecked = 0
		m.over = m.over || m.ended != nil && m.ended() != nil
	}
	return !m.over
}
