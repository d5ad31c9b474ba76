package replica

import (
	"slices"
	"sort"
	"sync"
	"time"

	"ringbin/storage"
)

// For how long a node's slowness is remembered.
const (
	lateAgain      = 10 * time.Second // after a timeout, it is asked last for blobs
	lateForUploads = 10 * time.Minute // after an upload has dropped it
	rateKeptFor    = time.Minute      // after a read has measured it
	dropsKeptMax   = 1000
)

// slowReadRate is the speed, in bytes per second, from which a read does not look for a faster node.
const slowReadRate = 16 << 20

// lateOwners remembers the nodes that did not reply in time, for example because their process or their
// disk hung. Later reads and uploads can then avoid waiting for such a node again.
type lateOwners struct {
	mu    sync.Mutex // protects the fields below
	seen  map[storage.NodeID]lateness
	drops map[storage.NodeID][]time.Time // by uploads, the oldest first
	rates map[storage.NodeID]readRate
}

// readRate is the speed at which a node has last sent a blob.
type readRate struct {
	at             time.Time
	bytesPerSecond float64
}

type lateness struct {
	at     time.Time // of the last late reply
	upload time.Time // since when uploads do not wait for it; zero if only reads were late
}

// add records that an owner was late. upload is true for an upload, and false for a read.
func (l *lateOwners) add(id storage.NodeID, upload bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen == nil {
		l.seen = map[storage.NodeID]lateness{}
	}
	late := l.seen[id]
	late.at = time.Now()
	if upload && !late.isSlowForUploads() { // otherwise a node that is merely as slow as the others would never get another chance
		late.upload = late.at
	}
	l.seen[id] = late
}

// recordReply records that an owner has replied, and is not late any more.
func (l *lateOwners) recordReply(id storage.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.seen, id)
}

// isSlowForUploads reports whether a node was too slow for an upload recently, and has not completed a large upload
// since. Slow reads do not count: they are more frequent, and would make uploads skip a healthy node.
func (l *lateOwners) isSlowForUploads(id storage.NodeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.seen[id].isSlowForUploads()
}

func (l lateness) isSlowForUploads() bool { return time.Since(l.upload) < lateForUploads }

// addDrop records that an upload has continued without an owner.
func (l *lateOwners) addDrop(id storage.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.drops == nil {
		l.drops = map[storage.NodeID][]time.Time{}
	}
	times := append(l.drops[id], time.Now())
	l.drops[id] = times[max(0, len(times)-dropsKeptMax):]
}

// countDrops returns how many uploads have dropped an owner within lateForUploads.
func (l *lateOwners) countDrops(id storage.NodeID) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return countRecent(l.drops[id])
}

func countRecent(times []time.Time) int64 {
	old := sort.Search(len(times), func(i int) bool { return time.Since(times[i]) < lateForUploads })
	return int64(len(times) - old)
}

// DroppedOwners returns for each owner how many uploads through this node have continued without it in the last ten
// minutes, because it was too slow.
func (r *Replicator) DroppedOwners() map[storage.NodeID]int64 {
	r.late.mu.Lock()
	defer r.late.mu.Unlock()
	counts := map[storage.NodeID]int64{}
	for id, times := range r.late.drops {
		if n := countRecent(times); n > 0 {
			counts[id] = n
		}
	}
	return counts
}

// recordRate records that a node has sent some bytes while a read was waiting for it.
func (l *lateOwners) recordRate(id storage.NodeID, bytes int64, waited time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rates == nil {
		l.rates = map[storage.NodeID]readRate{}
	}
	l.rates[id] = readRate{at: time.Now(), bytesPerSecond: float64(bytes) / max(waited, time.Microsecond).Seconds()}
}

// isSlowSource reports whether reads should prefer other nodes, because one of them is twice as fast, or none has been tried.
func (l *lateOwners) isSlowSource(id storage.NodeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.isOutpaced(id)
}

// isOutpaced is isSlowSource for a caller that holds l.mu.
func (l *lateOwners) isOutpaced(id storage.NodeID) bool {
	own := l.rates[id]
	if time.Since(own.at) >= rateKeptFor || own.bytesPerSecond >= slowReadRate {
		return false
	}

	best := 0.0
	for other, rate := range l.rates {
		if other != id && time.Since(rate.at) < rateKeptFor {
			best = max(best, rate.bytesPerSecond)
		}
	}
	return best == 0 || best >= 2*own.bytesPerSecond
}

// isLate reports whether a node has timed out within lateAgain.
func (l *lateOwners) isLate(id storage.NodeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.seen[id].isRecent()
}

func (l lateness) isRecent() bool { return !l.at.IsZero() && time.Since(l.at) < lateAgain }

// sortLateLast moves the nodes that timed out recently (within lateAgain), and slow sources, to the end of ids.
func (l *lateOwners) sortLateLast(ids []storage.NodeID) []storage.NodeID {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.seen)+len(l.rates) == 0 {
		return ids
	}
	late := func(id storage.NodeID) int {
		if l.seen[id].isRecent() || l.isOutpaced(id) {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(ids, func(a, b storage.NodeID) int { return late(a) - late(b) })
	return ids
}
