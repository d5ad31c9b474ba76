package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Entries that a snapshot covers are kept only for the log's readers. Every node keeps them, because it may be the
// next leader.
const (
	retainedDiskParts = 10 // they take at most a tenth of the volume
	absentAfterChecks = 5  // a reader is absent once it has been silent for so many times snapshotInterval
)

// LogReader is a member, or any other follower of the log.
type LogReader struct {
	Applied uint64        // it needs the entries after this index; 0 if that is not known
	Silent  time.Duration // how long it has not responded
}

// LogSpace describes the volume of the log, in bytes.
type LogSpace struct {
	Total int64
	Spare int64 // free space above the node's minimum; negative if it is below
}

// Retention gives Raft the facts that decide where its log is kept, and for how long.
type Retention interface {
	// MayArchive reports whether all programs that can open this data directory know the log's archive.
	MayArchive() bool
	// SyncFSM makes the FSM durable, and returns an index up to which it is.
	SyncFSM() (uint64, error)
	Readers() []LogReader
	Space() (LogSpace, error)
}

// withoutArchive is the Retention of a log that keeps only its trailing entries.
type withoutArchive struct{}

func (withoutArchive) MayArchive() bool         { return false }
func (withoutArchive) SyncFSM() (uint64, error) { return 0, nil }
func (withoutArchive) Readers() []LogReader     { return nil }
func (withoutArchive) Space() (LogSpace, error) { return LogSpace{Spare: 1 << 62}, nil }

// coveredLog is the archived entries that the newest snapshot covers.
type coveredLog struct {
	segments []segment
	snapshot raft.SnapshotMeta
}

func (l *Log) coveredBy(snapshot raft.SnapshotMeta) coveredLog {
	later := func(s segment) bool { return s.last > snapshot.Index }
	return coveredLog{slices.DeleteFunc(slices.Clone(l.archive.all()), later), snapshot}
}

func sizeOf(segments []segment) (bytes int64) {
	for _, s := range segments {
		bytes += s.size
	}
	return bytes
}

// byteLimit returns how large the covered log may be. It yields to uploads, and to the next snapshot.
func (c coveredLog) byteLimit(space LogSpace) int64 {
	return min(space.Total/retainedDiskParts, sizeOf(c.segments)+space.Spare-c.snapshot.Size)
}

// excess returns the index up to which entries must go, so that the rest fits into so many bytes.
func (c coveredLog) excess(bytes int64) uint64 {
	for _, s := range slices.Backward(c.segments) {
		if bytes -= s.size; bytes < 0 {
			return s.last
		}
	}
	return 0
}

// unneededBy returns the index up to which no entry is kept for the readers. One that is installing a snapshot has not
// applied it yet, and so holds the entries after it. An absent reader holds no more than a snapshot would cost.
func (c coveredLog) unneededBy(readers []LogReader, limit int64, absentAfter time.Duration) uint64 {
	through := c.snapshot.Index
	for _, reader := range readers {
		bytes := limit
		if reader.Silent >= absentAfter {
			bytes = min(limit, c.snapshot.Size)
		}
		previous := max(reader.Applied, 1) - 1 // an append names the term of the reader's last entry
		through = min(through, max(previous, c.excess(bytes)))
	}
	return through
}

// truncateLog deletes the entries that neither this node nor a reader needs. The caller holds the turn.
func (c *compactor) truncateLog() error {
	r := c.r
	snapshot, err := r.log.snapshots.newest()
	if err != nil {
		return err
	}
	through := snapshot.Index - min(snapshot.Index, c.trailing)
	if retention := r.opts.Retention; retention.MayArchive() {
		space, err := retention.Space()
		if err != nil {
			space = LogSpace{Total: retainedDiskParts * snapshotLogMax, Spare: snapshotLogMax + snapshot.Size}
		}
		covered := r.log.coveredBy(snapshot)
		if limit := cmp.Or(r.opts.Tuning.RetainedBytes, covered.byteLimit(space)); limit > 0 {
			through = min(through, covered.unneededBy(retention.Readers(), limit, absentAfterChecks*c.interval))
		}
	}
	// A reader that reaches a damaged entry must find none, so that it gets the snapshot.
	through = max(through, min(r.log.archive.endOfDamage(), snapshot.Index))
	before := r.log.oldestIndex()
	if err = r.log.archive.remove(func(s segment) bool { return s.last <= through }); err == nil {
		err = r.log.deleteThrough(through)
	}
	if oldest := r.log.oldestIndex(); oldest > before {
		r.opts.Logger.Debug("compacting logs", "from", before, "to", oldest-1)
	}
	return err
}

// oldestIndex returns the index of the first entry in the archive or the database, or 0 if none is known.
func (l *Log) oldestIndex() uint64 {
	if archived := l.archive.all(); len(archived) > 0 {
		return archived[0].first
	}
	first, _ := l.disk.FirstIndex()
	return first
}
