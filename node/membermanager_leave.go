package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringbin/cluster"
	"ringbin/node/errcode"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Timeouts for leaving the cluster. askWithin is the timeout of a request to another member.
const (
	askWithin = time.Second
	// outsideAfter is how long a node has no contact with a leader before it asks
	// the others whether it was removed.
	outsideAfter = 3 * time.Second
)

// Leaving is the result of [Service.Leave].
type Leaving struct {
	ID       string   `json:"id"`
	Leaving  bool     `json:"leaving"`
	Warnings []string `json:"warnings"` // what the cluster loses with the member
}

// Leave starts the graceful removal of a member. The member's content moves to other nodes, it gives up
// its vote and its leadership, and then it stops. Leave returns once the request is replicated. The
// removal then continues in the background, even across leader changes and restarts.
//
// Without `force`, Leave returns KindConflict if content would have fewer copies than now, if the cluster could no
// longer tolerate the loss of a voter, or if the remaining nodes could not protect or store the coded content.
func (s *Service) Leave(ctx context.Context, c accounts.Caller, id storage.NodeID, force bool) (Leaving, error) {
	const op = "node.Leave"
	if err := s.requireOperatorAndMember(ctx, op, c, id); err != nil {
		return Leaving{}, err
	}
	n := s.n
	if slices.ContainsFunc(n.fsm.Nodes(), func(m meta.Node) bool { return m.ID != id && m.Capacity == 0 }) && n.fsm.CountOtherStorageNodes(id) == 0 {
		return Leaving{}, &storage.Error{Op: op, Kind: storage.KindConflict, Text: "the last node that stores content can't leave: add another one first"}
	}
	warnings, grave := n.manager.describeRedundancyLoss(id)
	codedWarnings, codedGrave := n.describeCodedLoss(ctx, id)
	if len(codedGrave) > 0 && !force { // it names all losses, because --force accepts them all
		return Leaving{}, refuseLeave(strings.Join(append(grave, codedGrave...), "; "), "; or use --force to continue")
	}
	warnings, grave = append(warnings, codedWarnings...), append(grave, codedGrave...)
	if len(grave) > 0 && !force {
		return Leaving{}, refuseLeave(grave[0], ": use --force to continue")
	}
	if err := n.state.RunCommand(ctx, meta.DrainNode{ID: id, Drain: true, Force: force}); err != nil {
		if storage.CodeOf(err) == errcode.LastNode {
			return Leaving{}, &storage.Error{Op: op, Kind: storage.KindConflict, Text: "the last node can't leave"}
		}
		return Leaving{}, err
	}
	n.logger.Info("node is leaving", "node", string(id), "warnings", append(grave, warnings...))
	return Leaving{ID: string(id), Leaving: true, Warnings: append(grave, warnings...)}, nil
}

// describeRedundancyLoss describes the redundancy that the cluster would lose if a member left. If `grave` is
// not empty, the member may leave only with --force.
func (mm *memberManager) describeRedundancyLoss(id storage.NodeID) (warnings, grave []string) {
	raft, _ := mm.raft()
	draining := mm.fsm.DrainingNodes()
	stay := 0
	for _, m := range mm.fsm.Nodes() {
		if _, leaves := draining[m.ID]; !leaves && m.ID != id {
			stay++
		}
	}
	if cur, _ := mm.fsm.Ring(); cur != nil {
		if after := min(mm.fsm.Settings().Copies, mm.fsm.CountOtherStorageNodes(id)); after < cur.R {
			grave = append(grave, fmt.Sprintf("the replication factor will fall to %d from %d", after, cur.R))
		}
	}
	voters := slices.DeleteFunc(raft.Voters(), func(v storage.NodeID) bool { _, leaves := draining[v]; return leaves && v != id })
	before, after := len(voters), len(voters)
	if slices.Contains(voters, id) && mm.desiredVoterCount(stay) < before {
		after--
	} else if slices.Contains(voters, id) {
		after = min(before, stay) // another member gets its vote
	}
	switch was, will := (before-1)/2, max(after-1, 0)/2; {
	case will < was && will == 0:
		grave = append(grave, fmt.Sprintf("%d voters instead of %d: none of them may be lost", after, before))
	case after < before:
		warnings = append(warnings, fmt.Sprintf("%d voters instead of %d: %d may be lost at a time instead of %d", after, before, will, was))
	}
	return warnings, grave
}

// describeCodedLoss is like [memberManager.describeRedundancyLoss] for coded content.
func (n *Node) describeCodedLoss(ctx context.Context, id storage.NodeID) (warnings, grave []string) {
	if len(n.coding(nil).Schemes()) == 0 {
		return nil, nil
	}
	if m, _ := n.fsm.Node(id); m.Capacity == 0 {
		return nil, nil
	}
	coding, remaining := n.monitor.measureCoding(ctx), n.storageNodesWithout(id)
	planned, err := coding.PlanRing(remaining, n.fsm.Settings().Copies)
	if err != nil {
		return nil, nil // no node would remain, which DrainNode refuses even with force
	}
	grave = []string{coding.DescribeUnprotected(remaining), coding.DescribeLackOfRoom(planned, n.store.FloorBytes())}
	return coding.DescribeLowerTolerance(planned), slices.DeleteFunc(grave, func(text string) bool { return text == "" })
}

// AbortLeave cancels the draining of a member that was asked to leave.
func (s *Service) AbortLeave(ctx context.Context, c accounts.Caller, id storage.NodeID) error {
	if err := s.requireOperatorAndMember(ctx, "node.AbortLeave", c, id); err != nil {
		return err
	}
	return s.n.state.RunCommand(ctx, meta.DrainNode{ID: id})
}

// HoldMoves pauses or resumes the rebalancing of content between nodes. If `hold` is true, it aborts the
// rebalancing in progress; data that has already moved stays on its new nodes. No new rebalancing begins
// until the operator calls HoldMoves with false, or the membership changes.
func (s *Service) HoldMoves(ctx context.Context, c accounts.Caller, hold bool) error {
	if err := accounts.RequireOperator("node.HoldMoves", c); err != nil {
		return err
	}
	return s.n.state.RunCommand(ctx, meta.HoldRing{Hold: hold})
}

// removeDrainedMembers removes the members that were asked to leave, once they are no longer needed. A member is
// still needed while it owns partitions or is the leader, while other nodes lack copies that it may have, or
// while its replacement as voter is pending. Every call checks all conditions again, so a new leader
// continues where the old one stopped.
func (mm *memberManager) removeDrainedMembers(ctx context.Context, raft *cluster.Raft) error {
	draining := mm.fsm.DrainingNodes()
	cur, next := mm.fsm.Ring()
	if len(draining) == 0 || cur == nil || next != nil {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(draining)) {
		if cur.Stores(id) || !mm.copiesNotNeeded(ctx, cur, id, draining[id].Force) || mm.voteReplacementPending(ctx, raft, id) {
			continue
		}
		if id == mm.selfID() {
			if len(raft.Voters()) < 2 {
				continue // no other node could lead; checked again when another one votes
			}
			mm.logger.Info("transferring leadership because this node is leaving")
			return transferLeadership(ctx, raft)
		}
		if err := mm.removeNode(ctx, id); err != nil {
			return err
		}
		mm.logger.Info("node has left", "node", string(id))
	}
	return nil
}

// copiesNotNeeded reports whether the cluster can do without the blobs on the leaving member `id`. That
// is so once every other node has all blobs that the hash ring assigns to it. If force is set, nodes that
// do not answer are skipped.
func (mm *memberManager) copiesNotNeeded(ctx context.Context, cur *storage.Ring, id storage.NodeID, force bool) bool {
	for _, m := range mm.fsm.Nodes() {
		if m.ID == id || !cur.Stores(m.ID) {
			continue
		}
		st, err := mm.statusOf(ctx, m.ID)
		if err != nil && force {
			continue
		}
		if err != nil || st.Missing > 0 || st.Corrupt > 0 || st.SyncedRing < cur.Version {
			return false
		}
	}
	return true
}

// voteReplacementPending reports whether a reachable non-voter is about to be promoted in place of
// the leaving voter `id`. The new voter is added before the old one is removed.
func (mm *memberManager) voteReplacementPending(ctx context.Context, raft *cluster.Raft, id storage.NodeID) bool {
	servers := raft.Servers()
	stay, voters, goes := 0, 0, false
	for _, sv := range servers {
		switch {
		case sv.ID == id:
			goes = sv.Voter
		case !mm.isLeaving(sv.ID):
			stay++
			voters += boolToInt(sv.Voter)
		}
	}
	if !goes || voters >= mm.desiredVoterCount(stay) {
		return false
	}
	for _, sv := range servers {
		if sv.ID != id && !sv.Voter && !mm.isLeaving(sv.ID) && mm.isMember(sv.ID) && mm.isResponsive(ctx, sv.ID) {
			return true
		}
	}
	return false
}

// leaveRefusedError is a refusal of [Service.Leave] that force overrides.
type leaveRefusedError struct {
	refusal *storage.Error
	loss    string
}

func (e *leaveRefusedError) Error() string { return e.refusal.Error() }

func (e *leaveRefusedError) Unwrap() error { return e.refusal }

func refuseLeave(loss, advice string) error {
	refusal := &storage.Error{Op: "node.Leave", Kind: storage.KindConflict, Text: loss + advice}
	return &leaveRefusedError{refusal: refusal, loss: loss}
}

// LossOfForcedLeave reports whether force would override an error of [Service.Leave], and describes what the cluster
// would then lose.
func LossOfForcedLeave(err error) (loss string, ok bool) {
	refused, ok := errors.AsType[*leaveRefusedError](err)
	if !ok {
		return "", false
	}
	return refused.loss, true
}
