package table

import "sync"

// Waiters are the callers that wait until a log index is applied. The zero value is ready for use.
type Waiters struct {
	mu  sync.Mutex // protects the field all
	all map[chan struct{}]uint64
}

// Add returns a channel that is closed once the given Raft log index is applied. The callback `applied` returns
// the last applied index. No wake-up can be lost: Add calls `applied` while it holds w.mu, and WakeUpTo, which
// closes the channels, takes w.mu only after the applied index has risen.
func (w *Waiters) Add(index uint64, applied func() uint64) chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	ch := make(chan struct{})
	if applied() >= index {
		close(ch)
		return ch
	}
	if w.all == nil {
		w.all = map[chan struct{}]uint64{}
	}
	w.all[ch] = index
	return ch
}

// WakeUpTo wakes the callers that wait for this index or a lower one.
func (w *Waiters) WakeUpTo(index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for ch, at := range w.all {
		if at <= index {
			close(ch)
			delete(w.all, ch)
		}
	}
}

// Cancel ends a wait whose caller has given up.
func (w *Waiters) Cancel(ch chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.all, ch)
}

// PendingResults tracks the callers that wait for the result of a request, by request id. The zero value
// is ready for use.
type PendingResults[ID comparable, A any] struct {
	mu  sync.Mutex // protects the field all
	all map[ID]*Pending[ID, A]
}

// Pending is the future result of one request.
type Pending[ID comparable, A any] struct {
	of   *PendingResults[ID, A]
	id   ID
	done chan A
}

// Expect returns the future result of a request.
func (w *PendingResults[ID, A]) Expect(id ID) *Pending[ID, A] {
	p := &Pending[ID, A]{of: w, id: id, done: make(chan A, 1)}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all == nil {
		w.all = map[ID]*Pending[ID, A]{}
	}
	w.all[id] = p
	return p
}

// Done returns a channel that yields the result once.
func (p *Pending[ID, A]) Done() <-chan A { return p.done }

// Cancel ends the wait for the result.
func (p *Pending[ID, A]) Cancel() {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	if p.of.all[p.id] == p {
		delete(p.of.all, p.id)
	}
}

// Resolve answers a request, if anybody waits for it.
func (w *PendingResults[ID, A]) Resolve(id ID, a A) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.all[id]; p != nil {
		p.done <- a
		delete(w.all, id)
	}
}

// ResolveKnown calls `known` for each waiting request, and delivers the result if there is one. Call it after restoring
// a Raft snapshot. This node never applies the log entries that the snapshot covers, so their requests would
// otherwise get no answer.
func (w *PendingResults[ID, A]) ResolveKnown(known func(ID) (A, bool)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, p := range w.all {
		if a, ok := known(id); ok {
			p.done <- a
			delete(w.all, id)
		}
	}
}
