package cluster

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// hashicorp/raft has two states in memory that it never leaves by itself. This file detects them and calls
// Options.OnStuck, because a restart resolves both.

// truncationWatch detects a follower that has deleted the conflicting end of its log and then failed to store the
// leader's entries in its place, for example on a full disk. Raft still counts the deleted entries, and rejects every
// later append because it can't read them.
type truncationWatch struct {
	raft.LogStore
	stuck     func(error)
	truncated atomic.Uint64 // first index of the last deletion; 0 once entries were stored after it
}

// DeleteRange implements raft.LogStore.
func (w *truncationWatch) DeleteRange(first, last uint64) error {
	if err := w.LogStore.DeleteRange(first, last); err != nil {
		return err // unwrapped, because raft compares errors
	}
	w.truncated.Store(first)
	return nil
}

// StoreLogs implements raft.LogStore.
func (w *truncationWatch) StoreLogs(logs []*raft.Log) error {
	err := w.LogStore.StoreLogs(logs)
	if first := w.truncated.Swap(0); err != nil && first == logs[0].Index {
		w.stuck(fmt.Errorf("replacing the uncommitted log entries from index %d failed: %w", first, err))
	}
	return err // unwrapped, because raft compares errors
}

// transferMax is how long a leader may reject entries because of a leadership transfer. A transfer normally takes two
// election timeouts at most.
const transferMax = time.Minute

// transferWatch detects a leadership transfer that never finishes (hashicorp/raft issue 696). The leader keeps its
// role and rejects every entry. [Raft.TransferLeadership] makes this unlikely, but can't rule it out.
type transferWatch struct {
	stuck func(error)

	mu    sync.Mutex // protects the fields below
	term  uint64     // of the entries that were rejected; 0 if the last entry was not
	since time.Time
}

// recordProposal records the result of proposing an entry in the given term.
func (w *transferWatch) recordProposal(term uint64, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case !errors.Is(err, raft.ErrLeadershipTransferInProgress):
		w.term = 0
	case w.term != term:
		w.term, w.since = term, time.Now()
	case time.Since(w.since) > transferMax:
		w.term = 0
		w.stuck(fmt.Errorf("a leadership transfer has blocked all writes for more than %v", transferMax))
	}
}
