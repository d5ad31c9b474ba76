package node

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// localView answers questions about the cluster from this node's own data: its data directory, its
// metadata, Raft's configuration and gossip. It sends no requests, so its results may be outdated.
// All parts of a node share one localView. [Open] fills it in as it opens each source.
type localView struct {
	logger *slog.Logger
	opened time.Time // when the node started
	dir    *datadir.Dir
	fsm    *meta.FSM // nil until the databases are open

	raftNow   atomic.Pointer[cluster.Raft]   // nil until it is open
	gossipNow atomic.Pointer[cluster.Gossip] // nil until the cluster's id is known
	member    atomic.Bool                    // set once this node is a member
}

func (v *localView) raft() (*cluster.Raft, bool) {
	r := v.raftNow.Load()
	return r, r != nil
}

// setRaft adds Raft to the view, once it is open.
func (v *localView) setRaft(raft *cluster.Raft) { v.raftNow.Store(raft) }

// gossip returns the gossip protocol, or nil if it has not started yet.
func (v *localView) gossip() *cluster.Gossip { return v.gossipNow.Load() }

// setGossip adds gossip to the view, or replaces it after a change of address.
func (v *localView) setGossip(g *cluster.Gossip) { v.gossipNow.Store(g) }

// hasJoined reports whether this node has become a member since its start.
func (v *localView) hasJoined() bool { return v.member.Load() }

// markJoined records that this node is a member.
func (v *localView) markJoined() { v.member.Store(true) }

func (v *localView) selfID() storage.NodeID { return v.dir.Identity().Node }

func (v *localView) clusterID() string { return v.dir.Identity().Cluster }

// leaderTerm reports whether this node is the leader, and in which term.
func (v *localView) leaderTerm() (leads bool, term uint64) {
	raft, ok := v.raft()
	if !ok {
		return false, 0
	}
	leader, term, led := raft.Leader()
	if !led || leader != v.selfID() {
		return false, 0
	}
	return true, term
}

// memberIDs returns the ids of all nodes in the replicated member list, sorted. It returns nil
// while Raft's configuration has a server that is not in that list.
func (v *localView) memberIDs(raft *cluster.Raft) []storage.NodeID {
	members := v.fsm.Nodes()
	if !allServersAreMembers(members, raft.Servers()) {
		return nil
	}
	ids := make([]storage.NodeID, 0, len(members))
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	return ids
}

// levelForMemberRecord returns the feature level to store in a member's replicated record. Normally that is `knows`,
// the highest level that the member supports. It returns 0 while some member may run a version whose records lack this
// field.
func (v *localView) levelForMemberRecord(knows meta.Level) meta.Level {
	if v.fsm.Level() >= meta.LevelMembers {
		return knows
	}
	return 0
}

// desiredVoterCount returns how many voters a cluster with this many members should have.
func (v *localView) desiredVoterCount(members int) int {
	if t := v.fsm.Settings().VoterTarget; t != 0 {
		return min(t, members)
	}
	return layout.VoterTarget(members)
}

// isLeaving reports whether a member is about to be removed: it was asked to leave, or it is dead and being
// replaced. Such a member is not promoted to voter and is assigned no data.
func (v *localView) isLeaving(id storage.NodeID) bool {
	if _, draining := v.fsm.DrainingNodes()[id]; draining {
		return true
	}
	_, replaced := v.fsm.Replacements()[id]
	return replaced
}

// isAliveInGossip reports whether the gossip protocol considers a member alive. A member is replaced only
// if this is false and the member also does not answer requests.
func (v *localView) isAliveInGossip(id storage.NodeID) bool {
	g := v.gossip()
	return g != nil && g.IsAlive(id)
}

// otherMembers returns the other members, those that seem alive first.
func (v *localView) otherMembers() []storage.NodeID {
	var others []storage.NodeID
	for _, m := range v.fsm.Nodes() {
		if m.ID != v.selfID() {
			others = append(others, m.ID)
		}
	}
	return v.placement().SortAliveFirst(others)
}

// isLogFailing reports whether writes to this node's Raft log fail. The node then applies no
// commands, even if others commit them.
func (v *localView) isLogFailing() bool {
	raft, ok := v.raft()
	return ok && raft.IsLogFailing()
}

// isSoleVoterWithFailingLog reports whether this node is the only voter and can't write its Raft log. Raft then
// has no leader, but this node's own log is enough for linearizable reads.
func (v *localView) isSoleVoterWithFailingLog() bool {
	raft, ok := v.raft()
	return ok && raft.IsLogFailing() && raft.IsSoleVoter()
}

// hasPeers reports whether this node's cluster has other members. It skips removed members, because
// node.json still has their addresses at the first start after a cluster recovery.
func (v *localView) hasPeers() bool {
	id := v.dir.Identity()
	for other := range id.Peers {
		if other != id.Node && !slices.Contains(id.Removed, other) {
			return id.Cluster != ""
		}
	}
	return false
}

// wasRemoved reports whether a node was removed. Raft uses it to ignore removed nodes. If the metadata can't
// be read, wasRemoved uses only the list in node.json; the read error halts this node anyway.
func (v *localView) wasRemoved(id storage.NodeID) bool {
	gone, err := v.fsm.WasRemoved(id)
	return err == nil && gone || slices.Contains(v.dir.Identity().Removed, id)
}

func (v *localView) isMember(id storage.NodeID) bool {
	_, ok := v.fsm.Node(id)
	return ok
}

func (v *localView) inRaftConfiguration(id storage.NodeID) bool {
	raft, ok := v.raft()
	return ok && slices.ContainsFunc(raft.Servers(), func(s cluster.Server) bool { return s.ID == id })
}

// raftMembersWithZones returns the members of Raft's configuration with their zones. None is marked as healthy.
func (v *localView) raftMembersWithZones() []layout.Seat {
	raft, ok := v.raft()
	if !ok {
		return nil
	}
	var seats []layout.Seat
	for _, sv := range raft.Servers() {
		m, _ := v.fsm.Node(sv.ID)
		seats = append(seats, layout.Seat{ID: sv.ID, Zone: m.Zone, Voter: sv.Voter})
	}
	return seats
}

func (v *localView) followers() []meta.Follower {
	all, _ := v.fsm.Followers() // after an error the node halts
	return all
}

// coding combines this node's metadata with the statuses of the members that respond.
func (v *localView) coding(statuses map[storage.NodeID]peer.Status) health.Coding {
	content, _ := v.fsm.CodedContent() // after an error the node halts
	cur, _ := v.fsm.Ring()
	return health.Coding{Ring: cur, Content: content, Members: v.fsm.Nodes(), Statuses: statuses}
}

// storageNodesWithout returns the members that would store content without the member `id`.
func (v *localView) storageNodesWithout(id storage.NodeID) (nodes []storage.RingNode) {
	for _, m := range v.fsm.Nodes() {
		if m.ID != id && m.Capacity > 0 && !v.isLeaving(m.ID) {
			nodes = append(nodes, storage.RingNode{ID: m.ID, Incarnation: m.Incarnation, Zone: m.Zone, Capacity: m.Capacity})
		}
	}
	return nodes
}

// allServersAreMembers reports whether every server in Raft's configuration is in members, the replicated list of
// members.
func allServersAreMembers(members []meta.Node, servers []cluster.Server) bool {
	return !slices.ContainsFunc(servers, func(sv cluster.Server) bool {
		return !slices.ContainsFunc(members, func(m meta.Node) bool { return m.ID == sv.ID })
	})
}

// foundingCheckEvery is how often awaitFounding looks at node.json, whose changes cannot be watched.
const foundingCheckEvery = time.Second

// awaitFounding waits until this node knows its cluster's id and first settings, and reports whether it does before ctx
// ends. An earlier backup would lack both, and could not be recorded because the cluster level is not raised yet.
func (v *localView) awaitFounding(ctx context.Context) (founded bool) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	periodic.Repeat(ctx, foundingCheckEvery, v.fsm.Watch, func(context.Context) {
		// The first release stored no settings before the first ring, and a cluster without room for content has no ring.
		if ring, _ := v.fsm.Ring(); v.clusterID() != "" && (ring != nil || v.fsm.HasAllSettings()) {
			founded = true
			stop()
		}
	})
	return founded
}
