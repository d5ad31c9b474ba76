package cluster

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// A follower that installs a snapshot continues its log after the snapshot's index, and Raft leaves the older entries
// in place. These entries are obsolete: a gap separates them from the rest of the log, and the last of them may never
// have been committed, so a later leader must not replicate them. A node deletes them after the install, and again
// when it opens its log, because it may have crashed in between or run a version that kept them.
//
// Neither log declares itself a raft.MonotonicLogStore. Raft would then also delete the entries after the snapshot,
// which the node may have acknowledged.

// position identifies a log entry. The zero value stands for no entry.
type position struct{ index, term uint64 }

// newestSnapshot returns the position of the last entry in the newest snapshot.
func (l *Log) newestSnapshot() (position, error) {
	s, err := l.snapshots.newest()
	return position{s.Index, s.Term}, err
}

// logRange returns the first and the last index of the entries that are not obsolete, or zeros if there are none.
// Of the entries that the snapshot covers, only those count that lead up to its last entry without a gap.
func logRange(logs raft.LogStore, snapshot position) (first, last uint64, err error) {
	if first, err = logs.FirstIndex(); err != nil {
		return 0, 0, fmt.Errorf("first index: %w", err)
	}
	if last, err = logs.LastIndex(); err != nil {
		return 0, 0, fmt.Errorf("last index: %w", err)
	}
	for i := snapshot.index; i >= max(first, 1); i-- {
		var e raft.Log
		err := logs.GetLog(i, &e) // readEntries reports any other error as damage
		if errors.Is(err, raft.ErrLogNotFound) || err == nil && i == snapshot.index && e.Term != snapshot.term {
			first = i + 1
			break
		}
	}
	if first > last {
		return 0, 0, nil
	}
	return first, last, nil
}

// deleteObsolete deletes the entries that the newest snapshot has made obsolete.
func (l *Log) deleteObsolete() error {
	snapshot, err := l.newestSnapshot()
	if err != nil {
		return err
	}
	first, _, err := logRange(l.disk, snapshot)
	if err != nil {
		return err
	}
	if first == 0 {
		return l.deleteThrough(snapshot.index)
	}
	return l.deleteThrough(min(first-1, snapshot.index))
}

// deleteThrough deletes the database's entries up to and including index. A snapshot or the archive must have them.
func (l *Log) deleteThrough(index uint64) error {
	l.journal.covered.Store(index)
	first, err := l.disk.FirstIndex()
	if err == nil && first != 0 && first <= index {
		err = l.entries.DeleteRange(first, index)
	}
	if err != nil {
		return fmt.Errorf("delete log entries up to index %d: %w", index, err)
	}
	return nil
}
