package membermanager

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/consensus"
	"ringbin/storage"
)

// DescribeRedundancyLoss describes the redundancy that the cluster would lose if these members left. If `grave` is
// not empty, they may leave only with --force.
func (mm *Manager) DescribeRedundancyLoss(ids ...storage.NodeID) (warnings, grave []string) {
	raft, _ := mm.view.Raft()
	draining := mm.view.FSM.DrainingNodes()
	stay := 0
	for _, m := range mm.view.FSM.Nodes() {
		if _, leaves := draining[m.ID]; !leaves && !slices.Contains(ids, m.ID) {
			stay++
		}
	}

	if cur, _ := mm.view.FSM.Ring(); cur != nil {
		if after := min(mm.view.FSM.Settings().Copies, mm.view.FSM.CountOtherStorageNodes(ids...)); after < cur.R {
			grave = append(grave, fmt.Sprintf("the replication factor will fall to %d from %d", after, cur.R))
		}
	}

	voters := slices.DeleteFunc(raft.Voters(), func(v storage.NodeID) bool {
		_, leaves := draining[v]
		return leaves && !slices.Contains(ids, v)
	})
	before := len(voters)
	kept := len(slices.DeleteFunc(voters, func(v storage.NodeID) bool { return slices.Contains(ids, v) }))
	after := max(kept, min(before, stay, mm.view.DesiredVoterCount(stay))) // other members get the votes, as far as needed

	was := (before - 1) / 2 // voters that may be lost
	will := max(after-1, 0) / 2
	switch {
	case will < was && will == 0:
		grave = append(grave, fmt.Sprintf("%d voters instead of %d: none of them may be lost", after, before))
	case after < before:
		warnings = append(warnings, fmt.Sprintf("%d voters instead of %d: %d may be lost at a time instead of %d",
			after, before, will, was))
	}
	return warnings, grave
}

// RemoveDrainedMembers removes the members that were asked to leave, once they are no longer needed. A member is
// still needed while it owns partitions or is the leader, while other nodes lack copies that it may have, or
// while its replacement as voter is pending. Every call checks all conditions again, so a new leader
// continues where the old one stopped.
func (mm *Manager) RemoveDrainedMembers(ctx context.Context, raft *cluster.Raft) error {
	draining := mm.view.FSM.DrainingNodes()
	cur, next := mm.view.FSM.Ring()
	if len(draining) == 0 || cur == nil || next != nil {
		return nil
	}

	for _, id := range slices.Sorted(maps.Keys(draining)) {
		if cur.Stores(id) || !mm.copiesNotNeeded(ctx, cur, id, draining[id].Force) {
			continue
		}
		if mm.voteReplacementPending(ctx, raft, id) {
			continue
		}

		if id == mm.view.SelfID() {
			if len(raft.Voters()) < 2 {
				continue // no other node could lead; checked again when another one votes
			}
			mm.view.Logger.Info("transferring leadership because this node is leaving")
			return consensus.TransferLeadership(ctx, raft)
		}

		if err := mm.RemoveNode(ctx, id); err != nil {
			return err
		}
		mm.view.Logger.Info("node has left", "node", string(id))
	}
	return nil
}

// copiesNotNeeded reports whether the cluster can do without the blobs on the leaving member `id`. That
// is so once every other node has all blobs that the hash ring assigns to it. If force is set, nodes that
// do not answer are skipped.
func (mm *Manager) copiesNotNeeded(ctx context.Context, cur *storage.Ring, id storage.NodeID, force bool) bool {
	for _, m := range mm.view.FSM.Nodes() {
		if m.ID == id || !cur.Stores(m.ID) {
			continue
		}
		st, err := mm.statusOf(ctx, m.ID)
		if err != nil && force {
			continue
		}
		if err != nil || !hasAllCopies(st, cur) {
			return false
		}
	}
	return true
}

// hasAllCopies reports whether a member has a good copy of every blob that a ring assigns to it.
func hasAllCopies(st peer.Status, ring *storage.Ring) bool {
	lacksSome := st.Missing > 0 || st.Corrupt > 0
	return !lacksSome && st.SyncedRing >= ring.Version
}

// voteReplacementPending reports whether a reachable non-voter is about to be promoted in place of
// the leaving voter `id`. The new voter is added before the old one is removed.
func (mm *Manager) voteReplacementPending(ctx context.Context, raft *cluster.Raft, id storage.NodeID) bool {
	servers := raft.Servers()
	stay := 0
	voters := 0
	goes := false
	for _, sv := range servers {
		switch {
		case sv.ID == id:
			goes = sv.Voter
		case !mm.view.IsLeaving(sv.ID):
			stay++
			if sv.Voter {
				voters++
			}
		}
	}

	if !goes || voters >= mm.view.DesiredVoterCount(stay) {
		return false
	}

	for _, sv := range servers {
		if sv.ID == id || sv.Voter {
			continue
		}
		stays := !mm.view.IsLeaving(sv.ID) && mm.view.IsMember(sv.ID)
		if stays && mm.isResponsive(ctx, sv.ID) {
			return true
		}
	}
	return false
}
