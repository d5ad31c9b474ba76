package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/storage"
)

// ErrLeft is sent on Node.Failed when the node has left the cluster on request. It is not a
// failure: the node has nothing more to do.
var ErrLeft = errors.New("this node has left the cluster: its id is not used again, and its data directory can be wiped")

// ErrRemoved means that other members have removed this node from the cluster. The error on Node.Failed wraps it.
var ErrRemoved = errors.New("this node was removed")

// Timing of the check whether this node was removed.
const (
	outsideAfter        = 3 * time.Second // without contact with a leader, before the node asks the others
	removalCheckTimeout = time.Second     // for their answers
)

// detectRemoval checks whether this node was removed from the cluster. A removed
// node gets no more log entries, so it has to ask the others.
func (ms *Member) detectRemoval(ctx context.Context) {
	raft, ok := ms.view.Raft()
	if !ok || ms.removed {
		return
	}

	hasContact := time.Since(raft.LastContact()) < outsideAfter
	if hasContact && ms.view.InRaftConfiguration(ms.view.SelfID()) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, removalCheckTimeout)
	defer cancel()
	others := ms.knownMembers(raft)
	for _, a := range peer.FanOut(ctx, others, len(others), ms.peers.Status) {
		if a.Err == nil && ms.IsRemovalReport(a.Value) { // one answer is enough: a removal is committed and final
			ms.removed = true
			ms.StopAfterRemoval(a.Value.Recovery)
			return
		}
	}
}

// IsRemovalReport reports whether a peer's status is evidence of this node's removal. A peer that this node has removed in
// a recovery does not count, or two recovered nodes would stop each other, and both would be rejoined.
func (ms *Member) IsRemovalReport(st peer.Status) bool {
	return st.Removed && !slices.Contains(ms.view.Dir.Identity().Removed, st.ID)
}

// refreshLeavingFlag copies this node's draining flag from the metadata into ms.leaving. The metadata
// deletes that flag together with the node's record, possibly before the node learns of its
// removal. The copy lets the node still distinguish a requested leave from a forced removal.
func (ms *Member) refreshLeavingFlag() {
	if _, member := ms.view.FSM.Node(ms.view.SelfID()); member {
		_, draining := ms.view.FSM.DrainingNodes()[ms.view.SelfID()]
		ms.leaving.Store(draining)
	}
}

// StopAfterRemoval stops this node once it is no longer a member. The error on Node.Failed is [ErrLeft]
// if the node was asked to leave, and wraps [ErrRemoved] otherwise.
func (ms *Member) StopAfterRemoval(last peer.Recovery) {
	if _, draining := ms.view.FSM.DrainingNodes()[ms.view.SelfID()]; draining || ms.leaving.Load() {
		ms.view.Logger.Info("this node has left the cluster")
		ms.faults.SignalFailed(ErrLeft)
		return
	}

	if err := recordRemoval(ms.view.Dir, true, last); err != nil {
		ms.view.Logger.Warn("failed to save the removal", "err", err)
	}

	err := fmt.Errorf("%w from cluster %s, and cannot rejoin under its old id. "+
		"To bring this machine back as a new member, %s",
		ErrRemoved, ms.view.ClusterID(), datadir.RejoinInstructions(ms.cfg.DataDir))
	ms.view.Logger.Error("removed from the cluster", "err", err)
	ms.faults.SignalFailed(err)
}

// ClearRemovalMark must be called when a node starts, because only the other members know for certain that it was
// removed.
func ClearRemovalMark(dir *datadir.Dir) error { return recordRemoval(dir, false, peer.Recovery{}) }

// recordRemoval sets or clears the mark in node.json that this node was removed. "ringbin doctor" reads
// the mark while no node runs.
func recordRemoval(dir *datadir.Dir, removed bool, last peer.Recovery) error {
	id := dir.Identity()
	if slices.Contains(id.Removed, id.Node) == removed && id.Recovery == last {
		return nil
	}
	return dir.UpdateIdentity(func(r *datadir.Identity) {
		r.Recovery = last
		r.Removed = slices.DeleteFunc(slices.Clone(r.Removed), func(other storage.NodeID) bool { return other == r.Node })
		if removed {
			r.Removed = append(r.Removed, r.Node)
		}
	})
}

// knownMembers returns the other members, from both the replicated member list and Raft's configuration.
// The member list alone is not enough: it may be empty on a node that was killed soon after joining.
func (ms *Member) knownMembers(raft *cluster.Raft) []storage.NodeID {
	var ids []storage.NodeID
	for _, m := range ms.view.FSM.Nodes() {
		ids = append(ids, m.ID)
	}
	for _, sv := range raft.Servers() {
		ids = append(ids, sv.ID)
	}
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id storage.NodeID) bool { return id == ms.view.SelfID() })
}
