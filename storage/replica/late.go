package replica

import (
	"slices"
	"sync"
	"time"

	"ringbin/storage"
)

// lateAgain is how long after a timeout a node is asked last for blobs, after all other nodes.
const lateAgain = 10 * time.Second

// lateOwners remembers the nodes that did not reply in time, for example because their process or their
// disk hung. Later reads and uploads can then avoid waiting for such a node again.
type lateOwners struct {
	mu   sync.Mutex // protects seen
	seen map[storage.NodeID]lateness
}

type lateness struct {
	at     time.Time // of the last late reply
	upload bool      // an upload had to wait, not only a read
}

// add records that an owner was late. upload is true for an upload, and false for a read.
func (l *lateOwners) add(id storage.NodeID, upload bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen == nil {
		l.seen = map[storage.NodeID]lateness{}
	}
	l.seen[id] = lateness{at: time.Now(), upload: upload || l.seen[id].upload}
}

// recordReply records that an owner has replied, and is not late any more.
func (l *lateOwners) recordReply(id storage.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.seen, id)
}

// isSlowForUploads reports whether a node was too slow for an upload, and has not completed a large upload
// since. Slow reads do not count: they are more frequent, and would make uploads skip a healthy node.
func (l *lateOwners) isSlowForUploads(id storage.NodeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.seen[id].upload
}

// isLate reports whether a node has timed out within lateAgain.
func (l *lateOwners) isLate(id storage.NodeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.seen[id].isRecent()
}

func (l lateness) isRecent() bool { return !l.at.IsZero() && time.Since(l.at) < lateAgain }

// sortLateLast moves the nodes that timed out recently (within lateAgain) to the end of ids.
func (l *lateOwners) sortLateLast(ids []storage.NodeID) []storage.NodeID {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.seen) == 0 {
		return ids
	}
	late := func(id storage.NodeID) int {
		if l.seen[id].isRecent() {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(ids, func(a, b storage.NodeID) int { return late(a) - late(b) })
	return ids
}
