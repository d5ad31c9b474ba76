package cluster

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// Entry is a committed log entry. Data is nil for Raft's own entries.
type Entry struct {
	Index, Term uint64
	Data        []byte
}

// CommittedEntry reads an entry from this node's log. The error is KindGone if the log no longer has it intact, and
// KindUnavailable if it is not known to be committed.
func (r *Raft) CommittedEntry(index uint64) (Entry, error) {
	const op = "cluster.CommittedEntry"
	if !r.holdLog() {
		return Entry{}, storage.E(op, storage.KindUnavailable, errClosing)
	}
	defer r.releaseLog()

	// The FSM's index is no proof: during the installation of a snapshot it passes the obsolete entries before they are deleted.
	// Raft's applied index can trail the FSM's for a moment, and its commit index does not cover a snapshot.
	if index > max(r.raft.AppliedIndex(), r.raft.CommitIndex()) {
		return Entry{}, storage.E(op, storage.KindUnavailable, fmt.Errorf("entry %d is not known to be committed", index))
	}

	var e raft.Log
	err := r.log.entries.GetLog(index, &e)
	switch {
	case err == nil:
		err = checkEntry(&e, index, r.log.checkCommand)
	case !errors.Is(err, raft.ErrLogNotFound):
		return Entry{}, storage.E(op, storage.KindInternal, err)
	}
	if err != nil {
		return Entry{}, storage.E(op, storage.KindGone, err)
	}
	if e.Type != raft.LogCommand {
		e.Data = nil
	}
	return Entry{e.Index, e.Term, e.Data}, nil
}
