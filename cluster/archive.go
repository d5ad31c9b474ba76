package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// The log grows with the metadata, because snapshots are rare. But bbolt reads all its pages when it opens, and
// Raft reads every entry after its snapshot. So entries that the FSM has stored move from the log's database to the
// archive, and Raft starts at the archive's end. The archive is read only for other nodes, and to rebuild the FSM.
//
// A move has three durable steps: write a segment, store the new end, and delete the entries from the database. After
// a crash between them, both places have the same committed entries.

const (
	segmentBytesMax = 8 << 20 // a segment ends with the entry that reaches this size
	keyArchiveEnd   = "ArchiveEnd"
)

// archiveEnd is what Raft would learn by reading the log up to the last archived entry.
type archiveEnd struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	// The newest configuration that was ever archived, if any. A snapshot can have a newer one.
	ConfigurationIndex uint64 `json:"configuration_index,omitempty"`
	Configuration      []byte `json:"configuration,omitempty"`
}

// archive is the older part of the log.
type archive struct {
	*segments

	end     atomic.Pointer[archiveEnd]
	damaged atomic.Uint64 // the highest index that is known to be unreadable
	alarm   chan error    // wakes the compactor when that index rises
}

func openArchive(fs vfs.FS, raftDir string, stable raft.StableStore) (*archive, error) {
	var end archiveEnd
	b, err := stable.Get([]byte(keyArchiveEnd))
	if err == nil {
		err = json.Unmarshal(b, &end)
	}
	if err != nil && err.Error() != errNotFound.Error() {
		return nil, fmt.Errorf("read the end of the log archive: %w", err)
	}
	a := &archive{alarm: make(chan error, 1)}
	if a.segments, err = listSegments(fs, raftDir); err != nil {
		return nil, err
	}
	a.end.Store(&end)
	a.damaged.Store(a.firstLeadingTo(end.Index) - 1) // normally a snapshot covers it
	return a, nil
}

func (a *archive) lastIndex() uint64 { return a.end.Load().Index }

// isDamagedAfter reports whether a segment with entries after an index is known to be damaged or missing.
func (a *archive) isDamagedAfter(index uint64) bool { return a.endOfDamage() > index }

// endOfDamage returns the index up to which the log must be deleted so that no known damage remains.
func (a *archive) endOfDamage() uint64 {
	damaged := a.damaged.Load()
	s, _ := a.find(damaged)
	return max(damaged, s.last)
}

// getEntry reads an entry, and records it if that finds damage.
func (a *archive) getEntry(index uint64, e *raft.Log) error {
	if index > a.lastIndex() {
		return raft.ErrLogNotFound
	}
	err := a.read(index, e)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		a.recordDamage(index, err)
	}
	return err
}

func (a *archive) recordDamage(index uint64, cause error) {
	if index <= a.damaged.Load() {
		return
	}
	a.damaged.Store(index) // if that overwrites a higher one, its reader stores it again
	select {
	case a.alarm <- cause:
	default:
	}
}

// verifyAfter reads the archived entries that follow an index, unless `stop` returns an error first.
func (a *archive) verifyAfter(index uint64, stop func() error) error {
	for i, last := index+1, a.lastIndex(); i <= last; i++ {
		if err := stop(); err != nil {
			return err
		}
		if err := a.getEntry(i, new(raft.Log)); err != nil {
			a.recordDamage(i, err) // also if it is missing
			return fmt.Errorf("entry %d in the log archive: %w", i, err)
		}
	}
	return nil
}

// wholeLog is the log's database, with the archive for reading entries. FirstIndex still refers to the database alone.
type wholeLog struct {
	raft.LogStore

	archive *archive
}

// GetLog implements raft.LogStore. It looks in the order in which entries move, so it misses none.
func (w wholeLog) GetLog(index uint64, e *raft.Log) error {
	if err := w.LogStore.GetLog(index, e); !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	return w.archive.getEntry(index, e)
}

// archiveSegment moves the database's oldest entries to the archive, if those up to the index `through` fill a segment.
func (l *Log) archiveSegment(through, entriesMax uint64) (moved bool, err error) {
	first, err := l.disk.FirstIndex()
	if err != nil || first == 0 {
		return false, err
	}
	end := *l.archive.end.Load()
	var entries []*raft.Log
	for i, bytes := max(first, end.Index+1), 0; uint64(len(entries)) < entriesMax && bytes < segmentBytesMax; i++ {
		if i > through {
			return false, nil
		}
		e := new(raft.Log)
		if err := l.readIntactEntry(i, e); err != nil {
			l.archive.damaged.Store(i)
			return false, fmt.Errorf("archive entry %d: %w", i, err)
		}
		end.Index, end.Term = i, e.Term
		if e.Type == raft.LogConfiguration {
			end.ConfigurationIndex, end.Configuration = i, e.Data
		}
		entries, bytes = append(entries, e), bytes+len(e.Data)
	}
	if err := l.archive.add(entries); err != nil {
		return false, err
	}
	encoded, err := json.Marshal(end)
	if err == nil {
		err = l.stable.Set([]byte(keyArchiveEnd), encoded)
	}
	if err != nil {
		return false, fmt.Errorf("store the end of the log archive: %w", err)
	}
	l.archive.end.Store(&end)
	return true, l.deleteThrough(end.Index)
}

// readIntactEntry reads from the database, and checks the entry before it gets a checksum that would vouch for it.
func (l *Log) readIntactEntry(index uint64, e *raft.Log) error {
	if err := l.disk.GetLog(index, e); err != nil {
		return err
	}
	return checkEntry(e, index, l.checkCommand)
}

// startingPoint returns the position and configuration at which Raft can start for an FSM that has applied fsmIndex, or
// nil if it must start at its newest snapshot. Raft then reads the archive, and would panic at a bad entry.
func (l *Log) startingPoint(fsmIndex uint64) (*raft.SnapshotMeta, error) {
	start, err := l.snapshots.newest()
	end := l.archive.end.Load()
	if err != nil || end.Index <= start.Index {
		return nil, err
	}
	if fsmIndex < end.Index {
		return nil, l.archive.verifyAfter(start.Index, func() error { return nil })
	}
	start.Version, start.Index, start.Term = raft.SnapshotVersionMax, end.Index, end.Term
	if end.ConfigurationIndex > start.ConfigurationIndex {
		start.ConfigurationIndex, start.Configuration = end.ConfigurationIndex, raft.DecodeConfiguration(end.Configuration)
	}
	return &start, nil
}
