package blob

import (
	"errors"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage/gather"
	"ringbin/storage/pebbledb"
)

// errCommitPanicked leaves open whether a write is stored.
var errCommitPanicked = errors.New("the database has failed")

// sharedCommit is a write that waits for the commit of its group.
type sharedCommit[T any] struct {
	item T
	err  error
	done chan struct{} // closed when err is final
}

// commitInGroup returns once an item is committed. One of the calls that meet at the gate runs commitAll for up to
// groupMax of them at a time, which sets their errors. If that panics, the calls that still wait fail, and so release
// their locks.
func commitInGroup[T any](gate *gather.Gate[*sharedCommit[T]], groupMax int, item T, commitAll func([]*sharedCommit[T])) error {
	own := &sharedCommit[T]{item: item, done: make(chan struct{})}
	waiting, leave := gate.Join(own)
	defer leave()
	defer func() {
		for _, c := range waiting {
			c.err = errCommitPanicked
			close(c.done)
		}
	}()

	for group := range slices.Chunk(waiting, groupMax) {
		commitAll(group)
		waiting = waiting[len(group):]
		for _, c := range group {
			close(c.done)
		}
	}
	<-own.done
	return own.err
}

// setResult gives the same result to all writes of a group that have not failed before.
func setResult[T any](group []*sharedCommit[T], err error) {
	for _, c := range group {
		if c.err == nil {
			c.err = err
		}
	}
}

// batchCommit is a batch of small blobs that waits for its sync.
type batchCommit = sharedCommit[pebbledb.Batch]

// commitWithOthers commits a batch, and returns after the sync. Pebble alone would sync the first of several concurrent
// batches immediately, and the others would wait for two syncs. Batches are concurrent if they come from several nodes,
// or if their blobs are too large for a bundle.
func (s *Store) commitWithOthers(batch pebbledb.Batch) error {
	return commitInGroup(s.commits, math.MaxInt, batch, func(group []*batchCommit) { setResult(group, s.commitAndSync(group)) })
}

// commitAndSync syncs only the last batch. That makes the earlier ones durable too, because Pebble syncs a WAL from
// its start, and before it begins the next.
func (s *Store) commitAndSync(group []*batchCommit) error {
	last := len(group) - 1
	for _, c := range group[:last] {
		if err := c.item.Commit(pebble.NoSync); err != nil {
			return err
		}
	}
	return group[last].item.Commit(s.sync)
}
