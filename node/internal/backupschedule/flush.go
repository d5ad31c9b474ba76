package backupschedule

import (
	"context"

	"ringbin/cluster"
	"ringbin/node/backup"
	"ringbin/storage"
)

var errNotInCharge = &storage.Error{
	Op: "backupschedule.Flush", Kind: storage.KindUnavailable,
	Text: "the leader does not run it: check that all nodes have the same backup options",
}

// IsContinuous reports whether this node runs a continuous backup whenever it leads.
func (s *Scheduler) IsContinuous() bool {
	return s.cfg.Follow && s.ownsTarget(s.view.FSM.Handover())
}

// Flush makes the leader's continuous backup store every acknowledged write now, and returns when it has. A backup that
// has failed tries again immediately.
func (s *Scheduler) Flush(ctx context.Context, raft *cluster.Raft) error {
	if !s.IsContinuous() || !raft.IsLeader() {
		return errNotInCharge
	}

	select {
	case s.wake <- struct{}{}:
	default: // it is requested already
	}
	return s.runWhileInCharge(ctx, raft, s.flusher.Flush)
}

// FlushWithoutLeader stores the entries that this node has applied. They are committed, so any node may do that.
func (s *Scheduler) FlushWithoutLeader(ctx context.Context) error {
	o, err := s.createOptions()
	if err != nil {
		return err
	}
	return backup.FlushOnce(ctx, backup.FollowOptions{CreateOptions: o, Feed: s.source, Name: s.cfg.To, Every: s.cfg.Every})
}
