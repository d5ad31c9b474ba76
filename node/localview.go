package node

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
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

	followerReports followerReports
}

func (v *localView) raft() (*cluster.Raft, bool) {
	r := v.raftNow.Load()
	return r, r != nil
}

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

// gossipedAddress returns the address that a node gossips, or "".
func (v *localView) gossipedAddress(id storage.NodeID) string {
	g := v.gossipNow.Load()
	if g == nil {
		return ""
	}
	addr, _ := g.RPCAddr(id)
	return addr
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

// knownMembers returns the other members, from both the replicated member list and Raft's configuration.
// The member list alone is not enough: it may be empty on a node that was killed soon after joining.
func (v *localView) knownMembers(raft *cluster.Raft) []storage.NodeID {
	var ids []storage.NodeID
	for _, m := range v.fsm.Nodes() {
		ids = append(ids, m.ID)
	}
	for _, sv := range raft.Servers() {
		ids = append(ids, sv.ID)
	}
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id storage.NodeID) bool { return id == v.selfID() })
}

// isAliveInGossip reports whether the gossip protocol considers a member alive. A member is replaced only
// if this is false and the member also does not answer requests.
func (v *localView) isAliveInGossip(id storage.NodeID) bool {
	g := v.gossipNow.Load()
	return g != nil && g.IsAlive(id)
}

// respondingVoters returns the number of voters, and how many of them answered the last health
// check.
func (v *localView) respondingVoters(statuses map[storage.NodeID]peer.Status) (voters, responding int) {
	raft, ok := v.raft()
	if !ok {
		return 0, 0
	}
	all := raft.Voters()
	for _, id := range all {
		_, responded := statuses[id]
		responding += boolToInt(responded)
	}
	return len(all), responding
}

// otherMembers returns the other members, those that seem alive first.
func (v *localView) otherMembers() []storage.NodeID {
	var others []storage.NodeID
	for _, m := range v.fsm.Nodes() {
		if m.ID != v.selfID() {
			others = append(others, m.ID)
		}
	}
	return placement{v}.SortAliveFirst(others)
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

// awaitsPromotion reports whether this node is waiting to be promoted to a Raft voter. Such a node reports that it is
// not ready. Otherwise a rolling restart could stop another voter while the cluster is still one voter short.
func (v *localView) awaitsPromotion(raft *cluster.Raft) bool {
	servers := slices.DeleteFunc(raft.Servers(), func(s cluster.Server) bool { return v.isLeaving(s.ID) })
	voters, waits := 0, false
	for _, s := range servers {
		voters += boolToInt(s.Voter)
		waits = waits || s.ID == v.selfID() && !s.Voter
	}
	return waits && voters < v.desiredVoterCount(len(servers))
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

// pausedWebhooks returns the names of the targets that a restore has paused.
func (v *localView) pausedWebhooks() (names []string) {
	all, _ := v.fsm.Webhooks() // after an error the node halts
	for _, t := range all {
		if t.Paused {
			names = append(names, t.Name)
		}
	}
	return names
}

// placement lets the replicator look up the hash rings, and which members seem alive.
type placement struct{ view *localView }

func (p placement) Rings() (cur, next *storage.Ring) { return p.view.fsm.Ring() }

func (p placement) Members() (ids []storage.NodeID) {
	for _, m := range p.view.fsm.Nodes() {
		ids = append(ids, m.ID)
	}
	return ids
}

func (p placement) Alive(id storage.NodeID) bool {
	g := p.view.gossipNow.Load()
	return g == nil || g.IsAlive(id)
}

func (p placement) WasRemoved(id storage.NodeID) bool { return p.view.wasRemoved(id) }

// SortAliveFirst puts members that seem alive first, and among them those in this node's zone. It drops none,
// since gossip can be wrong.
func (p placement) SortAliveFirst(ids []storage.NodeID) []storage.NodeID {
	self, _ := p.view.fsm.Node(p.view.selfID())
	near := make([]storage.NodeID, 0, len(ids))
	var far, down []storage.NodeID
	for _, id := range ids {
		switch m, _ := p.view.fsm.Node(id); {
		case !p.Alive(id):
			down = append(down, id)
		case self.Zone == "" || m.Zone == self.Zone:
			near = append(near, id)
		default:
			far = append(far, id)
		}
	}
	return append(append(near, far...), down...)
}
