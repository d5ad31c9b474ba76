// Package localview answers questions about the cluster from a node's own data, without sending a request.
package localview

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// View answers questions about the cluster from this node's own data: its data directory, its
// metadata, Raft's configuration and gossip. It sends no requests, so its results may be outdated.
// All parts of a node share one View. node.Open fills it in as it opens each source.
type View struct {
	Logger *slog.Logger
	Opened time.Time // when the node started
	Dir    *datadir.Dir
	FSM    *meta.FSM // nil until the databases are open

	raftNow   atomic.Pointer[cluster.Raft]   // nil until it is open
	gossipNow atomic.Pointer[cluster.Gossip] // nil until the cluster's id is known
	member    atomic.Bool                    // set once this node is a member
}

// Raft returns Raft, and whether it is open yet.
func (v *View) Raft() (*cluster.Raft, bool) {
	r := v.raftNow.Load()
	return r, r != nil
}

// SetRaft adds Raft to the view, once it is open.
func (v *View) SetRaft(raft *cluster.Raft) { v.raftNow.Store(raft) }

// Gossip returns the gossip protocol, or nil if it has not started yet.
func (v *View) Gossip() *cluster.Gossip { return v.gossipNow.Load() }

// SetGossip adds gossip to the view, or replaces it after a change of address.
func (v *View) SetGossip(g *cluster.Gossip) { v.gossipNow.Store(g) }

// HasJoined reports whether this node has become a member since its start.
func (v *View) HasJoined() bool { return v.member.Load() }

// MarkJoined records that this node is a member.
func (v *View) MarkJoined() { v.member.Store(true) }

// SelfID returns this node's id.
func (v *View) SelfID() storage.NodeID { return v.Dir.Identity().Node }

// ClusterID returns the id of this node's cluster, or "" if it has none yet.
func (v *View) ClusterID() string { return v.Dir.Identity().Cluster }

// LeaderTerm reports whether this node is the leader, and in which term.
func (v *View) LeaderTerm() (leads bool, term uint64) {
	raft, ok := v.Raft()
	if !ok {
		return false, 0
	}
	leader, term, led := raft.Leader()
	if !led || leader != v.SelfID() {
		return false, 0
	}
	return true, term
}

// MemberIDs returns the ids of all nodes in the replicated member list, sorted. It returns nil
// while Raft's configuration has a server that is not in that list.
func (v *View) MemberIDs(raft *cluster.Raft) []storage.NodeID {
	members := v.FSM.Nodes()
	if !AllServersAreMembers(members, raft.Servers()) {
		return nil
	}
	ids := make([]storage.NodeID, 0, len(members))
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	return ids
}

// DesiredVoterCount returns how many voters a cluster with this many members should have.
func (v *View) DesiredVoterCount(members int) int {
	if t := v.FSM.Settings().VoterTarget; t != 0 {
		return min(t, members)
	}
	return layout.VoterTarget(members)
}

// IsLeaving reports whether a member is about to be removed: it was asked to leave, or it is dead and being
// replaced. Such a member is not promoted to voter and is assigned no data.
func (v *View) IsLeaving(id storage.NodeID) bool {
	if _, draining := v.FSM.DrainingNodes()[id]; draining {
		return true
	}
	_, replaced := v.FSM.Replacements()[id]
	return replaced
}

// IsAliveInGossip reports whether the gossip protocol considers a member alive. A member is replaced only
// if this is false and the member also does not answer requests.
func (v *View) IsAliveInGossip(id storage.NodeID) bool {
	g := v.Gossip()
	return g != nil && g.IsAlive(id)
}

// OtherMembers returns the other members, those that seem alive first.
func (v *View) OtherMembers() []storage.NodeID {
	var others []storage.NodeID
	for _, m := range v.FSM.Nodes() {
		if m.ID != v.SelfID() {
			others = append(others, m.ID)
		}
	}
	return v.Placement().SortAliveFirst(others)
}

// IsLogFailing reports whether writes to this node's Raft log fail. The node then applies no
// commands, even if others commit them.
func (v *View) IsLogFailing() bool {
	raft, ok := v.Raft()
	return ok && raft.IsLogFailing()
}

// IsSoleVoterWithFailingLog reports whether this node is the only voter and can't write its Raft log. Raft then
// has no leader, but this node's own log is enough for linearizable reads.
func (v *View) IsSoleVoterWithFailingLog() bool {
	raft, ok := v.Raft()
	return ok && raft.IsLogFailing() && raft.IsSoleVoter()
}

// HasPeers reports whether this node's cluster has other members. It skips removed members, because
// node.json still has their addresses at the first start after a cluster recovery.
func (v *View) HasPeers() bool {
	id := v.Dir.Identity()
	for other := range id.Peers {
		if other != id.Node && !slices.Contains(id.Removed, other) {
			return id.Cluster != ""
		}
	}
	return false
}

// WasRemoved reports whether a node was removed. Raft uses it to ignore removed nodes. If the metadata can't
// be read, WasRemoved uses only the list in node.json; the read error halts this node anyway.
func (v *View) WasRemoved(id storage.NodeID) bool {
	gone, err := v.FSM.WasRemoved(id)
	if err == nil && gone {
		return true
	}
	return slices.Contains(v.Dir.Identity().Removed, id)
}

// IsMember reports whether a node is in the replicated member list.
func (v *View) IsMember(id storage.NodeID) bool {
	_, ok := v.FSM.Node(id)
	return ok
}

// InRaftConfiguration reports whether a node is one of Raft's servers, with or without a vote.
func (v *View) InRaftConfiguration(id storage.NodeID) bool {
	raft, ok := v.Raft()
	return ok && slices.ContainsFunc(raft.Servers(), func(s cluster.Server) bool { return s.ID == id })
}

// RaftMembersWithZones returns the members of Raft's configuration with their zones. None is marked as healthy.
func (v *View) RaftMembersWithZones() []layout.Seat {
	raft, ok := v.Raft()
	if !ok {
		return nil
	}
	var seats []layout.Seat
	for _, sv := range raft.Servers() {
		m, _ := v.FSM.Node(sv.ID)
		seats = append(seats, layout.Seat{ID: sv.ID, Zone: m.Zone, Voter: sv.Voter})
	}
	return seats
}

// Followers returns the continuous backups and standbys that have reported to the cluster.
func (v *View) Followers() []meta.Follower {
	all, _ := v.FSM.Followers() // after an error the node halts
	return all
}

// Coding combines this node's metadata with the statuses of the members that respond.
func (v *View) Coding(statuses map[storage.NodeID]peer.Status) health.Coding {
	content, _ := v.FSM.CodedContent() // after an error the node halts
	cur, _ := v.FSM.Ring()
	return health.Coding{Ring: cur, Content: content, Members: v.FSM.Nodes(), Statuses: statuses}
}

// StorageNodesWithout returns the members that would store content without the given ones.
func (v *View) StorageNodesWithout(ids ...storage.NodeID) (nodes []storage.RingNode) {
	for _, m := range v.FSM.Nodes() {
		if !slices.Contains(ids, m.ID) && m.Capacity > 0 && !v.IsLeaving(m.ID) {
			nodes = append(nodes, storage.RingNode{
				ID:          m.ID,
				Incarnation: m.Incarnation,
				Zone:        m.Zone,
				Capacity:    m.Capacity,
			})
		}
	}
	return nodes
}

// AllServersAreMembers reports whether every server in Raft's configuration is in members, the replicated list of
// members.
func AllServersAreMembers(members []meta.Node, servers []cluster.Server) bool {
	return !slices.ContainsFunc(servers, func(sv cluster.Server) bool {
		return !slices.ContainsFunc(members, func(m meta.Node) bool { return m.ID == sv.ID })
	})
}
