// Package floor brings a cluster to [meta.LevelFloor], and makes a node's requests and background work wait for it.
//
// Every cluster begins at level 0, and the data of an earlier release is at that release's level. Below the floor, only
// Raft, peer RPC, discovery, the health check and the node's own member record run. Everything else assumes the floor.
package floor

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

const (
	raiseEvery  = time.Second     // between two attempts to raise the level
	requestWait = 5 * time.Second // how long a request waits for the floor
)

// Peers is the part of [peer.Client] that a Gate uses.
type Peers interface {
	Status(ctx context.Context, id storage.NodeID) (peer.Status, error)
}

// Options are the dependencies of a Gate.
type Options struct {
	View      *localview.View
	Peers     Peers
	State     *state.State
	CatchUp   func(context.Context) error
	OwnStatus func() peer.Status
}

// Gate opens once this node has applied the floor and the cluster's first settings. It never closes again, but a
// restart after a crash can begin below the floor, because the metadata is not synced.
type Gate struct {
	o Options

	opened chan struct{}
	older  atomic.Pointer[[]peer.Status] // the older nodes that responded to the last attempt
}

// New returns a closed Gate.
func New(o Options) *Gate { return &Gate{o: o, opened: make(chan struct{})} }

// IsOpen reports whether the node may serve requests.
func (g *Gate) IsOpen() bool {
	select {
	case <-g.opened:
		return true
	default:
		return false
	}
}

// OpenWhenReached opens the gate as soon as the state allows it. It returns false if ctx ends first. The node must be a
// member.
func (g *Gate) OpenWhenReached(ctx context.Context) bool {
	changes, stop := g.o.View.FSM.Watch()
	defer stop()

	for !g.o.View.HasReachedFloor() || !g.isFounded() {
		select {
		case <-ctx.Done():
			return false
		case <-changes:
		}
	}
	close(g.opened)
	return true
}

// isFounded reports whether the cluster has its first settings. A request that preceded them would store those of the
// first release, which has no limits. That release itself stored no settings, but its clusters have a ring.
func (g *Gate) isFounded() bool {
	ring, _ := g.o.View.FSM.Ring()
	return ring != nil || g.o.View.FSM.HasAllSettings()
}

// Await delays a request until the gate is open. The error is KindUnavailable.
func (g *Gate) Await(ctx context.Context) error {
	const op = "floor.Await"
	if g.IsOpen() {
		return nil
	}
	if g.DescribeOlderNodes() != "" { // only the operator can end this wait, and only the operator may learn the details
		return &storage.Error{
			Op: op, Kind: storage.KindUnavailable, Code: CodeOlderNode,
			Text: "This node serves no requests until the older nodes of its cluster are stopped or upgraded",
		}
	}

	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	select {
	case <-g.opened:
		return nil
	case <-ctx.Done():
		return state.NoLeaderError(op, errors.New("this node has not applied the cluster's level and settings yet"))
	}
}

// DescribeOlderNodes names the running nodes that keep the cluster below the floor, or returns "" if there are none.
func (g *Gate) DescribeOlderNodes() string {
	older := g.older.Load()
	if older == nil || g.o.View.HasReachedFloor() {
		return ""
	}
	return describe(*older)
}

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

// tryToRaise commits the floor if a quorum of voters supports it, and no running member lacks it. A member that is down
// does not hold it, because no node would serve the request that removes that member. Nor does a follower, because no
// node would serve its report. Either halts at the entry if it returns with an older version, and continues after its
// upgrade.
//
// One entry skips all levels in between, because the state records at which level its S3 keys were created.
func (g *Gate) tryToRaise(ctx context.Context, raft *cluster.Raft) error {
	view := g.o.View
	if view.HasReachedFloor() {
		return nil
	}
	behind := g.catchUp(ctx)
	awaitsReplay := behind != nil && view.Dir.Identity().Level >= meta.LevelFloor // after a crash
	if view.HasReachedFloor() || awaitsReplay {
		return nil
	}

	members := g.listMembers(raft)
	statuses := g.askMembers(ctx, members)
	older := selectOlder(slices.Collect(maps.Values(statuses)))
	g.recordOlder(older)

	leaderWillRaise := !g.isFounded() && len(statuses) == len(members) // to the founders' own level, in one entry
	switch {
	case len(older) > 0:
		return yieldLeadership(ctx, raft, older)
	case behind != nil:
		return behind
	case leaderWillRaise || !hasQuorum(raft.Voters(), statuses):
		return nil
	}

	// Apply refuses the command if a node has joined since it was asked.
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

// askMembers returns the statuses of the members that respond.
func (g *Gate) askMembers(ctx context.Context, members []storage.NodeID) map[storage.NodeID]peer.Status {
	ctx, cancel := context.WithTimeout(ctx, consensus.StatusTimeout)
	defer cancel()
	ask := func(ctx context.Context, id storage.NodeID) (peer.Status, error) {
		if id == g.o.View.SelfID() {
			return g.o.OwnStatus(), nil
		}
		return g.o.Peers.Status(ctx, id)
	}

	statuses := map[storage.NodeID]peer.Status{}
	for _, r := range peer.FanOut(ctx, members, len(members), ask) {
		if r.Err == nil {
			statuses[r.ID] = r.Value
		}
	}
	return statuses
}

func (g *Gate) recordOlder(older []peer.Status) {
	before := g.DescribeOlderNodes()
	g.older.Store(&older)
	if now := g.DescribeOlderNodes(); now != "" && now != before {
		g.o.View.Logger.Error("this node serves no requests beside older nodes", "why", now, "do", upgradeWays)
	}
}

func hasQuorum(voters []storage.NodeID, statuses map[storage.NodeID]peer.Status) bool {
	responding := 0
	for _, id := range voters {
		if _, responds := statuses[id]; responds {
			responding++
		}
	}
	return responding > len(voters)/2
}

// yieldLeadership lets an older node lead. This node does none of a leader's work below the floor, so the cluster would
// go without backups, renewals and repairs.
func yieldLeadership(ctx context.Context, raft *cluster.Raft, older []peer.Status) error {
	if !raft.IsLeader() {
		return nil
	}
	var ids []storage.NodeID
	for _, st := range older {
		ids = append(ids, st.ID)
	}
	return consensus.TransferLeadership(ctx, raft, ids...)
}
