package cluster

import (
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// stuckInstalls is how many times a node must install the same snapshot, without applying an entry
// in between, to count as stuck.
const stuckInstalls = 5

// installWatch detects that this node, as a follower, installs snapshots in an endless loop. That
// happens if the node's Raft log ends in more uncommitted entries than Raft drops when it installs
// a snapshot. So the leader's next entries never match, and the leader sends its snapshot again.
// [inFlightMax] and trailingLogs together prevent this (invariant I19). If it happens nevertheless,
// installWatch reports it.
//
// Raft calls all methods from one goroutine.
type installWatch struct {
	raft.BatchingFSM
	newest func() (snapshot, log uint64) // indexes of the newest snapshot and of the log's end
	stuck  func(error)

	index    uint64
	installs int // installs of the snapshot at index since an entry was last applied
}

// ApplyBatch implements raft.BatchingFSM.
func (w *installWatch) ApplyBatch(logs []*raft.Log) []any {
	w.installs = 0
	return w.BatchingFSM.ApplyBatch(logs)
}

// Restore implements raft.FSM.
func (w *installWatch) Restore(from io.ReadCloser) error {
	if err := w.BatchingFSM.Restore(from); err != nil {
		return err //nolint:wrapcheck // Raft logs the error
	}
	index, end := w.newest()
	if index != w.index {
		w.index, w.installs = index, 0
	}
	if end <= index {
		w.installs = 0 // no uncommitted entries: only the reply to the leader was lost
		return nil
	}
	if w.installs++; w.installs == stuckInstalls && w.stuck != nil {
		w.stuck(fmt.Errorf("the snapshot at index %d was installed %d times, and the log's dead tail to index %d stays", index, stuckInstalls, end))
	}
	return nil
}
