// Package membermanager changes the cluster's membership on the leader: it admits, promotes, replaces and removes
// members.
package membermanager

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/monitor"
	"ringbin/node/internal/propose"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
)

const (
	askWithin      = time.Second // timeout of a request to another member
	caughtUpWithin = 256         // a member that lacks at most this many committed entries counts as caught up
)

// Peers is the part of [peer.Client] that a Manager uses.
type Peers interface {
	Status(ctx context.Context, id storage.NodeID) (peer.Status, error)
	StatBlobs(ctx context.Context, to storage.NodeID, cids []storage.CID) ([]storage.CopyStatus, error)
	RemoveMember(ctx context.Context, to, id storage.NodeID) error
	CloseIdleByID()
}

// Options are the dependencies of a Manager.
type Options struct {
	View     *localview.View
	Version  string // of this node
	Replace  string // this node's option --replace
	Peers    Peers
	Store    *blob.Store
	State    *state.State
	Proposer *propose.Proposer
	Reads    *consensus.ReadBarrier
	Reporter *monitor.Reporter
	Monitor  *monitor.Monitor
}

// Manager changes the cluster's membership on the leader: it admits, promotes, replaces and
// removes members. It serves both the leader's loop and the requests of operators and joining nodes.
type Manager struct {
	view     *localview.View
	version  string
	replace  string
	peers    Peers
	store    *blob.Store
	state    *state.State
	proposer *propose.Proposer
	reads    *consensus.ReadBarrier
	reporter *monitor.Reporter
	monitor  *monitor.Monitor

	joinLock chan struct{} // held while a node joins, or while the cluster's feature level is raised
	voteLock chan struct{} // held while the voters change; see lockVoterChanges

	spreadTried time.Time // when balanceVotersAcrossZones last found no safe step; used only by the leader's loop
	// kept has the replaced members that content may still need; used only by RemoveReplacedMembers.
	kept map[storage.NodeID]keptMember

	mu sync.Mutex // protects orders
	// orders maps dead members to the nodes that replace them. It has only the
	// replacements that an operator requested from this leader.
	orders map[storage.NodeID]storage.NodeID
}

// New returns a Manager. Every node has one, because any may become the leader.
func New(o Options) *Manager {
	return &Manager{
		view:     o.View,
		version:  o.Version,
		replace:  o.Replace,
		peers:    o.Peers,
		store:    o.Store,
		state:    o.State,
		proposer: o.Proposer,
		reads:    o.Reads,
		reporter: o.Reporter,
		monitor:  o.Monitor,
		joinLock: make(chan struct{}, 1),
		voteLock: make(chan struct{}, 1),
		orders:   map[storage.NodeID]storage.NodeID{},
		kept:     map[storage.NodeID]keptMember{},
	}
}

// LockJoins waits until no node is joining. Nodes are admitted one at a time, so that two can't get the same name or
// replace the same dead member. The lock also keeps nodes from joining while the leader raises the feature level.
func (mm *Manager) LockJoins(ctx context.Context) (unlock func(), err error) {
	select {
	case mm.joinLock <- struct{}{}:
		return func() { <-mm.joinLock }, nil
	case <-ctx.Done():
		return nil, storage.E("membermanager.LockJoins", storage.KindUnavailable, context.Cause(ctx))
	}
}

// AddMember admits a node on the leader, adds it to the member list, and makes it a non-voter.
func (mm *Manager) AddMember(ctx context.Context, raft *cluster.Raft, q peer.JoinRequest) (peer.JoinReply, error) {
	unlock, err := mm.LockJoins(ctx)
	if err != nil {
		return peer.JoinReply{}, err
	}
	defer unlock()

	if err := mm.checkSupportsClusterLevel(ctx, q); err != nil {
		return peer.JoinReply{}, err
	}

	name, err := mm.ChooseJoinName(ctx, q)
	if err != nil {
		return peer.JoinReply{}, err
	}

	record := meta.Node{
		ID:          q.ID,
		Name:        name,
		Incarnation: q.Incarnation,
		RPC:         q.RPC,
		Gossip:      q.Gossip,
		HTTP:        q.HTTP,
		Zone:        q.Zone,
		Capacity:    q.Capacity,
		Version:     q.Version,
		Level:       mm.view.LevelForMemberRecord(meta.Level(q.Level)),
	}

	if err := mm.state.RunCommand(ctx, meta.PutNode{Node: record}); err != nil {
		return peer.JoinReply{}, err
	}

	if !mm.view.InRaftConfiguration(q.ID) {
		if err := raft.AddNonvoter(ctx, q.ID); err != nil {
			return peer.JoinReply{}, err
		}
	}

	reply := peer.JoinReply{
		ClusterID:   mm.view.ClusterID(),
		Leader:      mm.view.SelfID(),
		CommitIndex: raft.CommitIndex(),
		Name:        name,
	}

	for _, m := range mm.view.FSM.Nodes() {
		reply.Nodes = append(reply.Nodes, peer.NodeAddr{ID: m.ID, RPC: m.RPC})
	}
	return reply, nil
}

// RemoveNode removes a member for good, unless that would cost the quorum. A non-leader forwards the request.
func (mm *Manager) RemoveNode(ctx context.Context, id storage.NodeID) error {
	const op = "membermanager.RemoveNode"
	raft, ok := mm.view.Raft()
	if !ok {
		return state.NoLeaderError(op, nil)
	}

	leader, _, ok := raft.Leader()
	switch {
	case !ok:
		return state.NoLeaderError(op, nil)
	case leader != mm.view.SelfID():
		return mm.peers.RemoveMember(ctx, leader, id)
	case id == mm.view.SelfID():
		return &storage.Error{
			Op:   op,
			Kind: storage.KindConflict,
			Text: "the leader cannot remove itself: use \"ringbin cluster leave\", " +
				"or try again when another node is the leader",
		}
	}

	unlock, err := mm.lockVoterChanges(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if len(raft.Voters()) <= 1 && slices.Contains(raft.Voters(), id) {
		return &storage.Error{Op: op, Kind: storage.KindConflict, Text: "the last voter can't be removed"}
	}
	if err := mm.checkQuorumWithout(ctx, raft.Voters(), id); err != nil {
		return err
	}

	if err := mm.promoteVoters(ctx, raft, id); err != nil {
		return err
	}
	if voters := raft.Voters(); slices.Contains(voters, id) {
		mm.view.Logger.Info("removing a voter", "node", string(id), "voters_left", len(voters)-1)
	}
	if err := raft.RemoveServer(ctx, id); err != nil {
		return err
	}

	mm.peers.CloseIdleByID()
	return mm.state.RunCommand(ctx, meta.RemoveNode{ID: id})
}

// checkQuorumWithout returns an error if removing a voter would leave no majority of
// voters that answer. The removal itself could then not be committed, and the
// cluster would stop writing.
func (mm *Manager) checkQuorumWithout(ctx context.Context, voters []storage.NodeID, id storage.NodeID) error {
	if !slices.Contains(voters, id) {
		return nil
	}

	left := len(voters) - 1
	there := 0
	for _, v := range voters {
		if v != id && mm.isResponsive(ctx, v) {
			there++
		}
	}

	if there >= left/2+1 {
		return nil
	}

	return &storage.Error{
		Op: "membermanager.checkQuorumWithout", Kind: storage.KindConflict,
		Text: fmt.Sprintf("only %d of the other %d voters are reachable: without a quorum of them, writes would stop",
			there, left),
	}
}

// isResponsive reports whether a member answers a request within a second.
func (mm *Manager) isResponsive(ctx context.Context, id storage.NodeID) bool {
	_, err := mm.statusOf(ctx, id)
	return err == nil
}

// statusOf returns the status of a member, which may be this node, within a second.
func (mm *Manager) statusOf(ctx context.Context, id storage.NodeID) (peer.Status, error) {
	if id == mm.view.SelfID() {
		return mm.reporter.Status(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	return mm.peers.Status(ctx, id)
}

func (mm *Manager) isCaughtUp(ctx context.Context, raft *cluster.Raft, id storage.NodeID) bool {
	st, err := mm.statusOf(ctx, id)
	return err == nil && isNearCommit(st, raft.CommitIndex())
}

// isNearCommit reports whether a member has applied enough of the log to vote, or to replace another.
func isNearCommit(st peer.Status, committed uint64) bool {
	return st.Applied+caughtUpWithin >= committed
}
