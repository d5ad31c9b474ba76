package blob

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage/pebbledb"
)

var errCommitPanicked = errors.New("the database has failed")

// sharedCommit is a batch of small blobs that waits for its sync.
type sharedCommit struct {
	batch  pebbledb.Batch
	result chan error
}

// commitWithOthers commits a batch, and returns after the sync. Pebble alone would sync the first of several concurrent
// batches immediately, and the others would wait for two syncs. Batches are concurrent if they come from several nodes,
// or if their blobs are too large for a bundle.
func (s *Store) commitWithOthers(batch pebbledb.Batch) error {
	own := &sharedCommit{batch: batch, result: make(chan error, 1)}
	group, done := s.commits.Join(own)
	defer done()
	if len(group) > 0 {
		s.commitGroup(group)
	}
	return <-own.result
}

// commitGroup gives all batches the same result, also if Pebble panics.
func (s *Store) commitGroup(group []*sharedCommit) {
	err := errCommitPanicked
	defer func() {
		for _, c := range group {
			c.result <- err
		}
	}()
	err = s.commitAndSync(group)
}

// commitAndSync syncs only the last batch. That makes the earlier ones durable too, because Pebble syncs a WAL from
// its start, and before it begins the next.
func (s *Store) commitAndSync(group []*sharedCommit) error {
	last := len(group) - 1
	for _, c := range group[:last] {
		if err := c.batch.Commit(pebble.NoSync); err != nil {
			return err
		}
	}
	return group[last].batch.Commit(s.sync)
}
