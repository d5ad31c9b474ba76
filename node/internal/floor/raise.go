package floor

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
	"ringbin/storage/meta"
)

const (
	raiseEvery = time.Second // between two attempts to raise the level

	// runsFor is how long a follower counts as running after its last report, which is due every ten seconds. A member
	// that is alive in gossip may ignore requests for as long.
	runsFor = 30 * time.Second
)

// statuses has the members that have responded.
type statuses map[storage.NodeID]peer.Status

// Raise returns once the cluster is at the floor, or ctx ends. Every node runs it, because the leader may be of the
// previous release, which raises the level only if all members respond.
func (g *Gate) Raise(ctx context.Context, raft *cluster.Raft) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	periodic.Repeat(ctx, raiseEvery, raft.WatchLeadership, func(ctx context.Context) {
		if err := g.tryToRaise(ctx, raft); err != nil {
			g.o.View.Logger.Debug("the cluster level is not raised yet", "err", err)
		}
		if g.o.View.HasReachedFloor() {
			stop()
		}
	})
}

// tryToRaise commits the floor if a quorum of voters supports it, and no running member or follower lacks it. A member
// that is down does not hold it, because no node would serve the request that removes that member. Nor does a stopped
// follower, because no node would serve its report. Either halts at the entry if it returns with an older version, and
// continues after its upgrade.
//
// One entry skips all levels in between, because the state records at which level its S3 keys were created.
func (g *Gate) tryToRaise(ctx context.Context, raft *cluster.Raft) error {
	view := g.o.View
	if view.HasReachedFloor() {
		return nil
	}
	catchUpErr := g.catchUp(ctx)
	awaitsReplay := catchUpErr != nil && view.Dir.Identity().Level >= meta.LevelFloor
	if view.HasReachedFloor() || awaitsReplay {
		return nil
	}

	members := g.listMembers(raft)
	responses := g.askMembers(ctx, members)
	older := selectOlder(slices.Collect(maps.Values(responses)))
	if g.recordOlder(older, g.findOlderFollowers(responses)) {
		return yieldLeadership(ctx, raft, older)
	}

	mayBeOlder := g.isRunningMemberSilent(raft, members, responses)
	leaderWillRaise := !g.isFounded() && len(responses) == len(members) // to the founders' own level, in one entry
	hasQuorum := localview.CountVoters(raft.Voters(), responses).HasQuorum()
	if catchUpErr != nil || mayBeOlder || leaderWillRaise || !hasQuorum {
		return catchUpErr
	}

	// Apply refuses the command if a node has joined since the members were listed.
	if err := g.o.State.RunCommand(ctx, meta.RaiseLevel{Level: meta.LevelFloor, Members: members}); err != nil {
		return err
	}
	view.Logger.Info("cluster level raised: a quorum supports it", "level", uint64(meta.LevelFloor))
	return nil
}

func (g *Gate) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, consensus.StatusTimeout)
	defer cancel()
	return g.o.CatchUp(ctx)
}

// listMembers returns the nodes in the member list and in Raft's configuration, sorted. They differ while the
// membership changes, and if a founder has died before it wrote its record.
func (g *Gate) listMembers(raft *cluster.Raft) []storage.NodeID {
	var ids []storage.NodeID
	for _, m := range g.o.View.FSM.Nodes() {
		ids = append(ids, m.ID)
	}
	for _, s := range raft.Servers() {
		ids = append(ids, s.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (g *Gate) askMembers(ctx context.Context, members []storage.NodeID) statuses {
	ctx, cancel := context.WithTimeout(ctx, consensus.StatusTimeout)
	defer cancel()
	ask := func(ctx context.Context, id storage.NodeID) (peer.Status, error) {
		if id == g.o.View.SelfID() {
			return g.o.OwnStatus(), nil
		}
		return g.o.Peers.Status(ctx, id)
	}

	responses := statuses{}
	for _, r := range peer.FanOut(ctx, members, len(members), ask) {
		if r.Err == nil {
			responses[r.ID] = r.Value
		}
	}
	return responses
}

// findOlderFollowers names the running standbys and continuous backups that are not known to support the floor. Only
// members of the previous release serve them. A follower's level is in the memory of the member that it reports to, so
// it is unknown for a while if that was this node.
func (g *Gate) findOlderFollowers(responses statuses) (names []string) {
	isServed, supports := false, map[string]bool{}
	for _, st := range responses {
		isServed = isServed || meta.Level(st.Level) == meta.LevelFloor
		for _, report := range st.Followers {
			supports[report.Log] = supports[report.Log] || meta.Level(report.Level) >= meta.LevelFloor
		}
	}

	now := responses[g.o.View.SelfID()].Clock
	for _, f := range g.o.View.Followers() {
		runs := isServed && now-f.Reported < runsFor.Milliseconds()
		if runs && !supports[f.Last.Log] {
			names = append(names, "the standby or continuous backup "+f.Last.Name)
		}
	}
	return names
}

// recordOlder saves what holds the level for the health report, and reports whether anything does.
func (g *Gate) recordOlder(members []peer.Status, followers []string) (found bool) {
	names := followers
	for _, st := range members {
		names = append(names, nameWithVersion(st))
	}

	before, now := g.DescribeOlderNodes(), describe(names)
	g.older.Store(&now)
	if now != "" && now != before {
		g.o.View.Logger.Error("this node serves no requests beside older nodes", "why", now, "do", upgradeWays)
	}
	return now != ""
}

// isRunningMemberSilent reports whether a member has not responded although it runs. One lost response must not halt an
// older node.
func (g *Gate) isRunningMemberSilent(raft *cluster.Raft, members []storage.NodeID, responses statuses) (found bool) {
	leader, _, _ := raft.Leader()
	silentSince := map[storage.NodeID]time.Time{}
	for _, id := range members {
		_, responded := responses[id]
		runs := id == leader || g.o.View.IsAliveInGossip(id)
		if responded || !runs {
			continue
		}
		silentSince[id] = cmp.Or(g.silentSince[id], time.Now())
		found = found || time.Since(silentSince[id]) < runsFor
	}
	g.silentSince = silentSince
	return found
}

// yieldLeadership lets an older node lead. This node does none of a leader's work below the floor, so the cluster would
// go without backups, renewals and repairs.
func yieldLeadership(ctx context.Context, raft *cluster.Raft, older []peer.Status) error {
	if !raft.IsLeader() || len(older) == 0 {
		return nil
	}
	var ids []storage.NodeID
	for _, st := range older {
		ids = append(ids, st.ID)
	}
	return consensus.TransferLeadership(ctx, raft, ids...)
}
