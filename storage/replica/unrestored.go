package replica

import (
	"maps"
	"slices"
	"sync"

	"ringbin/storage"
)

// unrestoredMax is how many missing copies a node remembers. With more, each retry is a whole pass.
const unrestoredMax = 1 << 16

// unrestored lists the copies that repair could not restore, so that a retry need not search for them again.
type unrestored struct {
	mu       sync.Mutex // protects the fields below
	cids     map[storage.CID]struct{}
	complete bool // a whole pass has begun the list, and nothing was left out since
}

func (u *unrestored) add(cid storage.CID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.complete = u.complete && len(u.cids) < unrestoredMax; u.complete {
		u.cids[cid] = struct{}{}
	}
}

// take returns the sorted list, and begins a new one for the pass that follows.
func (u *unrestored) take() (cids []storage.CID, complete bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	cids, complete = slices.SortedFunc(maps.Keys(u.cids), storage.CID.Compare), u.complete
	u.cids, u.complete = map[storage.CID]struct{}{}, true
	return cids, complete
}

func (u *unrestored) markIncomplete() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.complete = false
}

func (u *unrestored) isComplete() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.complete
}
