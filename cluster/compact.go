package cluster

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// Rules for taking snapshots. A snapshot contains all metadata, so it can be large. A node therefore waits until
// the log written since the last snapshot is as large as that snapshot. This way snapshots at most double the
// bytes written to disk. The upper limits keep startup fast, because a starting node reads its whole log.
const (
	snapshotThreshold = 8192            // new entries; fewer are worth a snapshot only if they are very large
	snapshotDelayMax  = 8               // a log of this many times the threshold always gets a snapshot
	snapshotLogMax    = 256 << 20       // bytes in new entries that get a snapshot at the threshold, however large the last one was
	snapshotCheap     = 8 << 20         // bytes; a smaller snapshot is taken at the threshold
	snapshotInterval  = 2 * time.Minute // between checks; a random time of the same length is added
	snapshotsKept     = 2
	compactPause      = 3 * time.Second // after the start, before the first node checks its log
)

// logTail describes the log since the last snapshot.
type logTail struct {
	entries  uint64
	bytes    int64 // in the entries
	snapshot int64 // size of the last snapshot in bytes
}

// isSnapshotDue reports whether to take a snapshot now. Unless they are very large, it takes `threshold` new log
// entries.
func (l logTail) isSnapshotDue(threshold uint64) bool {
	if l.bytes >= max(snapshotLogMax, l.snapshot) { // under heavy load, few entries hold many commands
		return true
	}
	return l.entries >= threshold &&
		(l.bytes+snapshotCheap >= l.snapshot || l.bytes >= snapshotLogMax || l.entries >= snapshotDelayMax*threshold)
}

// trailingEntries returns how many entries of this average size fit into snapshotLogMax.
func (l logTail) trailingEntries() uint64 {
	if l.entries == 0 {
		return trailingLogs
	}
	return snapshotLogMax / max(uint64(max(l.bytes, 0))/l.entries, 1)
}

// measureLogTail measures the part of the log that follows the last snapshot.
func (r *Raft) measureLogTail() (l logTail) {
	last, snapshot := r.raft.LastIndex(), uint64(0)
	if list, err := r.log.snapshots.List(); err == nil && len(list) > 0 {
		snapshot, l.snapshot = list[0].Index, list[0].Size
	}
	l.entries, l.bytes = last-min(last, snapshot), r.log.disk.stored.Load()-r.inSnapshot.Load()
	return l
}

// runSnapshotLoop takes snapshots until r closes, so that Raft can drop old log entries. It replaces Raft's own
// snapshot timer, which considers only the number of entries, not their size.
//
// runSnapshotLoop first checks the log's size soon after startup, or else the log of a node that restarts every minute
// would grow for ever. Each node makes this first check at a different time, because all may have started together.
func (r *Raft) runSnapshotLoop() {
	threshold := cmp.Or(r.opts.Tuning.SnapshotThreshold, snapshotThreshold)
	interval := cmp.Or(r.opts.Tuning.SnapshotInterval, snapshotInterval)
	turn := func() time.Duration { return r.scaleTimeout(compactPause) * time.Duration(1+r.electionRank("")) }
	for wait := turn(); r.sleep(wait); {
		wait = interval + rand.N(interval) //nolint:gosec // jitter needs no secure randomness
		if !r.measureLogTail().isSnapshotDue(threshold) {
			continue
		}
		if err := r.Snapshot(r.ctx); err != nil {
			r.opts.Logger.Debug("the log is not compacted yet", "err", err)
			wait = min(wait, turn())
		}
	}
}

// Snapshot takes a snapshot now and deletes old log entries. Raft keeps trailingLogs entries whatever their size,
// which can be gigabytes, so Snapshot keeps fewer if they are large.
func (r *Raft) Snapshot(ctx context.Context) error {
	const op = "cluster.Snapshot"
	stored, keep := r.log.disk.stored.Load(), r.measureLogTail().trailingEntries()
	err := r.futures.submitAndWait(ctx, func() raft.Future { return r.raft.Snapshot() })
	if err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return storage.E(op, storage.KindInternal, err)
	}
	r.inSnapshot.Store(stored)
	if !r.holdLog() {
		return storage.E(op, storage.KindUnavailable, errClosing)
	}
	defer r.releaseLog()
	snapshot, err := r.log.newestSnapshot()
	if err == nil && snapshot.index > keep {
		err = r.log.deleteThrough(snapshot.index - keep)
	}
	return storage.Wrap(op, storage.KindInternal, err)
}
