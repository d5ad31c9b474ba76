package replica

import (
	"context"
	"time"

	"ringbin/storage"
)

// Delays of the check that this node has its copy of each newly committed blob.
const (
	// settleFor is how long this node waits after a commit before it fetches a copy that it lacks. An
	// upload succeeds when W (the write quorum) of R copies are stored, so the other copies may still
	// be in transfer.
	settleFor = 2 * time.Second
	// settleFirst is how long this node waits after an upload commits before it checks that it has its copy.
	// By then nearly all copies have arrived, and are still in Pebble's memtable, where the look-up is cheap.
	// A later check would read an sstable block, adding an eighth to the CPU time of a 64 KiB upload.
	settleFirst = 100 * time.Millisecond
)

// OnCommit must be called when this node has applied a command that adds references to the given blobs.
// After settleFor, the node fetches those that it should store but lacks. It lacks a blob if the upload did not
// wait for this node, or if the node was down. If cids is nil or the queue is full, OnCommit schedules a full
// repair pass instead. It does not block.
func (r *Replicator) OnCommit(cids []storage.CID) {
	if cids == nil || !r.commits.add(cids) {
		notify(r.overflow)
	}
}

// checkNewlyCommittedBlobs checks that this node has its copies of a batch of newly committed blobs. It queues the
// missing ones in r.lacking, to be fetched later.
func (r *Replicator) checkNewlyCommittedBlobs(_ context.Context, batch []queued) {
	var missing []storage.CID
	for _, c := range batch {
		if !r.canSkipFetch(c.cid) {
			missing = append(missing, c.cid)
		}
	}
	if len(missing) > 0 && !r.lacking.add(missing) {
		notify(r.overflow)
	}
}

// canSkipFetch reports whether this node can skip fetching a CID: either it is not one of the CID's owners, or
// it already has a good copy.
func (r *Replicator) canSkipFetch(cid storage.CID) bool {
	if !r.owns(cid) {
		return true
	}
	if !r.o.Owner.wasRecentlyStored(cid) {
		held, ok, err := r.o.Owner.store.Stat(cid)
		if err != nil || !ok || held.Corrupt {
			return false
		}
	}
	r.clearLost(cid)
	return true
}

// fetchLacking fetches the small blobs in the batch that this node should store but does not have, and queues the other
// ones for repair.
func (r *Replicator) fetchLacking(ctx context.Context, batch []queued) {
	var window []*missingCopy
	for _, c := range batch {
		if !r.canSkipFetch(c.cid) && r.isNeeded(c.cid) {
			window = append(window, &missingCopy{cid: c.cid})
		}
	}
	for _, l := range r.pullSmall(ctx, window, func(l *missingCopy) { r.clearLost(l.cid) }) {
		if !r.wants.add(l.cid) {
			r.recordFetchFailure(l.cid)
		}
	}
}

// owns reports whether this node owns a CID in the current ring. During a ring change, it also
// returns true if the node owns the CID in the next ring.
func (r *Replicator) owns(cid storage.CID) bool {
	cur, next := r.o.Placement.Rings()
	id := r.o.Owner.id
	return cur != nil && cur.Owns(id, cid) || next != nil && next.Owns(id, cid)
}

// recordFetchFailure counts a copy that could not be fetched as missing, and requests another attempt after the backoff.
func (r *Replicator) recordFetchFailure(cid storage.CID) {
	r.mu.Lock()
	r.status.Missing++
	r.mu.Unlock()
	r.retryLater(cid)
}

func (r *Replicator) retryLater(cid storage.CID) {
	r.unrestored.add(cid)
	notify(r.again)
}
