// Package floor brings a cluster to [meta.LevelFloor], and makes a node's requests and background work wait for it.
//
// Every cluster begins at level 0, and the data of an earlier release is at that release's level. Below the floor, only
// Raft, peer RPC, discovery, the health check and the node's own member record run. Everything else assumes the floor.
package floor

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/internal/localview"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// requestWait is how long a request waits for the floor.
const requestWait = 5 * time.Second

// Peers is the part of [peer.Client] that a Gate uses.
type Peers interface {
	Status(ctx context.Context, id storage.NodeID) (peer.Status, error)
}

// Options are the dependencies of a Gate.
type Options struct {
	View       *localview.View
	Peers      Peers
	State      *state.State
	CatchUp    func(context.Context) error
	Leaderless func() bool // waiting for a leader is useless
	OwnStatus  func() peer.Status
}

// Gate opens once this node has applied the floor and the cluster's first settings. It never closes again, but a node
// that has lost its metadata begins below the floor until it has replayed its log.
type Gate struct {
	o          Options
	beganBelow bool

	opened chan struct{}
	older  atomic.Pointer[string] // describes the older nodes that the last attempt has found

	silentSince map[storage.NodeID]time.Time // of members that are alive in gossip; used only by Raise
}

// New returns a closed Gate.
func New(o Options) *Gate {
	g := &Gate{o: o, opened: make(chan struct{})}
	g.beganBelow = !g.isReached()
	return g
}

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

	for !g.isReached() {
		select {
		case <-ctx.Done():
			return false
		case <-changes:
		}
	}
	close(g.opened)

	if g.beganBelow { // or the next crash would close the gate until the node has a quorum
		if _, err := g.o.View.FSM.Sync(); err != nil {
			g.o.View.Logger.Warn("the metadata is not synced", "err", err)
		}
	}
	return true
}

func (g *Gate) isReached() bool { return g.o.View.HasReachedFloor() && g.isFounded() }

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
			Op: op, Kind: storage.KindUnavailable, Code: errcode.OlderNode,
			Text: "This node serves no requests until the older nodes of its cluster are stopped or upgraded",
		}
	}

	if g.o.Leaderless() {
		return state.NoLeaderError(op, errClosed)
	}

	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	select {
	case <-g.opened:
		return nil
	case <-ctx.Done():
		return state.NoLeaderError(op, errClosed)
	}
}

var errClosed = errors.New("this node has not applied the cluster's level and settings yet")

// DescribeOlderNodes names the running nodes that keep the cluster below the floor, or returns "" if there are none.
func (g *Gate) DescribeOlderNodes() string {
	older := g.older.Load()
	if older == nil || g.o.View.HasReachedFloor() {
		return ""
	}
	return *older
}
