package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/backup"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// A clean stop leaves no acknowledged write out of a continuous backup. Once its HTTP ports are closed, a node has applied
// every write that it has acknowledged, and it stays until the backups have those entries and their content:
//
//   - The leader stores them. Without a leader the node does, because committed entries never change.
//   - Nodes that stop together wait for each other, so the quorum and all content stay available to the last of them.
//   - If a quorum keeps running, the backup continues there, and a failure is only logged. The nodes whose stop ends the
//     quorum have applied the same entries, and report what is still missing.

// Limits of that wait, besides [backup.StopTimeout] and [followerStopWait].
const (
	rollingStopWait   = 2 * time.Second // for the backup, if a quorum keeps running
	stopStatusTimeout = time.Second
	stopPollEvery     = 50 * time.Millisecond
	flushRetryPause   = 250 * time.Millisecond
	backupShareOfStop = 3 // requests must leave one part in so many of a stop's time to the backups
)

// ErrBackupBehind is the cause of an error of [Node.Close] if the node has closed, but a continuous backup lacks writes.
var ErrBackupBehind = errors.New("the backup is incomplete")

// finishServing closes the public port, saves what is only in memory, and completes the continuous backups.
func (n *Node) finishServing(ctx context.Context) (httpErr, backupErr error) {
	raft, hasRaft := n.view.Raft()
	if !hasRaft || ctx.Err() != nil {
		return shutdownHTTP(ctx, n.public), nil
	}
	n.reporter.SetStopPhase(peer.StopPending)
	defer n.reporter.SetStopPhase(peer.StopFinished)

	if !n.hasBackupsToFinish() {
		httpErr = shutdownHTTP(ctx, n.public)
		n.saveCounters(ctx)
		return httpErr, nil
	}

	draining, cancel := withTimeForBackups(ctx)
	defer cancel()
	httpErr = errors.Join(shutdownHTTP(draining, n.public), shutdownHTTP(draining, n.admin)) // the operator writes, too
	n.saveCounters(draining)
	return httpErr, n.finishBackups(ctx, raft)
}

// saveCounters commits the usage counters, and records a digest that is being sent.
func (n *Node) saveCounters(ctx context.Context) {
	if !n.view.HasJoined() || ctx.Err() != nil {
		return
	}
	flushing, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	n.service.Counts.FlushLast(flushing)
	n.digest.Close(ctx)
}

// hasBackupsToFinish reports whether the stop is clean, and the node may have acknowledged a write that a continuous
// backup needs.
func (n *Node) hasBackupsToFinish() bool {
	if n.faults.HasFailed() || !n.view.HasJoined() || n.cfg.past != nil {
		return false
	}
	return n.backups.IsContinuous() || len(n.separateFollowers()) > 0
}

// withTimeForBackups returns a context that ends early enough to leave the backups their share of ctx.
func withTimeForBackups(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, limited := ctx.Deadline()
	if !limited {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, deadline.Add(-time.Until(deadline)/backupShareOfStop))
}

// finishBackups returns nil if no acknowledged write can be left out of a continuous backup. The HTTP ports must be closed.
func (n *Node) finishBackups(ctx context.Context, raft *cluster.Raft) error {
	n.service.Operations.BeginLastService()
	log := n.service.Operations.AppliedLog(raft)
	missing := n.completeBackups(ctx, raft, log)
	n.reporter.SetStopPhase(peer.StopFinished)
	if len(missing) == 0 {
		n.awaitStoppingMembers(ctx)
		return nil
	}

	text := strings.Join(missing, "; ")
	n.logger.Error("the node stops without a complete backup", "why", text) // a hanging target can keep Close from returning
	const advice = "Correct the cause and start the nodes again, and keep their data until the backup has caught up"
	return fmt.Errorf("%w: %s. %s", ErrBackupBehind, text, advice)
}

// completeBackups describes what each backup still lacks at the end.
func (n *Node) completeBackups(ctx context.Context, raft *cluster.Raft, log operations.AppliedLog) (missing []string) {
	_, _, hasLeader := raft.Leader()
	hasServed := n.floor.IsOpen() && (hasLeader || n.reads.HasCaughtUp())
	if !hasServed {
		return nil
	}

	if n.quorumKeepsRunning(ctx, raft) {
		brief, cancel := context.WithTimeout(ctx, rollingStopWait)
		defer cancel()
		err := n.flushOwnBackup(brief, raft, log)
		if err == nil {
			return nil
		}
		if n.quorumKeepsRunning(ctx, raft) {
			n.logger.Warn("the continuous backup is behind, and the other nodes continue it", "why", n.describeOwnLack(log, err))
			return nil
		}
	}

	followersLack := n.awaitSeparateFollowers(ctx, log)
	if err := n.flushOwnBackup(ctx, raft, log); err != nil {
		missing = append(missing, n.describeOwnLack(log, err))
	}
	return append(missing, followersLack()...)
}

// flushOwnBackup returns nil once the nodes' own continuous backup has a log's writes, or if there is no such backup.
func (n *Node) flushOwnBackup(ctx context.Context, raft *cluster.Raft, log operations.AppliedLog) error {
	ctx, cancel := backup.WithStopTimeout(ctx)
	defer cancel()

	var failure error
	for n.backups.IsContinuous() && !log.IsStoredBy(n.ownFollower()) {
		err := n.requestFlush(ctx, raft)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			failure = err
		}

		if timeout := periodic.Sleep(ctx, flushRetryPause); timeout != nil {
			if failure == nil {
				return timeout
			}
			return failure
		}
	}
	return nil
}

func (n *Node) requestFlush(ctx context.Context, raft *cluster.Raft) error {
	leader, _, isKnown := raft.Leader()
	switch {
	case !isKnown:
		return n.backups.FlushWithoutLeader(ctx)
	case leader == n.view.SelfID():
		return n.backups.Flush(ctx, raft)
	}
	return n.peers.FlushBackup(ctx, leader)
}

// ownFollower returns the record of the nodes' own continuous backup, or the zero value.
func (n *Node) ownFollower() meta.Follower {
	all := n.view.Followers()
	if at := slices.IndexFunc(all, n.isOwnFollower); at >= 0 {
		return all[at]
	}
	return meta.Follower{}
}

func (n *Node) isOwnFollower(f meta.Follower) bool {
	return n.cfg.Backup.Follow && f.Last.Name == n.cfg.Backup.To
}

func (n *Node) describeOwnLack(log operations.AppliedLog, cause error) string {
	return log.DescribeLack(n.cfg.Backup.To, n.ownFollower()) + ": " + backup.DescribeFlushError(cause)
}

// stopPhases returns the phase of each other member that responds.
func (n *Node) stopPhases(ctx context.Context) map[storage.NodeID]peer.StopPhase {
	ctx, cancel := context.WithTimeout(ctx, stopStatusTimeout)
	defer cancel()

	phases := map[storage.NodeID]peer.StopPhase{}
	others := n.view.OtherMembers()
	for _, status := range peer.FanOut(ctx, others, len(others), n.peers.Status) {
		if status.Err == nil {
			phases[status.ID] = status.Value.Stop
		}
	}
	return phases
}

// quorumKeepsRunning reports whether the other voters that are not stopping form a quorum. Each node announces its
// stop before it asks, so two that stop together cannot both count on the other.
func (n *Node) quorumKeepsRunning(ctx context.Context, raft *cluster.Raft) bool {
	return isRunningQuorum(raft.Voters(), n.stopPhases(ctx))
}

func isRunningQuorum(voters []storage.NodeID, phases map[storage.NodeID]peer.StopPhase) bool {
	running := 0
	for _, id := range voters {
		if phase, responded := phases[id]; responded && phase == peer.NotStopping {
			running++
		}
	}
	return running > len(voters)/2
}

// awaitStoppingMembers returns when no other member that stops still needs this node, or when ctx ends.
func (n *Node) awaitStoppingMembers(ctx context.Context) {
	for {
		isNeeded := false
		for _, phase := range n.stopPhases(ctx) {
			isNeeded = isNeeded || phase == peer.StopPending
		}
		if !isNeeded || periodic.Sleep(ctx, stopPollEvery) != nil {
			return
		}
	}
}
