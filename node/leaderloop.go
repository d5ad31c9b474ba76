package node

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/cluster/peer"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Intervals and limits of the background tasks that only the leader runs.
const (
	leaderLoopEvery = time.Second // the tasks run this often even if nothing has changed in the metadata
	caughtUpWithin  = 256         // a member that lacks at most this many committed entries counts as caught up
)

// leaderLoopOptions are the dependencies of a leaderLoop.
type leaderLoopOptions struct {
	*localView

	peers    *peer.Client
	state    *state.State
	reads    *readBarrier
	clock    *clusterClock
	reporter *statusReporter
	monitor  *monitor
	manager  *memberManager
}

// leaderLoop runs the tasks that only the leader does. It begins its term by committing a Tick,
// an empty command, to catch up with all that earlier leaders committed. It proposes rings, and promotes
// and removes members. Every task is idempotent and runs again whenever something changes, so a new
// leader continues where the old one stopped. Work that grows with the users' data belongs to the
// [janitor], so that it cannot delay these tasks.
type leaderLoop struct {
	leaderLoopOptions

	levels   time.Time // when the members were last asked which feature level they support; used only by run
	founding time.Time // when this leader first wanted to store a new cluster's settings; used only by run
	observed time.Time // when this node last reported what it sees of the cluster; used only by run
}

func newLeaderLoop(o leaderLoopOptions) *leaderLoop { return &leaderLoop{leaderLoopOptions: o} }

// runTasksWhileLeader does the tasks until ctx ends, whenever this node is the leader.
func (l *leaderLoop) runTasksWhileLeader(ctx context.Context, raft *cluster.Raft) {
	leadership, stopLeadership := raft.WatchLeadership()
	defer stopLeadership()
	changes, stopChanges := l.fsm.Watch()
	defer stopChanges()
	timer := time.NewTicker(leaderLoopEvery)
	defer timer.Stop()
	var cleaning sync.WaitGroup
	defer cleaning.Wait()
	cleaning.Go(func() { newJanitor(l.localView, raft, l.state, l.clock).runCleanupWhileLeader(ctx) })
	for {
		l.clock.estimateTimes() // called for its side effect: the first call after a log entry starts counting the running time
		if raft.IsLeader() {
			l.runTasksOnce(ctx, raft)
		}
		select {
		case <-ctx.Done():
			return
		case <-leadership:
		case <-changes:
		case <-timer.C:
		}
	}
}

func (l *leaderLoop) runTasksOnce(ctx context.Context, raft *cluster.Raft) {
	if !l.commitTermStart(ctx, raft) {
		return
	}
	warnOfFailure(l.logger, "advancing the cluster's time failed", l.advanceClusterClock(ctx))
	warnOfFailure(l.logger, "raising the cluster's level failed", l.raiseLevel(ctx, raft))
	warnOfFailure(l.logger, "storing the settings failed", l.storeInitialSettings(ctx, raft))
	warnOfFailure(l.logger, "changing the ring failed", l.proposeRing(ctx, raft))
	warnOfFailure(l.logger, "changing the voters failed", l.manager.adjustVoters(ctx, raft))
	warnOfFailure(l.logger, "removing replaced members failed", l.manager.removeReplacedMembers(ctx, raft, l.monitor.lastStatuses()))
	warnOfFailure(l.logger, "removing leaving members failed", l.manager.removeDrainedMembers(ctx, raft))
	warnOfFailure(l.logger, "updating the activity log failed", l.recordClusterObservations(ctx))
}

// warnOfFailure logs the error of a background task, if there is one.
func warnOfFailure(logger *slog.Logger, msg string, err error) {
	if err != nil {
		logger.Warn(msg, "err", err) //nolint:sloglint // callers pass constants
	}
}

// commitTermStart commits the empty command (a Tick) with which a leader begins its term, unless that is already done.
// It reports whether the command is committed.
func (l *leaderLoop) commitTermStart(ctx context.Context, raft *cluster.Raft) bool {
	term := raft.Term()
	if l.reads.hasTermStarted(term) {
		return true
	}
	if err := l.state.RunCommand(ctx, meta.Tick{}); err != nil {
		l.logger.Debug("tick not committed", "term", term, "err", err)
		return false
	}
	if raft.Term() != term || !raft.IsLeader() {
		return false
	}
	l.reads.markTermStarted(term)
	return true
}

// proposeRing proposes a new hash ring when the cluster's members differ from those in the current
// ring, or when places for shards are needed or no longer needed. It proposes none while an earlier ring change is still in progress.
func (l *leaderLoop) proposeRing(ctx context.Context, raft *cluster.Raft) error {
	cur, next := l.fsm.Ring()
	members := l.fsm.Nodes()
	nodes := l.ringMembers(members)
	change := l.fsm.RingChange()
	coding, err := l.fsm.UsesCoding()
	switch {
	case err != nil:
		return err
	case next != nil:
		return l.superviseRingChange(ctx, next, nodes, coding)
	case change.Held || coding && l.awaitsSuccessor():
		return nil
	}
	if cur == nil && (!allServersAreMembers(members, raft.Servers()) || !l.fsm.HasAllSettings()) {
		return nil // the first ring waits until all founders are in the member list, and for the settings
	}
	able := 0
	for _, m := range nodes {
		able += boolToInt(m.Capacity > 0)
	}
	if able == 0 {
		return nil
	}
	copies := min(l.fsm.Settings().Copies, able)
	// Keep the current ring if it still fits, unless an aborted rebalancing has left it half-changed
	// (Mixed). Such a ring has all copies, but some of them on the wrong nodes.
	if cur != nil && cur.R == copies && sameRingMembers(cur.Nodes, nodes) && cur.HasShardPlaces() == coding && !change.Mixed {
		return nil
	}
	ring, err := layout.ComputeRing(cur, nodes, copies)
	if err != nil {
		return err
	}
	if coding {
		layout.PlaceShards(cur, &ring)
	}
	set := meta.SetRing{Ring: ring}
	if cur != nil {
		set.From = cur.Version
		l.logger.Info("rebalance proposed", "version", ring.Version, "nodes", len(nodes), "partitions_moved", layout.CountMoves(cur, &ring))
	}
	return l.state.RunCommand(ctx, set)
}

// superviseRingChange cancels the change to the ring `next` if that no longer fits the members `nodes`, and finishes it if
// nothing has to move.
func (l *leaderLoop) superviseRingChange(ctx context.Context, next *storage.Ring, nodes []storage.RingNode, coding bool) error {
	isNew := func(n storage.RingNode) bool { return n.Capacity > 0 && !slices.ContainsFunc(next.Nodes, n.IsSame) }
	switch {
	case !isPendingRingValid(next, nodes):
		l.logger.Warn("rebalance cancelled: one of its nodes started or stopped leaving, was removed, or lost its blobs", "version", next.Version)
		return l.state.RunCommand(ctx, meta.AbortRing{Version: next.Version})
	case coding && slices.ContainsFunc(nodes, isNew):
		// Fewer nodes each hold more shards, which may never fit. The new member may have been added for that reason.
		l.logger.Info("rebalance restarted to include a new member", "version", next.Version)
		return l.state.RunCommand(ctx, meta.AbortRing{Version: next.Version})
	case l.fsm.RingChange().Left == 0:
		// A ring change normally completes when nodes report that they have fetched their new partitions.
		// Here no partition has to move, so the leader sends that report itself.
		self, _ := l.fsm.Node(l.selfID())
		return l.state.RunCommand(ctx, meta.PartitionsSynced{Node: self.ID, Incarnation: self.Incarnation, Version: next.Version})
	}
	return nil
}

// awaitsSuccessor reports whether a dead member's replacement has yet to become a member. A ring without either of them
// would make the others rebuild the dead member's shards, and perhaps decode all content.
func (l *leaderLoop) awaitsSuccessor() bool {
	for _, successor := range l.fsm.Replacements() {
		if !l.isMember(successor) {
			return true
		}
	}
	return false
}

// ringMembers returns the members for the next ring. Draining members have capacity
// 0. Dead members that are being replaced are left out.
func (l *leaderLoop) ringMembers(members []meta.Node) []storage.RingNode {
	draining, replaced := l.fsm.DrainingNodes(), l.fsm.Replacements()
	nodes := make([]storage.RingNode, 0, len(members))
	for _, m := range members {
		if storage.BugEnabled(storage.BugRingFromGossip) && !(placement{l.localView}).Alive(m.ID) {
			continue
		}
		if _, dead := replaced[m.ID]; dead {
			continue
		}
		rn := storage.RingNode{ID: m.ID, Incarnation: m.Incarnation, Zone: m.Zone, Capacity: m.Capacity}
		if _, leaves := draining[m.ID]; leaves {
			rn.Capacity = 0
		}
		nodes = append(nodes, rn)
	}
	return nodes
}

// isPendingRingValid reports whether the pending hash ring `next` is still valid for the current members `now`. It is
// not if it includes a removed node, because the rebalancing could never finish. Nor is it valid if it
// assigns data to a node that is leaving, because copying content there would be wasted.
func isPendingRingValid(next *storage.Ring, now []storage.RingNode) bool {
	for _, rn := range next.Nodes {
		i := slices.IndexFunc(now, func(m storage.RingNode) bool { return m.ID == rn.ID })
		switch {
		case i < 0 && rn.Capacity == 0:
			// This node has left, but the ring assigns it no data, so the ring is still valid.
		case i < 0, now[i].Incarnation != rn.Incarnation, (now[i].Capacity == 0) != (rn.Capacity == 0):
			return false
		}
	}
	return true
}

// allServersAreMembers reports whether every server in Raft's configuration is in members, the replicated list of
// members.
func allServersAreMembers(members []meta.Node, servers []cluster.Server) bool {
	return !slices.ContainsFunc(servers, func(sv cluster.Server) bool {
		return !slices.ContainsFunc(members, func(m meta.Node) bool { return m.ID == sv.ID })
	})
}

// sameRingMembers reports whether two lists of hash ring members have the same nodes, with the same capacities.
func sameRingMembers(ring, now []storage.RingNode) bool {
	return len(ring) == len(now) && !slices.ContainsFunc(now, func(m storage.RingNode) bool { return !slices.Contains(ring, m) })
}

// idleTick is the longest time without a log entry. The cluster's replicated clock advances only with log
// entries, so an idle leader commits an empty command at least this often.
const idleTick = time.Minute

// advanceClusterClock updates the cluster's replicated clock, which advances only with log entries. It commits an empty
// command (a Tick) if nothing was committed for a while, or if the voters' wall clocks have jumped.
func (l *leaderLoop) advanceClusterClock(ctx context.Context) error {
	s, now := l.fsm.Settings(), l.clock.estimateTimes()
	pause := min(idleTick.Milliseconds(), s.DeletionGraceSeconds*1000/4, s.ClockProofMillis()/4)
	idle := now.Running-l.fsm.Times().Running >= pause
	if !idle && !l.clock.clocksJumped(ctx, now) {
		return nil
	}
	return l.state.RunCommand(ctx, meta.Tick{})
}
