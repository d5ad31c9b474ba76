package cluster

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// Rules for taking snapshots. A snapshot contains all metadata, so a node waits until the log since the last one
// is a fixed fraction of its size. Each write then pays the same for snapshots, however large the metadata is.
const (
	snapshotLogParts   = 2               // the inverse of that fraction
	snapshotThreshold  = 8192            // new entries; fewer are worth a snapshot only if they are very large
	snapshotEntryBytes = 1 << 10         // a snapshot of less than this for each entry of the threshold is taken there
	snapshotDelayMax   = 8               // without an archive, a log of this many times the threshold gets a snapshot
	snapshotLogMax     = 256 << 20       // and so does one of this many bytes
	snapshotInterval   = 2 * time.Minute // between checks; a random time of the same length is added
	snapshotsKept      = 2
	compactPause       = 3 * time.Second // after the start, before the first node checks its log
	failurePauseFactor = 20              // the pause after a failed snapshot, as a multiple of its duration
)

// logTail describes the log since the last snapshot.
type logTail struct {
	entries  uint64
	bytes    int64 // in the entries
	snapshot int64 // size of the last snapshot in bytes
	archived bool  // a start does not read it
	damaged  bool  // it could not rebuild the FSM together with that snapshot
}

// isSnapshotDue reports whether to take a snapshot now.
func (l logTail) isSnapshotDue(threshold uint64) bool {
	enough := l.entries >= threshold || l.bytes >= snapshotLogMax // under heavy load, few entries hold many commands
	paidFor := l.snapshot <= max(snapshotLogParts*l.bytes, int64(threshold)*snapshotEntryBytes)
	slowsStart := l.entries >= snapshotDelayMax*threshold || l.entries >= threshold && l.bytes >= snapshotLogMax
	return l.damaged || enough && paidFor || slowsStart && !l.archived
}

// trailingEntries returns how many entries of this average size fit into snapshotLogMax.
func (l logTail) trailingEntries() uint64 {
	if l.entries == 0 {
		return trailingLogs
	}
	return snapshotLogMax / max(uint64(max(l.bytes, 0))/l.entries, 1)
}

// compactor takes snapshots, and archives and deletes old entries. It replaces Raft's own rules, which know neither
// the size of entries nor their readers.
type compactor struct {
	r           *Raft
	threshold   uint64
	interval    time.Duration
	trailingMax uint64
	failing     atomic.Bool // the last snapshot has failed

	turn       chan struct{} // has an element while the log is being compacted; protects the fields below
	trailing   uint64        // entries that are kept before the newest snapshot; fewer than trailingMax if they are large
	retryAt    time.Time     // of a snapshot that has failed
	archivedAt int64         // bytes that had been stored in the log when it was last archived
}

func newCompactor(r *Raft) *compactor {
	t := r.opts.Tuning
	trailing := cmp.Or(t.TrailingLogs, trailingLogs)
	return &compactor{
		r: r, threshold: cmp.Or(t.SnapshotThreshold, snapshotThreshold), interval: cmp.Or(t.SnapshotInterval, snapshotInterval),
		trailingMax: trailing, trailing: trailing, turn: make(chan struct{}, 1),
	}
}

// inTurn calls work while the log is open and nothing else compacts it.
func (c *compactor) inTurn(ctx context.Context, op string, work func(context.Context) error) error {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return storage.E(op, storage.KindUnavailable, ctx.Err())
	}
	if !c.r.holdLog() {
		return storage.E(op, storage.KindUnavailable, errClosing)
	}
	defer c.r.releaseLog()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.r.ctx, cancel)() // Close waits for the log
	return storage.Wrap(op, storage.KindInternal, work(ctx))
}

func (c *compactor) measureTail() logTail {
	log, last := c.r.log, c.r.raft.LastIndex()
	snapshot, _ := log.snapshots.newest() // without one, the next is due early, and reports the error
	return logTail{
		entries: last - min(last, snapshot.Index), bytes: log.disk.stored.Load() - log.inSnapshot.Load(), snapshot: snapshot.Size,
		archived: c.r.opts.Retention.MayArchive(),
		damaged:  isPlaceholder(snapshot) || log.snapshots.isUnreadable(snapshot.ID) || log.archive.isDamagedAfter(snapshot.Index),
	}
}

// run compacts the log until Raft closes. The first check comes soon after startup, or else the log of a node that
// restarts every minute would grow for ever. Each node makes it at a different time, because all may have started together.
func (c *compactor) run() {
	r := c.r
	soon := func() time.Duration { return r.scaleTimeout(compactPause) * time.Duration(1+r.electionRank("")) }
	for wait := soon(); c.awaitWork(wait); {
		wait = c.interval + rand.N(c.interval) //nolint:gosec // jitter needs no secure randomness
		if err := c.inTurn(r.ctx, "cluster.compact", c.compact); err != nil && r.ctx.Err() == nil {
			r.warnings.Warn("the log is not compacted yet, which needs a snapshot or space in its archive", "error", err)
			wait = min(wait, soon())
		}
	}
}

// awaitWork returns after the wait, or immediately if a reader is stuck at damage. It returns false when Raft closes.
func (c *compactor) awaitWork(wait time.Duration) bool {
	select {
	case <-c.r.ctx.Done():
	case <-time.After(wait):
	case err := <-c.r.log.archive.alarm:
		c.r.opts.Logger.Warn("the log archive is damaged, and a snapshot will replace it: check the disk", "err", err)
	}
	return c.r.ctx.Err() == nil
}

// compact does whatever is due. A step that fails does not keep the others from freeing space.
func (c *compactor) compact(ctx context.Context) (err error) {
	if c.measureTail().isSnapshotDue(c.threshold) && !time.Now().Before(c.retryAt) {
		err = c.takeSnapshot(ctx)
	}
	return errors.Join(err, c.truncateLog(), c.archiveLog(ctx))
}

func (c *compactor) takeSnapshot(ctx context.Context) error {
	r, began := c.r, time.Now()
	stored, tail := r.log.disk.stored.Load(), c.measureTail()
	if space, err := r.opts.Retention.Space(); err == nil && space.Spare < tail.snapshot+tail.bytes {
		if err := errors.Join(c.truncateLog(), r.log.snapshots.removeOlder()); err != nil {
			r.warnings.Warn("no space was freed for the next snapshot", "error", err)
		}
	}
	err := r.futures.submitAndWait(ctx, func() raft.Future { return r.raft.Snapshot() })
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	c.failing.Store(err != nil)
	if err != nil {
		c.retryAt = time.Now().Add(failurePauseFactor * time.Since(began))
		return err
	}
	r.log.inSnapshot.Store(stored)
	c.trailing = min(c.trailingMax, tail.trailingEntries())
	return nil
}

// archiveLog moves whole segments of applied entries to the archive. The newest ones stay, because Raft takes the
// end of its log from the database.
func (c *compactor) archiveLog(ctx context.Context) error {
	r := c.r
	stored, stay := r.log.disk.stored.Load(), min(c.trailingMax, logCacheEntries)
	if !r.opts.Retention.MayArchive() {
		return nil
	}
	mayFillSegment := r.countEntriesInDatabase() >= c.threshold+stay || stored-c.archivedAt >= segmentBytesMax
	if !mayFillSegment {
		return nil
	}
	// During the installation of a snapshot, only Raft's own index stays below the entries that were never committed.
	committed := r.raft.AppliedIndex()
	durable, err := r.opts.Retention.SyncFSM()
	if err != nil {
		return err
	}
	last, err := r.log.disk.LastIndex()
	through := lastArchivable(committed, durable, last, stay)
	for more := true; more && err == nil && ctx.Err() == nil; {
		more, err = r.log.archiveSegment(through, c.threshold)
	}
	if err == nil {
		c.archivedAt = stored
	}
	return err
}

// lastArchivable returns the index up to which entries may leave the database. They must be committed, durable in the
// FSM, and not among the newest `stay` entries of a log that ends at `last`.
func lastArchivable(committed, durable, last, stay uint64) uint64 {
	return min(committed, durable, last-min(last, stay))
}

// Snapshot takes a snapshot now, and deletes the entries that are no longer needed.
func (r *Raft) Snapshot(ctx context.Context) error {
	return r.compactor.inTurn(ctx, "cluster.Snapshot", func(ctx context.Context) error {
		if err := r.compactor.takeSnapshot(ctx); err != nil {
			return err
		}
		return r.compactor.truncateLog()
	})
}

// VerifyHistory reads the newest snapshot and the archived entries after it, which may otherwise stay unread for
// months. If it finds damage, the node replaces them by a new snapshot within minutes.
func (r *Raft) VerifyHistory(ctx context.Context) error {
	return r.compactor.inTurn(ctx, "cluster.VerifyHistory", func(ctx context.Context) error {
		snapshot, err := r.log.snapshots.newest()
		if err == nil && snapshot.ID != "" {
			err = r.log.snapshots.verify(snapshot.ID)
		}
		if err != nil {
			return err
		}
		return r.log.archive.verifyAfter(snapshot.Index, ctx.Err)
	})
}

// LogEntryCount returns the number of entries that are waiting for compaction: those in the log's database, and also the
// archived ones while snapshots fail.
func (r *Raft) LogEntryCount() uint64 {
	if !r.holdLog() {
		return 0
	}
	defer r.releaseLog()
	if archived := r.log.archive.all(); len(archived) > 0 && r.compactor.failing.Load() {
		return r.countEntriesInDatabase() + archived[len(archived)-1].last - archived[0].first + 1
	}
	return r.countEntriesInDatabase()
}

func (r *Raft) countEntriesInDatabase() uint64 {
	first, err := r.log.disk.FirstIndex()
	last := r.raft.LastIndex()
	if err != nil || first == 0 || last < first {
		return 0
	}
	return last - first + 1
}

// ArchiveBytes returns the size of the log's archive.
func (r *Raft) ArchiveBytes() int64 { return sizeOf(r.log.archive.all()) }

// SnapshotBytesWritten returns the size of the snapshots that this node has taken or received since it started.
func (r *Raft) SnapshotBytesWritten() int64 { return r.log.snapshots.written.Load() }
