package leader

import (
	"context"
	"slices"

	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/node/internal/localview"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// RingRequest is everything that a ring is computed from.
type RingRequest struct {
	Current *storage.Ring // nil before the first ring
	mixed   bool          // an aborted rebalance has left Current half-changed: it has all copies, but some on the wrong nodes
	// abandoned is the last ring that this leader has cancelled, or nil. It only chooses among equally good results.
	abandoned *storage.Ring

	nodes  []storage.RingNode
	copies int
	parity int // for [layout.PlaceShards]; 0: the ring needs no places for shards
}

// RequestedRing returns the request that the members and the settings call for, and the pending ring, if any.
func RequestedRing(v *localview.View) (q RingRequest, next *storage.Ring, err error) {
	q.Current, next = v.FSM.Ring()
	q.mixed = v.FSM.RingChange().Mixed
	q.nodes = ringMembers(v, v.FSM.Nodes())
	q.copies = min(v.FSM.Settings().Copies, countStorageNodes(q.nodes))

	coding, err := v.FSM.UsesCoding()
	if coding {
		q.parity = v.Coding(nil).Parity()
	}
	return q, next, err
}

func countStorageNodes(nodes []storage.RingNode) (count int) {
	for _, n := range nodes {
		if n.Capacity > 0 {
			count++
		}
	}
	return count
}

// NeedsRing reports whether a ring can be computed, and would differ from the current one.
func (q RingRequest) NeedsRing() bool {
	switch {
	case q.copies <= 0:
		return false
	case q.Current == nil, q.mixed, q.Current.R != q.copies, !sameRingMembers(q.Current.Nodes, q.nodes):
		return true
	case q.parity > 0:
		return !q.Current.HasShardPlaces() || !layout.KeepsShardLimits(q.Current, q.parity)
	}
	return q.Current.HasShardPlaces()
}

// ChangesStorageNodes reports whether a member is to begin or stop storing content.
func (q RingRequest) ChangesStorageNodes() bool {
	return q.Current != nil && slices.ContainsFunc(q.nodes, func(n storage.RingNode) bool {
		was, _ := q.Current.Node(n.ID)
		return (n.Capacity > 0) != (was.Capacity > 0)
	})
}

// equals reports whether two requests that have a current ring give the same result.
func (q RingRequest) equals(o RingRequest) bool {
	return q.Current.Version == o.Current.Version && q.copies == o.copies && q.parity == o.parity && sameRingMembers(q.nodes, o.nodes)
}

// IsMetBy reports whether a ring has the requested members and replication factor.
func (q RingRequest) IsMetBy(ring *storage.Ring) bool {
	return sameRingMembers(ring.Nodes, q.nodes) && ring.R == q.copies
}

// Compute returns the requested ring.
func (q RingRequest) Compute() (*storage.Ring, error) {
	ring, err := layout.ComputeRingAfter(q.Current, q.abandoned, q.nodes, q.copies)
	if err != nil {
		return &ring, err
	}

	if q.parity > 0 {
		layout.PlaceShards(q.Current, &ring, q.parity)
	}
	return &ring, nil
}

// proposeRing proposes a new hash ring when the cluster's members differ from those in the current ring, or when places
// for shards are needed or no longer needed. It proposes none while an earlier ring change is still in progress, or
// while the [ringGuard] holds it.
func (l *Loops) proposeRing(ctx context.Context, raft *cluster.Raft) error {
	var verdict ringVerdict
	defer func() { l.reportHeldRing(verdict.held) }()

	q, next, err := RequestedRing(l.view)
	if err != nil {
		return err
	}
	if next != nil {
		return l.superviseRingChange(ctx, next, q.nodes)
	}
	q.abandoned = l.abandoned

	needsShards := q.parity > 0
	mustWait := l.view.FSM.RingChange().Held || needsShards && l.awaitsSuccessor()
	if mustWait || !q.NeedsRing() {
		return nil
	}

	if q.Current != nil {
		verdict, err = l.guard.decide(ctx, q)
	} else if l.isReadyForFirstRing(raft) {
		verdict.ring, err = q.Compute()
	}
	if err != nil || verdict.ring == nil {
		return err
	}

	set := meta.SetRing{Ring: *verdict.ring}
	if q.Current != nil {
		set.From = q.Current.Version
		l.view.Logger.Info("rebalance proposed", "version", set.Ring.Version, "nodes", len(set.Ring.Nodes), "partitions_moved", layout.CountMoves(q.Current, &set.Ring))
	}
	return l.state.RunCommand(ctx, set)
}

// isReadyForFirstRing reports whether all founders are in the member list, and the first settings are stored.
func (l *Loops) isReadyForFirstRing(raft *cluster.Raft) bool {
	return localview.AllServersAreMembers(l.view.FSM.Nodes(), raft.Servers()) && l.view.FSM.HasAllSettings()
}

// reportHeldRing puts the reason for which a ring is held, or "", into this node's status, and logs when a hold begins.
func (l *Loops) reportHeldRing(why string) {
	begins := l.reporter.SetRingHeld(why)
	if begins {
		l.view.Logger.Warn("rebalance held", "why", why)
	}
}

// superviseRingChange cancels the change to the ring `next` if that no longer fits the members `nodes`, and finishes it if
// nothing has to move.
func (l *Loops) superviseRingChange(ctx context.Context, next *storage.Ring, nodes []storage.RingNode) error {
	isNew := func(n storage.RingNode) bool {
		return n.Capacity > 0 && !slices.ContainsFunc(next.Nodes, n.IsSame) && !l.guard.hasLeftOut(n, next)
	}

	switch {
	case !isPendingRingValid(next, nodes):
		l.view.Logger.Warn("rebalance cancelled: one of its nodes started or stopped leaving, was removed, or lost its blobs", "version", next.Version)
		return l.abandonRing(ctx, next)
	case slices.ContainsFunc(nodes, isNew):
		// Fewer nodes would each fetch more than they keep, and that may never fit.
		l.view.Logger.Info("rebalance restarted to include a new member", "version", next.Version)
		return l.abandonRing(ctx, next)
	case l.view.FSM.RingChange().Left == 0:
		// A ring change normally completes when nodes report that they have fetched their new partitions.
		// Here no partition has to move, so the leader sends that report itself.
		self, _ := l.view.FSM.Node(l.view.SelfID())
		return l.state.RunCommand(ctx, meta.PartitionsSynced{Node: self.ID, Incarnation: self.Incarnation, Version: next.Version})
	}
	return nil
}

func (l *Loops) abandonRing(ctx context.Context, next *storage.Ring) error {
	l.abandoned = next
	return l.state.RunCommand(ctx, meta.AbortRing{Version: next.Version})
}

// awaitsSuccessor reports whether a dead member's replacement has yet to become a member. A ring without either of them
// would make the others rebuild the dead member's shards, and perhaps decode all content.
func (l *Loops) awaitsSuccessor() bool {
	for _, successor := range l.view.FSM.Replacements() {
		if !l.view.IsMember(successor) {
			return true
		}
	}
	return false
}

// ringMembers returns the members for the next ring. Draining members have capacity
// 0. Dead members that are being replaced are left out.
func ringMembers(v *localview.View, members []meta.Node) []storage.RingNode {
	draining := v.FSM.DrainingNodes()
	replaced := v.FSM.Replacements()

	nodes := make([]storage.RingNode, 0, len(members))
	for _, m := range members {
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
		if i < 0 && rn.Capacity == 0 {
			continue // this node has left, but the ring assigns it no data
		}
		if i < 0 {
			return false
		}

		lostBlobs := now[i].Incarnation != rn.Incarnation
		changedRole := (now[i].Capacity == 0) != (rn.Capacity == 0)
		if lostBlobs || changedRole {
			return false
		}
	}
	return true
}

// sameRingMembers reports whether two lists of hash ring members have the same nodes, with the same capacities.
func sameRingMembers(ring, now []storage.RingNode) bool {
	return len(ring) == len(now) && !slices.ContainsFunc(now, func(m storage.RingNode) bool { return !slices.Contains(ring, m) })
}
