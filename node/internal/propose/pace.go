package propose

import (
	"context"
	"time"

	"ringbin/storage"
)

// These times decide how long a node collects commands before it sends them to the
// leader as a batch, called a batch. A log entry costs two disk syncs on each node, and
// some RPCs. An entry with a hundred commands costs hardly more than an entry with one.
// Under load, fewer and fuller entries therefore leave more of the machine for other
// work. A single command does not wait.
const (
	batchPause      = 2 * time.Millisecond  // shortest time between the starts of a node's batches
	gatherThreshold = 2                     // after a batch with this many commands a node collects for longer
	gatherMax       = 50 * time.Millisecond // upper limit of that longer collection
	joinMax         = 2 * time.Millisecond  // longest wait of the leader for batches of other nodes
)

// batchingDelay returns how long a node collects new commands after its previous batch to the leader has
// finished. If that batch had several commands, the pause is as long as the batch took to commit, up to gatherMax.
// This makes the next batch larger, and delays a command no more than waiting behind a batch in flight would.
// The duration of a failed batch does not lengthen the pause, since it says nothing about the next batch.
func batchingDelay(commands int, took time.Duration, err error) time.Duration {
	if commands < gatherThreshold || err != nil {
		return batchPause - took
	}
	return max(batchPause-took, min(took, gatherMax))
}

// expectedBatches predicts how many batches of commands (each from one node) the leader should
// wait for and merge into the next log entry. The nodes whose batches shared an entry get their replies
// together, so they send their next batches at nearly the same time. If the leader did not wait, the first batch
// would get an entry of its own and the rest would go into the next, which doubles the number of entries.
type expectedBatches struct {
	before, last map[storage.NodeID]bool // nodes whose commands were in the last two entries
}

// expectedSenders returns how many nodes are likely to send commands for the next log entry: all those that had
// commands in one of the last two entries.
func (j *expectedBatches) expectedSenders() int {
	n := len(j.last)
	for id := range j.before {
		if !j.last[id] {
			n++
		}
	}
	return n
}

// recordMerged records which nodes sent the batches of commands that the leader has merged into the newest log entry.
func (j *expectedBatches) recordMerged(batches []*queuedBatch) {
	j.before, j.last = j.last, make(map[storage.NodeID]bool, len(batches))
	for _, r := range batches {
		j.last[r.origin] = true
	}
}

// sleep waits for d. It returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
