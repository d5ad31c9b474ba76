package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/internal/propose"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// The cluster's feature level ([meta.Level]) is a version number for the features that all members
// support. The functions in this file raise the level, and refuse nodes that do not support it.
//
// No node may receive a log entry that its program does not understand. The first release does not
// even understand the entry that raises the level, and halts on it. These rules keep the leader from
// committing that entry while the cluster has such a member:
//
//   - The leader asks every node in the replicated member list and in Raft's configuration. It
//     continues only when all have answered that they support the level.
//   - No node can join through this leader between its last check of the member list and
//     the commit (memberManager.joinLock).
//   - The entry belongs to the term in which the members were asked. A deposed leader can't
//     commit it, and nobody proposes it again.
//   - A node that joins through another leader must enter the member list before Raft's configuration.
//     If it enters the list first, the FSM refuses the new level, because the node was not asked.
//     If the level is raised first, the FSM refuses to add a node that does not support it.

// Intervals and timeouts for raising the cluster's feature level.
const (
	levelEvery = 5 * time.Second // between two requests to the members
	upgradeMax = time.Hour       // an upgrade that takes longer shows in the node's health

	foundingWait = 10 * time.Second // how long a new cluster waits for a founding node that does not answer
)

// raiseLevel raises the cluster's feature level to the highest one that every member
// supports. It waits for continuous backups and standbys too, which would stop at the entry.
func (l *leaderLoop) raiseLevel(ctx context.Context, raft *cluster.Raft) error {
	cur, _ := l.fsm.Ring()
	founding := cur == nil // the first settings and the first ring follow at once
	if l.fsm.Level() >= l.fsm.KnownLevel() {
		return nil
	}
	// Skip the attempt if the last one was recent, or if the last health check found a member that is down or
	// does not support the next level. Asking such a member again would only block the leader.
	if !founding && (time.Since(l.levels) < levelEvery || len(l.monitor.membersBelowLevel(l.fsm.Level()+1)) > 0) {
		return nil
	}
	l.levels = time.Now()
	term, asked := raft.Term(), l.memberIDs(raft)
	level := l.manager.highestCommonLevel(ctx, asked)
	if level <= l.fsm.Level() {
		return nil
	}

	if err := l.manager.reads.catchUp(ctx); err != nil { // a new leader may not have applied a follower's record yet
		return err
	}
	if followers := l.monitor.followerCensus(l.monitor.lastStatuses()); len(followers.belowLevel(level)) > 0 {
		return nil
	}
	return l.manager.commitLevel(ctx, raft, term, asked, level)
}

// commitLevel commits a higher feature level in the given Raft term. `asked` lists the members that confirmed
// in that term that they support the level. commitLevel does nothing if the membership has changed since.
func (mm *memberManager) commitLevel(ctx context.Context, raft *cluster.Raft, term uint64, asked []storage.NodeID, level meta.Level) error {
	select {
	case mm.joinLock <- struct{}{}:
		defer func() { <-mm.joinLock }()
	default:
		return nil // a node is joining: the next call asks it, too
	}
	if mm.proposer.IsFrozen() || !slices.Equal(asked, mm.memberIDs(raft)) {
		return nil
	}
	command, err := meta.EncodeCommand(mm.proposer.WithRequestID(meta.Header{}), meta.RaiseLevel{Level: level, Members: asked})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, propose.BatchTimeout)
	defer cancel()
	if _, err := mm.proposer.AcceptBatch(ctx, peer.ProposalBatch{Origin: mm.selfID(), Term: term, Commands: [][]byte{command}}); err != nil {
		return err
	}
	if mm.fsm.Level() >= level {
		mm.logger.Info("cluster level raised: all members support it", "level", uint64(level))
	}
	return nil
}

// highestCommonLevel asks the given members for their feature levels, and returns the highest level that all of
// them support. If a member does not answer, it returns the lowest level, [meta.LevelReleased].
func (mm *memberManager) highestCommonLevel(ctx context.Context, asked []storage.NodeID) meta.Level {
	others := slices.DeleteFunc(slices.Clone(asked), func(id storage.NodeID) bool { return id == mm.selfID() })
	if len(others) == len(asked) {
		return meta.LevelReleased // this node is not in the member list yet
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	level := mm.fsm.KnownLevel()
	for _, a := range peer.FanOut(ctx, others, len(others), mm.peers.Status) {
		if a.Err != nil {
			return meta.LevelReleased
		}
		level = min(level, meta.Level(a.Value.Level))
	}
	return level
}

// checkSupportsClusterLevel returns an error for a node whose version does not support the cluster's
// feature level.
func (mm *memberManager) checkSupportsClusterLevel(ctx context.Context, q peer.JoinRequest) error {
	if err := mm.reads.catchUp(ctx); err != nil { // an earlier leader may have raised the level
		return err
	}
	level := mm.fsm.Level()
	if meta.Level(q.Level) >= level {
		return nil
	}
	return &storage.Error{
		Op: "node.checkSupportsClusterLevel", Kind: storage.KindForbidden, Code: "old_version",
		Text: fmt.Sprintf("this cluster needs ringbin %s or a later version (cluster level %d), and the node runs version %s (level %d): install the cluster's version on it and start it again",
			cmp.Or(mm.cfg.Version, "unnamed"), level, cmp.Or(q.Version, "unnamed"), q.Level),
	}
}

// storeInitialSettings stores the cluster's settings in the metadata if none are stored yet.
//
// A new cluster (one without a hash ring) gets this version's defaults. An existing cluster must keep the settings that
// it was running with. So the leader commits an empty settings update, which makes every node, even an older version,
// store its current settings. Being empty, the update can't undo an operator's concurrent change.
func (l *leaderLoop) storeInitialSettings(ctx context.Context, raft *cluster.Raft) error {
	fsm := l.fsm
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

// initialSettings returns the settings of a new cluster. They depend on its feature level and on the disk sizes
// of its founding nodes. `ready` is false while the leader waits for their answers, at most foundingWait.
func (l *leaderLoop) initialSettings(ctx context.Context, raft *cluster.Raft) (s meta.Settings, ready bool) {
	founders := l.memberIDs(raft)
	if founders == nil {
		return s, false
	}
	if l.founding.IsZero() {
		l.founding = time.Now()
	}
	statuses := map[storage.NodeID]peer.Status{l.selfID(): l.reporter.status()}
	level, responded := l.fsm.KnownLevel(), true
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	others := slices.DeleteFunc(founders, func(id storage.NodeID) bool { return id == l.selfID() })
	for _, a := range peer.FanOut(ctx, others, len(others), l.peers.Status) {
		if a.Err != nil {
			responded = false
			continue
		}
		level = min(level, meta.Level(a.Value.Level))
		statuses[a.ID] = a.Value
	}
	if (!responded || l.fsm.Level() < level) && time.Since(l.founding) < foundingWait {
		return s, false
	}
	return meta.NewClusterSettings(l.fsm.Level(), health.SmallestVolume(statuses)), true
}

// membersBelowLevel returns the names of the members that did not report support for a feature
// level.
func membersBelowLevel(members []meta.Node, statuses map[storage.NodeID]peer.Status, level meta.Level) []string {
	behind := []string{}
	for _, m := range members {
		name := cmp.Or(m.Name, string(m.ID))
		st, responded := statuses[m.ID]
		switch {
		case !responded:
			behind = append(behind, name+" (unreachable)")
		case meta.Level(st.Level) < level:
			behind = append(behind, fmt.Sprintf("%s (version %s, level %d)", name, cmp.Or(st.Version, "unnamed"), st.Level))
		}
	}
	slices.Sort(behind)
	return behind
}
