package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// WatchLeadership returns a channel that is signaled whenever the leader, this node's role or the membership
// changes. Pending signals are coalesced into one. Call `stop` to unsubscribe.
func (r *Raft) WatchLeadership() (ticks <-chan struct{}, stop func()) { return r.watchers.Watch() }

// observationsMax is the size of the queue for Raft's observations. Raft drops observations when it
// is full.
const observationsMax = 64

// observeStateChanges subscribes to Raft's state changes and signals the channels of [Raft.WatchLeadership], without
// blocking Raft. When this node stops leading, observeStateChanges also closes the connections that it used as a
// leader.
func (r *Raft) observeStateChanges() {
	ch := make(chan raft.Observation, observationsMax)
	r.observer = raft.NewObserver(ch, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState, raft.PeerObservation:
			return true
		}
		return false
	})
	r.raft.RegisterObserver(r.observer)
	r.wg.Go(func() {
		for {
			select {
			case <-r.ctx.Done():
				return
			case o := <-ch:
				if state, ok := o.Data.(raft.RaftState); ok && state != raft.Leader {
					r.transport.leading.disconnect()
				}
				r.stopAbstainingIfReplaced()
				r.watchers.Notify()
				r.notifyIfRemoved()
			}
		}
	})
}

// notifyIfRemoved calls OnRemoved if Raft has shut itself down. Raft does so when a committed
// configuration no longer contains this node.
func (r *Raft) notifyIfRemoved() {
	if r.opts.OnRemoved != nil && r.raft.State() == raft.Shutdown && r.ctx.Err() == nil {
		r.opts.OnRemoved()
	}
}

// IsLeader reports whether this node believes that it leads.
func (r *Raft) IsLeader() bool { return r.raft.State() == raft.Leader }

// Leader returns the current term and the leader, which may be this node. The bool is false if this
// node knows no leader.
func (r *Raft) Leader() (id storage.NodeID, term uint64, ok bool) {
	_, sid := r.raft.LeaderWithID()
	return storage.NodeID(sid), r.raft.CurrentTerm(), sid != ""
}

// Term returns the current term.
func (r *Raft) Term() uint64 { return r.raft.CurrentTerm() }

// CommitIndex returns the newest index that this node knows to be committed.
func (r *Raft) CommitIndex() uint64 { return r.raft.CommitIndex() }

// LastContact returns when this node last had contact with a leader or, if that is later, when a
// majority last confirmed this node as leader. A process that was frozen still believes that it
// leads when it wakes up, but its LastContact is old.
func (r *Raft) LastContact() time.Time {
	heard := r.raft.LastContact()
	if verified := r.verified.Load(); verified != nil && verified.After(heard) {
		return *verified
	}
	return heard
}

// WaitedForLeader returns how long this node has been listening for a leader in vain. That excludes the time before
// Raft started: a node that took long to open its databases has not missed any heartbeat.
func (r *Raft) WaitedForLeader() time.Duration {
	return min(time.Since(r.LastContact()), time.Since(r.started))
}

// verifyEvery is the pause between two checks by runLeadershipCheckLoop.
const verifyEvery = 500 * time.Millisecond

// runLeadershipCheckLoop checks every 500 ms that this node still leads, so that LastContact stays
// current on a leader, too. It returns when r closes.
func (r *Raft) runLeadershipCheckLoop() {
	changes, stop := r.WatchLeadership()
	defer stop()
	timer := time.NewTicker(r.scaleTimeout(verifyEvery))
	defer timer.Stop()
	for {
		if r.IsLeader() {
			asked := time.Now()
			ctx, cancel := context.WithTimeout(r.ctx, r.scaleTimeout(heartbeatTimeout))
			if err := r.ConfirmTerm(ctx, r.Term()); err == nil {
				r.verified.Store(&asked)
			}
			cancel()
		}
		select {
		case <-r.ctx.Done():
			return
		case <-changes:
		case <-timer.C:
		}
	}
}

// VerifyLeader makes Raft check whether this node still leads, and step down if it does not.
// Success is not enough for a linearizable read. Use [Raft.ConfirmTerm] for that.
func (r *Raft) VerifyLeader(ctx context.Context) error {
	if err := r.futures.submitAndWait(ctx, r.raft.VerifyLeader); err != nil {
		return notLeaderError("cluster.VerifyLeader", err)
	}
	return nil
}

// HasState reports whether this node's Raft log has any content: a configuration, or at least a
// vote.
func (r *Raft) HasState() bool { return r.log.hasState || r.raft.LastIndex() > 0 }
