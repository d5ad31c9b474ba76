package propose

import (
	"context"
	"sync"
	"time"

	"ringbin/storage"
)

// A log entry costs two disk syncs on each node and some RPCs, whether it has one command or a hundred. Clients whose
// commands shared a batch get their responses together, and their next commands follow soon. If the node did not wait for
// them, the clients would split into two groups that take turns, and each command would wait for two entries instead of one.
const (
	gatherMax = 50 * time.Millisecond // longest wait of a node for the commands that it expects
	joinMax   = 2 * time.Millisecond  // longest wait of the leader for batches of other nodes

	// After a wait has timed out, a node with up to fewClients clients sends its next gatherBackoff batches immediately.
	// With more clients, a wait fills the batch even if some of them are late.
	fewClients    = 8
	gatherBackoff = 4
)

// callerCount counts the clients that are waiting for a command. The commands themselves would overcount them,
// because a client can get its result and queue its next command before the leader's response to its batch arrives.
type callerCount struct {
	mu        sync.Mutex // protects the fields below
	now, peak int
}

func (c *callerCount) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now += n
	c.peak = max(c.peak, c.now)
}

func (c *callerCount) resetPeak() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peak = c.now
}

func (c *callerCount) peakSinceReset() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.peak
}

// gatherer decides how long a node collects commands for its next batch.
type gatherer struct {
	arrived <-chan struct{} // signals that a command was queued
	queued  func() int      // returns the number of commands in the queue
	skips   int             // batches that are sent without waiting, after a wait has timed out
}

// wait returns once `expected` commands are queued: one for each client that was waiting during the last
// batch. A single client is therefore never delayed. It gives up after the time that the last batch took,
// which is about how long a late command then waits for the batch after the next.
func (g *gatherer) wait(ctx context.Context, expected int, took time.Duration) {
	if g.skips > 0 && expected <= fewClients {
		g.skips--
		return
	}
	if expected <= 1 {
		return
	}
	late := time.NewTimer(min(took, gatherMax))
	defer late.Stop()
	for g.queued() < expected {
		select {
		case <-g.arrived:
		case <-late.C:
			g.skips = gatherBackoff
			return
		case <-ctx.Done():
			return
		}
	}
}

// expectedBatches predicts how many batches of commands (each from one node) the leader should
// wait for and merge into the next log entry. The nodes whose batches shared an entry get their replies
// together, so they send their next batches at nearly the same time. If the leader did not wait, the first batch
// would get an entry of its own and the rest would go into the next, which doubles the number of entries.
type expectedBatches struct {
	before, last map[storage.NodeID]bool // nodes whose commands were in the last two entries
	commands     int                     // in the last entry
}

// expectedSenders returns how many nodes are likely to send commands for the next log entry: all those that had
// commands in one of the last two entries.
func (j *expectedBatches) expectedSenders() int {
	if j.commands <= 1 {
		return 0 // probably a single client that uses the nodes in turn
	}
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
	j.commands = 0
	for _, r := range batches {
		j.commands += len(r.commands)
		j.last[r.origin] = true
	}
}
