package leader

import (
	"context"
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/internal/consensus"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// The cluster's feature level ([meta.Level]) is a version number for the features that all members
// support. The functions in this file raise it above [meta.LevelFloor], which package floor reaches with a quorum.
//
// A node halts at an entry that raises the level beyond what its program supports. These rules keep the leader from
// committing that entry while the cluster has such a member:
//
//   - The leader asks every node in the replicated member list and in Raft's configuration. It
//     continues only when all have answered that they support the level.
//   - No node can join through this leader between its last check of the member list and
//     the commit (membermanager.Manager.LockJoins).
//   - The entry belongs to the term in which the members were asked. A deposed leader can't
//     commit it, and nobody proposes it again.
//   - A node that joins through another leader must enter the member list before Raft's configuration.
//     If it enters the list first, the FSM refuses the new level, because the node was not asked.
//     If the level is raised first, the FSM refuses to add a node that does not support it.

// Intervals and timeouts for raising the cluster's feature level.
const (
	levelEvery = 5 * time.Second // between two requests to the members

	foundingWait = 10 * time.Second // how long a new cluster waits for a founding node that does not answer
)

// raiseLevel raises the cluster's feature level to the highest one that every member
// supports. It waits for standbys and for the backups of other machines too, which would stop at the entry.
func (l *Loops) raiseLevel(ctx context.Context, raft *cluster.Raft) error {
	if !l.isLevelAttemptDue() {
		return nil
	}
	l.levels = time.Now()

	term := raft.Term()
	asked := l.view.MemberIDs(raft)
	level := l.manager.HighestCommonLevel(ctx, asked)
	if level <= l.view.FSM.Level() || level < meta.LevelFloor { // a level in between would only prevent a rollback
		return nil
	}

	if err := l.reads.CatchUp(ctx); err != nil { // a new leader may not have applied a follower's record yet
		return err
	}
	if len(l.monitor.FollowersBelowLevel(level)) > 0 {
		return nil
	}
	return l.manager.CommitLevel(ctx, raft, term, asked, level)
}

// isLevelAttemptDue reports whether the leader should ask the members now which level they support.
func (l *Loops) isLevelAttemptDue() bool {
	cur, _ := l.view.FSM.Ring()
	founding := cur == nil // the first settings and the first ring follow at once
	if l.view.FSM.Level() >= l.view.FSM.KnownLevel() {
		return false
	}

	// Skip the attempt if the last one was recent, or if the last health check found a member that is down or
	// does not support the next level. Asking such a member again would only block the leader.
	next := l.view.FSM.Level() + 1
	isRecent := time.Since(l.levels) < levelEvery
	if !founding && (isRecent || len(l.monitor.MembersBelowLevel(next)) > 0) {
		return false
	}

	return len(l.monitor.FollowersBelowLevel(next)) == 0 // a follower can hold the level for days
}

// storeInitialSettings stores the cluster's settings in the metadata if none are stored yet.
//
// A new cluster (one without a hash ring) gets this version's defaults. An existing cluster must keep the settings that
// it was running with. So the leader commits an empty settings update, which makes every node
// store its current settings. Being empty, the update can't undo an operator's concurrent change.
func (l *Loops) storeInitialSettings(ctx context.Context, raft *cluster.Raft) error {
	fsm := l.view.FSM
	if fsm.HasAllSettings() {
		return nil
	}

	var set meta.SetSettings
	if cur, _ := fsm.Ring(); cur == nil {
		first, ready := l.initialSettings(ctx, raft)
		if !ready {
			return nil
		}
		set.Patch = first.Patch()
	}
	return l.state.RunCommand(ctx, set)
}

// initialSettings returns the settings of a new cluster. They depend on the disk sizes of its founding nodes.
// `ready` is false while the leader waits for their answers and their level, at most foundingWait.
func (l *Loops) initialSettings(ctx context.Context, raft *cluster.Raft) (s meta.Settings, ready bool) {
	founders := l.view.MemberIDs(raft)
	if founders == nil {
		return s, false
	}
	if l.founding.IsZero() {
		l.founding = time.Now()
	}

	statuses := map[storage.NodeID]peer.Status{l.view.SelfID(): l.reporter.Status()}
	level := l.view.FSM.KnownLevel()
	responded := true

	ctx, cancel := context.WithTimeout(ctx, consensus.StatusTimeout)
	defer cancel()
	others := slices.DeleteFunc(founders, func(id storage.NodeID) bool { return id == l.view.SelfID() })
	for _, a := range peer.FanOut(ctx, others, len(others), l.peers.Status) {
		if a.Err != nil {
			responded = false
			continue
		}
		level = min(level, meta.Level(a.Value.Level))
		statuses[a.ID] = a.Value
	}

	isComplete := responded && l.view.FSM.Level() >= level
	if !isComplete && time.Since(l.founding) < foundingWait {
		return s, false
	}
	return meta.NewClusterSettings(health.SmallestVolume(statuses)), true
}
