package simdisk

import "sync/atomic"

// trap stops the writes to a machine's drives at a chosen point, so that a test can cut the power there.
type trap struct {
	writesLeft atomic.Int64
	reached    chan struct{}
	released   chan struct{} // closed by the power loss
}

// BlockWritesAfter lets n more operations change or sync the drives. All later ones block until [Mounts.LosePower],
// which the caller must call. The channel is closed when the first of them blocks.
func (m *Mounts) BlockWritesAfter(n int) (reached <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.trap = &trap{reached: make(chan struct{}), released: make(chan struct{})}
	m.trap.writesLeft.Store(int64(n))
	return m.trap.reached
}

// countWrite is called before each operation that changes or syncs the volume. It blocks if the trap is reached.
func (v *volume) countWrite() {
	v.mounts.mu.RLock()
	t := v.mounts.trap
	v.mounts.mu.RUnlock()
	if t == nil {
		return
	}
	left := t.writesLeft.Add(-1)
	if left == -1 {
		close(t.reached)
	}
	if left < 0 {
		<-t.released
	}
}
