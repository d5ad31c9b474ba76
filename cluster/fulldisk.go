package cluster

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// Reserve is disk space that the Raft log may use when the disk is full. Both methods call write, and
// repeat it after freeing space for as long as it finds the disk full and the reserve lasts.
type Reserve interface {
	RetryWhileFull(write func() error) error
	// RetryAppendWhileFull gives up earlier than RetryWhileFull. Raft survives a failed append, but panics if it can't
	// store its term.
	RetryAppendWhileFull(write func() error) error
}

// RetryWhenDiskFull makes the log retry writes that find the disk full. Call it before [OpenRaft].
func (l *Log) RetryWhenDiskFull(r Reserve) { l.guard.reserve = r }

// IsSoleVoter reports whether this node is the only voter in its latest configuration.
func (r *Raft) IsSoleVoter() bool { return slices.Equal(r.Voters(), []storage.NodeID{r.opts.ID}) }

// SoleVoterReadIndex returns the index of the newest command in this node's log, or 0 if it has none. It
// returns KindUnavailable (not_leader) unless this node is the only voter.
//
// No entry is committed before the only voter has stored it. A read is therefore linearizable once the FSM
// has applied this index, even if the node can't lead because its disk is full. The commit index would
// not do: it starts at 0 after a restart, and only a leader advances it.
func (r *Raft) SoleVoterReadIndex() (uint64, error) {
	const op = "cluster.SoleVoterReadIndex"
	if !r.IsSoleVoter() || !r.holdLog() {
		return 0, notLeaderError(op, nil)
	}
	defer r.releaseLog()
	last, err := r.log.disk.LastIndex()
	if err != nil {
		return 0, storage.E(op, storage.KindInternal, err)
	}
	for i := last; i > 0; i-- {
		var l raft.Log
		err := r.log.entries.GetLog(i, &l)
		switch {
		case errors.Is(err, raft.ErrLogNotFound):
			return 0, nil // the FSM has the snapshot that replaced older entries
		case err != nil:
			return 0, storage.E(op, storage.KindInternal, err)
		case l.Type == raft.LogCommand:
			return i, nil
		}
	}
	return 0, nil
}
