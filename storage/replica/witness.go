package replica

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/storage"
)

// Limits and times of asking witnesses; see [storage.Witness].
const (
	askTimeout = 5 * time.Second
	silentFor  = 10 * time.Second // further questions to a node that has not responded would only delay the other leftovers
	// A check may take checkTimeout, plus checkSlowness times as long as reading the blob at the rate limit, or at
	// checkRateMax. It waits for those that other nodes have asked for.
	checkTimeout  = 30 * time.Second
	checkSlowness = 16
	checkRateMax  = 64 << 20
	// checkedFor covers the time in which all owners of an old form ask for the same blob, each in its own pass.
	checkedFor = 3 * collectEvery
	checkedMax = 1 << 15
	// freshFor is how long a copy counts as verified after its node has received or confirmed it. It covers the usual
	// rebalance and the grace period after it.
	freshFor = 7 * 24 * time.Hour
)

// areWitnessesGood reports whether there are witnesses, and each of them is a good copy.
func (r *Replicator) areWitnessesGood(ctx context.Context, witnesses []storage.Witness) bool {
	return len(r.askWitnesses(ctx, witnesses)) > 0
}

// askWitnesses returns the copy of each witness, in the same order, or nil unless all of them are good.
func (r *Replicator) askWitnesses(ctx context.Context, witnesses []storage.Witness) (copies []storage.BlobInfo) {
	if slices.ContainsFunc(witnesses, r.collector.silent.has) {
		return nil
	}
	for _, w := range witnesses {
		if r.collector.asks.Wait(ctx) != nil {
			return nil
		}
		copied, isGood := r.askWitness(ctx, w)
		if !isGood {
			return nil
		}
		copies = append(copies, copied)
	}
	return copies
}

// askWitness asks a node, which may be this one, whether it has a good copy of a blob.
func (r *Replicator) askWitness(ctx context.Context, w storage.Witness) (storage.BlobInfo, bool) {
	if w.Node == r.o.Owner.id {
		copied, held, err := r.o.Owner.store.CheckWitness(w.CID)
		return copied, err == nil && held && !copied.Corrupt
	}

	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	copied, held, err := r.o.Peers.StatBlob(asking, w.Node, w.CID)
	isUnreachable := asking.Err() != nil || storage.KindOf(err) == storage.KindUnavailable
	if err != nil && isUnreachable && ctx.Err() == nil {
		r.collector.silent.add(w.Node)
	}
	return copied, err == nil && held && !copied.Corrupt
}

// silentWitnesses are the nodes that have not responded to a question within silentFor.
type silentWitnesses struct {
	mu    sync.Mutex // protects since
	since map[storage.NodeID]time.Time
}

func (s *silentWitnesses) add(id storage.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since == nil {
		s.since = map[storage.NodeID]time.Time{}
	}
	s.since[id] = time.Now()
}

func (s *silentWitnesses) has(w storage.Witness) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	since, wasSilent := s.since[w.Node]
	return wasSilent && time.Since(since) < silentFor
}

// mayGiveUp reports whether the witnesses allow erasing a blob of referenced content.
func (r *Replicator) mayGiveUp(ctx context.Context, cid storage.CID, s storage.Standing) bool {
	copies := r.askWitnesses(ctx, s.Witnesses)
	if len(copies) == 0 {
		return false
	}
	readers := selectReaders(cid, s, copies)
	if len(readers) == 0 {
		return true
	}

	// A read can take minutes, and can succeed from a cache or a spare file, so the witnesses confirm their copies again.
	return r.areWitnessesIntact(ctx, readers) && r.areWitnessesGood(ctx, s.Witnesses)
}

// selectReaders returns the witnesses that must read their blobs before the blob `cid` goes, given their copies. Before
// a whole form goes, all do, because the new form has not been read since it was written. So does a sole witness, which
// nothing could repair.
//
// Otherwise, one verified copy of the same blob shows that this is not the last good one. Usually a new owner has just
// hashed it. But no node fetches anything if the number of replicas falls, or if the new owners still have old copies.
func selectReaders(cid storage.CID, s storage.Standing, copies []storage.BlobInfo) []storage.Witness {
	if s.Replaced || len(s.Witnesses) == 1 {
		return s.Witnesses
	}

	readers := s.Witnesses
	for i, w := range s.Witnesses {
		if w.CID != cid {
			continue
		}
		if isFresh := s.Now-copies[i].Time < freshFor.Milliseconds(); isFresh {
			return nil
		}
		readers = []storage.Witness{w}
	}
	return readers
}

// areWitnessesIntact makes each witness read its blob.
func (r *Replicator) areWitnessesIntact(ctx context.Context, witnesses []storage.Witness) bool {
	if r.collector.reads.Acquire(ctx, 1) != nil {
		return false
	}
	defer r.collector.reads.Release(1)

	return !slices.ContainsFunc(witnesses, func(w storage.Witness) bool { return !r.isIntact(ctx, w) })
}

// isIntact makes a node, which may be this one, read a blob.
func (r *Replicator) isIntact(ctx context.Context, w storage.Witness) bool {
	rate := int64(checkRateMax)
	if r.o.BytesPerSecond > 0 {
		rate = min(rate, r.o.BytesPerSecond)
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout+time.Duration(checkSlowness*w.CID.Size()/rate)*time.Second)
	defer cancel()
	if w.Node == r.o.Owner.id {
		return r.CheckBlob(ctx, w.CID) == nil
	}
	return r.o.Peers.CheckBlob(ctx, w.Node, w.CID) == nil
}

// checks remembers the blobs that CheckBlob has read.
type checks struct {
	turn  chan struct{} // has an element during a check; protects passed
	bytes atomic.Int64

	passed map[storage.BlobInfo]time.Time // a copy that was erased and stored again has another mark
}

// CheckBlob returns nil if all of this node's copy of a blob has passed its checksums within checkedFor. If necessary it
// reads the copy, within the rate limit. The store quarantines a damaged one, and repair replaces it.
func (r *Replicator) CheckBlob(ctx context.Context, cid storage.CID) error {
	c := &r.checks
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	copied, _, err := r.o.Owner.store.Stat(cid)
	if err != nil {
		return err
	}
	copied.CID = cid // also if only a spare file has it
	if at, ok := c.passed[copied]; ok && time.Since(at) < checkedFor {
		return nil
	}
	own, err := r.o.Owner.store.Open(ctx, cid, 0, -1)
	if err != nil {
		return err
	}
	body := r.RateLimited(ctx, own, &c.bytes)
	defer func() { _ = body.Close() }() // it was only read
	if _, err := io.Copy(io.Discard, body); err != nil {
		return err
	}
	if c.passed == nil || len(c.passed) >= checkedMax {
		c.passed = map[storage.BlobInfo]time.Time{}
	}
	c.passed[copied] = time.Now()
	return nil
}
