package blob

import (
	"sync"

	"ringbin/storage"
)

// cidLocks has one lock for each CID. Waiters block on channels, because a holder may wait for a
// drive's timeout, and virtual time does not advance while a goroutine waits for a mutex.
type cidLocks struct {
	mu   sync.Mutex                      // protects held
	held map[storage.CID][]chan struct{} // the locked CIDs, with their waiters in order of arrival
}

// lock waits for the CID's lock and returns the function that releases it.
func (l *cidLocks) lock(cid storage.CID) (unlock func()) {
	l.mu.Lock()
	if l.held == nil {
		l.held = map[storage.CID][]chan struct{}{}
	}
	var turn chan struct{}
	waiters, locked := l.held[cid]
	if locked {
		turn = make(chan struct{})
		waiters = append(waiters, turn)
	}
	l.held[cid] = waiters
	l.mu.Unlock()
	if locked {
		<-turn
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if waiters := l.held[cid]; len(waiters) > 0 {
			l.held[cid] = waiters[1:]
			close(waiters[0])
		} else {
			delete(l.held, cid)
		}
	}
}
