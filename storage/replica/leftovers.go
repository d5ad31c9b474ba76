package replica

import (
	"sync"
	"time"

	"ringbin/storage"
)

// A leftover is a copy of referenced content that remains from an earlier ring or form. This file counts them, and
// decides when a collection must look at them. No time is computed in advance, so a change of the grace period, the
// ring or the free space takes effect within conditionsEvery.

const (
	conditionsEvery = time.Second
	futilePause     = 5 * time.Second // the shortest pause after a collection in which no leftover could be erased
)

// Conditions are the facts about the cluster and the node that can make leftovers due. Times are the cluster's
// running time in Unix milliseconds.
type Conditions struct {
	Now         int64
	Grace       int64 // the deletion grace period in milliseconds
	RingChanged int64 // when the current or the next ring last changed
	Rebalancing bool

	ShortOfSpace bool
}

func (r *Replicator) conditions() Conditions {
	if r.o.Conditions == nil {
		return Conditions{}
	}
	return r.o.Conditions()
}

// collection describes one pass over all copies. Its zero value stands for none.
type collection struct {
	Conditions // at its beginning

	began, ended time.Time
	hurried      bool // it did not wait for the grace period of leftovers
	futile       bool // it erased no leftover
}

// pace returns the factor by which the collection may exceed the usual limits.
func (c collection) pace() int {
	if c.hurried {
		return hurryFactor
	}
	return 1
}

// mustHurry reports whether the collection after c erases leftovers early. A node that was short of space during a
// rebalance continues until that has finished, or it would hover at the limit.
func (c collection) mustHurry(now Conditions) bool {
	return now.ShortOfSpace || c.hurried && c.Rebalancing
}

// pauseFor reports whether the present conditions call for a collection, and how long after the end of c.
func (c collection) pauseFor(now Conditions, left Leftovers, listing *listingTime) (pause time.Duration, isNeeded bool) {
	hasRingChanged := now.RingChanged != c.RingChanged
	needsRoom := c.mustHurry(now) && (hasRingChanged || left.Blobs > 0)
	wouldRepeat := c.hurried && c.futile && !hasRingChanged

	due := left.Since + now.Grace
	haveBecomeDue := c.Now < due && due <= now.Now
	mayBeDue := left.Blobs > 0 && (haveBecomeDue || now.Now-c.Now >= now.Grace/2)

	switch {
	case c.began.IsZero():
		return 0, false
	case now.Grace < c.Grace, needsRoom && !wouldRepeat:
		return listing.pause(urgentPauseFactor, 0), true
	case needsRoom:
		return listing.pause(pendingPauseFactor, max(futilePause, c.ended.Sub(c.began))), true
	case hasRingChanged, mayBeDue:
		return listing.pause(pendingPauseFactor, 0), true
	}
	return 0, false
}

// Leftovers counts the copies on a node that remain from an earlier ring or form.
type Leftovers struct {
	Blobs, Bytes int64
	Since        int64 // the running time at which the last of their grace periods began
}

func (l *Leftovers) add(held storage.BlobInfo, s storage.Standing) {
	l.Blobs++
	l.Bytes += held.CID.Size()
	l.Since = max(l.Since, s.Changed, held.Time)
}

// leftoverTally is what one collection has found, including what it has erased.
type leftoverTally struct {
	found  Leftovers
	erased Erased // the node's total when the collection began
}

// leftoverCount keeps the last complete tally while a collection makes the next.
type leftoverCount struct {
	mu         sync.Mutex // protects the fields below
	last, next leftoverTally
}

func (c *leftoverCount) begin(erased Erased) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next = leftoverTally{erased: erased}
}

// addFound counts a leftover that the running collection has listed.
func (c *leftoverCount) addFound(held storage.BlobInfo, s storage.Standing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next.found.add(held, s)
}

// addNew counts a copy that has just become a leftover. A running collection may count it again, and the next one corrects that.
func (c *leftoverCount) addNew(held storage.BlobInfo, s storage.Standing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last.found.add(held, s)
	c.next.found.add(held, s)
}

func (c *leftoverCount) finish() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = c.next
}

// Leftovers returns the leftovers that the last collection has found, without those that were erased since.
func (r *Replicator) Leftovers() Leftovers {
	c := &r.collector.leftovers
	c.mu.Lock()
	defer c.mu.Unlock()

	erased := r.ErasedTotals(storage.FateMoved)
	left := c.last.found
	left.Blobs -= erased.Blobs - c.last.erased.Blobs
	left.Bytes -= erased.Bytes - c.last.erased.Bytes
	if left.Blobs <= 0 || left.Bytes <= 0 {
		return Leftovers{}
	}
	return left
}
