package blob

import (
	"sync"

	"ringbin/storage"
)

// cidLocks has one lock for each CID that a goroutine has locked or waits for.
type cidLocks struct {
	mu   sync.Mutex // protects held
	held map[storage.CID]*cidLock
}

type cidLock struct {
	mu    sync.Mutex
	users int // goroutines that hold or wait for the lock; protected by cidLocks.mu
}

// lock waits for the CID's lock and returns the function that releases it.
func (l *cidLocks) lock(cid storage.CID) (unlock func()) {
	l.mu.Lock()
	if l.held == nil {
		l.held = map[storage.CID]*cidLock{}
	}
	c := l.held[cid]
	if c == nil {
		c = &cidLock{}
		l.held[cid] = c
	}
	c.users++
	l.mu.Unlock()
	c.mu.Lock()
	return func() {
		c.mu.Unlock()
		l.mu.Lock()
		defer l.mu.Unlock()
		if c.users--; c.users == 0 {
			delete(l.held, cid)
		}
	}
}
