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

	// A node that is short of space retries the leftovers that an owner has not confirmed. The pause doubles each time.
	retryLeftoversFirst = 2 * time.Second
	retryDoublingsMax   = 5
)

// Conditions are the facts about the cluster and the node that can make leftovers due. Times are the cluster's
// running time in Unix milliseconds.
type Conditions struct {
	Now         int64
	Grace       int64 // the deletion grace period in milliseconds
	RingChanged int64 // when the current or the next ring last changed
	Rebalancing bool
	Coding      storage.Scheme // the setting erasure_coding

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
	retries      int  // hurried collections since the ring has last changed, before this one
}

// next returns the collection that begins now, after c.
func (c collection) next(now Conditions) collection {
	next := collection{Conditions: now, began: time.Now(), hurried: c.mustHurry(now)}
	if c.hurried && now.RingChanged == c.RingChanged {
		next.retries = c.retries + 1
	}
	return next
}

// pace returns the factor by which the collection may exceed the usual limits.
func (c collection) pace() int {
	if c.hurried {
		return hurryFactor
	}
	return 1
}

// mustHurry reports whether the collection after c erases leftovers early.
func (c collection) mustHurry(now Conditions) bool { return now.ShortOfSpace || c.willHurryOn() }

// willHurryOn reports whether the node was short of space during a rebalance. It then hurries until that has finished,
// or it would hover at the limit.
func (c collection) willHurryOn() bool { return c.hurried && c.Rebalancing }

// pauseFor reports whether the present conditions call for a collection, and how long after the end of c.
func (c collection) pauseFor(now Conditions, left Leftovers, listing *listingTime) (pause time.Duration, isNeeded bool) {
	hasRingChanged := now.RingChanged != c.RingChanged
	needsRoom := c.mustHurry(now) && (hasRingChanged || left.Blobs > 0)
	isRetry := c.hurried && !hasRingChanged

	due := left.Since + now.Grace
	haveBecomeDue := c.Now < due && due <= now.Now
	mayBeDue := left.Blobs > 0 && (haveBecomeDue || now.Now-c.Now >= now.Grace/2)

	switch {
	case c.began.IsZero():
		return 0, false
	case now.Grace < c.Grace, needsRoom && !isRetry:
		return listing.pause(urgentPauseFactor, 0), true
	case needsRoom:
		backoff := retryLeftoversFirst << min(c.retries, retryDoublingsMax)
		if c.retries > 0 { // the first collection took long because it erased much
			backoff = max(backoff, urgentPauseFactor*c.ended.Sub(c.began))
		}
		return listing.pause(pendingPauseFactor, backoff), true
	case hasRingChanged, mayBeDue, now.Coding != c.Coding:
		return listing.pause(pendingPauseFactor, 0), true
	}
	return 0, false
}

// Leftovers counts the copies on a node that remain from an earlier ring or form.
type Leftovers struct {
	Blobs, Bytes int64
	Since        int64 // the running time at which the last of their grace periods began
	Hurried      bool  // they do not wait for that, even if the node is no longer short of space
	Vulnerable   bool  // some wait for it in any case; see [storage.Standing]
}

// add counts a copy if it is a leftover that is to go.
func (l *Leftovers) add(held storage.BlobInfo, s storage.Standing) {
	if !s.IsLeftover() || s.Fallback {
		return
	}
	l.Blobs++
	l.Bytes += held.CID.Size()
	l.Since = max(l.Since, s.Changed, held.Time)
	l.Vulnerable = l.Vulnerable || s.Vulnerable
}

// leftoverTally is what one collection has found, including what it has erased.
type leftoverTally struct {
	found  Leftovers
	erased Erased // the node's total when the collection began
}

// remaining returns what is left when the node has erased this much in total.
func (t leftoverTally) remaining(erased Erased) Leftovers {
	left := t.found
	left.Blobs -= erased.Blobs - t.erased.Blobs
	left.Bytes -= erased.Bytes - t.erased.Bytes
	if left.Blobs <= 0 || left.Bytes <= 0 {
		return Leftovers{}
	}
	return left
}

// leftoverCount keeps the last complete tally while a collection makes the next.
type leftoverCount struct {
	mu         sync.Mutex // protects the fields below
	last, next leftoverTally
}

func (c *leftoverCount) begin(erased Erased, hurried bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next = leftoverTally{found: Leftovers{Hurried: hurried}, erased: erased}
}

// addFound counts a copy that the running collection has listed.
func (c *leftoverCount) addFound(held storage.BlobInfo, s storage.Standing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next.found.add(held, s)
}

// addNew counts a copy that may just have become a leftover. A running collection may count it again, and the next one corrects that.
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

// Leftovers returns the leftovers that the last complete collection has found, or the present one if it has found
// more, without those that were erased since.
func (r *Replicator) Leftovers() Leftovers {
	c := &r.collector.leftovers
	c.mu.Lock()
	defer c.mu.Unlock()

	erased := r.ErasedTotals(storage.FateMoved)
	last, next := c.last.remaining(erased), c.next.remaining(erased)
	if next.Blobs > last.Blobs {
		return next
	}
	return last
}
