package operations

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringbin/node/health"
	"ringbin/node/internal/membership"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// MemberID returns the id of the member whose id or name is `ref`. The lookup sees every write that
// was committed before the call.
func (s *Service) MemberID(ctx context.Context, c accounts.Caller, ref string) (storage.NodeID, error) {
	const op = "operations.MemberID"
	if err := accounts.RequireOperator(op, c); err != nil {
		return "", err
	}
	if err := s.reads.CatchUp(ctx); err != nil {
		return "", err
	}

	m, err := membership.FindMember(op, s.fsm.Nodes(), ref)
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Code == errcode.NoSuchMember {
		return "", state.NotFoundError(op)
	}
	return m.ID, err
}

// Leaving is the result of [Service.Leave].
type Leaving struct {
	ID       string   `json:"id"`
	Leaving  bool     `json:"leaving"`
	Warnings []string `json:"warnings"` // what the cluster loses with the member
}

// Leave is [Service.LeaveTogether] for one member.
func (s *Service) Leave(ctx context.Context, c accounts.Caller, id storage.NodeID, force bool) (Leaving, error) {
	departure, err := s.LeaveTogether(ctx, c, []storage.NodeID{id}, force)
	if err != nil {
		return Leaving{}, err
	}
	return Leaving{ID: string(id), Leaving: true, Warnings: departure.Warnings}, nil
}

// Departure is the result of [Service.LeaveTogether].
type Departure struct {
	IDs      []storage.NodeID `json:"ids"`
	Warnings []string         `json:"warnings"` // what the cluster loses with the members
}

// LeaveTogether starts the graceful removal of members. Their content moves to other nodes in one rebalance, they give up
// their votes and the leadership, and then they stop. It returns once the request is replicated. The
// removal then continues in the background, even across leader changes and restarts.
//
// Without `force`, it returns KindConflict if uploads would stop, if content would have fewer copies than now, if
// the cluster could no longer tolerate the loss of a voter, or if the remaining nodes could not protect or store the
// coded content. No member leaves then.
func (s *Service) LeaveTogether(ctx context.Context, c accounts.Caller, ids []storage.NodeID, force bool) (Departure, error) {
	const op = "operations.Leave"
	if err := s.requireOperatorAndMember(ctx, op, c, ids...); err != nil {
		return Departure{}, err
	}
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	if len(ids) == 0 {
		return Departure{}, &storage.Error{Op: op, Kind: storage.KindInvalid, Text: "nodes: name at least one member"}
	}
	staying := slices.DeleteFunc(s.fsm.Nodes(), func(m meta.Node) bool { return slices.Contains(ids, m.ID) || s.view.IsLeaving(m.ID) })
	if len(staying) == 0 {
		return Departure{}, lastNodeError(op)
	}
	if len(s.view.StorageNodesWithout(ids...)) == 0 {
		return Departure{}, &storage.Error{Op: op, Kind: storage.KindConflict, Text: "the last node that stores content can't leave: add another one first"}
	}

	warnings, grave := s.manager.DescribeRedundancyLoss(ids...)
	coding := s.monitor.MeasureCoding(ctx)
	if outage := coding.DescribeUploadOutage(s.view.StorageNodesWithout(ids...), s.fsm.Settings().Copies); outage != "" {
		grave = slices.Insert(grave, 0, outage)
	}

	codedWarnings, codedGrave := s.describeCodedLoss(coding, ids)
	if len(codedGrave) > 0 && !force { // it names all losses, because --force accepts them all
		return Departure{}, refuseLeave(strings.Join(append(grave, codedGrave...), "; "), "; or use --force to continue")
	}
	if len(grave) > 0 && !force {
		return Departure{}, refuseLeave(strings.Join(grave, "; "), ": use --force to continue")
	}

	if err := s.drain(ctx, op, ids, force); err != nil {
		return Departure{}, err
	}
	departure := Departure{IDs: ids, Warnings: append([]string{}, slices.Concat(grave, codedGrave, warnings, codedWarnings)...)}
	for _, id := range ids {
		s.logger.Info("node is leaving", "node", string(id), "warnings", departure.Warnings)
	}
	return departure, nil
}

func lastNodeError(op string) error {
	return &storage.Error{Op: op, Kind: storage.KindConflict, Text: "the last node can't leave, because it holds the only copy of the data: add another node first"}
}

// drain marks each member as leaving. That is idempotent, so a caller can repeat a request that fails in between.
func (s *Service) drain(ctx context.Context, op string, ids []storage.NodeID, force bool) error {
	for i, id := range ids {
		err := s.state.RunCommand(ctx, meta.DrainNode{ID: id, Drain: true, Force: force})
		switch {
		case err == nil:
			continue
		case i > 0:
			text := fmt.Sprintf(`%d of the %d members have begun to leave, and the request failed for %s: repeat it, or check "ringbin cluster status"`, i, len(ids), id)
			return &storage.Error{Op: op, Kind: storage.KindUnknown, Text: text, Err: err}
		case storage.CodeOf(err) == errcode.LastNode:
			return lastNodeError(op)
		}
		return err
	}
	return nil
}

// leaveRefusedError is a refusal of [Service.Leave] that force overrides.
type leaveRefusedError struct {
	refusal *storage.Error
	loss    string
}

func (e *leaveRefusedError) Error() string { return e.refusal.Error() }

func (e *leaveRefusedError) Unwrap() error { return e.refusal }

func refuseLeave(loss, advice string) error {
	refusal := &storage.Error{Op: "operations.Leave", Kind: storage.KindConflict, Text: loss + advice}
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

// describeCodedLoss is like [membermanager.Manager.DescribeRedundancyLoss] for coded content.
func (s *Service) describeCodedLoss(coding health.Coding, ids []storage.NodeID) (warnings, grave []string) {
	if len(coding.Schemes()) == 0 {
		return nil, nil
	}
	storesContent := func(id storage.NodeID) bool {
		m, _ := s.fsm.Node(id)
		return m.Capacity > 0
	}
	if !slices.ContainsFunc(ids, storesContent) {
		return nil, nil
	}

	remaining := s.view.StorageNodesWithout(ids...)
	planned, err := coding.PlanRing(remaining, s.fsm.Settings().Copies)
	if err != nil {
		return nil, nil // no node would remain, which DrainNode refuses even with force
	}

	grave = []string{coding.DescribeUnprotected(remaining), coding.DescribeLackOfRoom(planned)}
	grave = slices.DeleteFunc(grave, func(text string) bool { return text == "" })
	return coding.DescribeLowerTolerance(planned), grave
}

// AbortLeave cancels the draining of a member that was asked to leave.
func (s *Service) AbortLeave(ctx context.Context, c accounts.Caller, id storage.NodeID) error {
	if err := s.requireOperatorAndMember(ctx, "operations.AbortLeave", c, id); err != nil {
		return err
	}
	return s.state.RunCommand(ctx, meta.DrainNode{ID: id})
}

// HoldRebalancing pauses or resumes the rebalancing of content between nodes. If `hold` is true, it aborts the
// rebalancing in progress; data that has already moved stays on its new nodes. No new rebalancing begins
// until the operator calls HoldRebalancing with false, or the membership changes.
func (s *Service) HoldRebalancing(ctx context.Context, c accounts.Caller, hold bool) error {
	if err := accounts.RequireOperator("operations.HoldRebalancing", c); err != nil {
		return err
	}
	return s.state.RunCommand(ctx, meta.HoldRing{Hold: hold})
}

// RemoveNode removes a dead member: its vote, its address and its place in the
// ring. Its id is never accepted again. For a living node use [Service.Leave].
// It returns KindConflict if content may have no replica or too few shards without the member's.
func (s *Service) RemoveNode(ctx context.Context, c accounts.Caller, id storage.NodeID) error {
	const op = "operations.RemoveNode"
	if err := s.requireOperatorAndMember(ctx, op, c, id); err != nil {
		return err
	}

	loss, err := s.manager.DescribeLossByRemoval(ctx, id)
	if err != nil {
		return err
	}
	if loss != "" {
		return &storage.Error{Op: op, Kind: storage.KindConflict, Text: loss}
	}

	return s.removeMember(ctx, id)
}

// ForceRemoveNode is like [Service.RemoveNode], but accepts the loss of content.
func (s *Service) ForceRemoveNode(ctx context.Context, c accounts.Caller, id storage.NodeID) error {
	if err := s.requireOperatorAndMember(ctx, "operations.ForceRemoveNode", c, id); err != nil {
		return err
	}
	return s.removeMember(ctx, id)
}

func (s *Service) removeMember(ctx context.Context, id storage.NodeID) error {
	if err := s.manager.RemoveNode(ctx, id); err != nil {
		return err
	}
	if err := s.reads.CatchUp(ctx); err != nil { // so that this node's next status is right
		s.logger.Debug("a member is removed, and this node does not know it yet", "node", string(id), "err", err)
	}
	return nil
}

// requireOperatorAndMember returns an error unless `c` is the operator and each id names a member. The check
// sees every write that was committed before the call.
func (s *Service) requireOperatorAndMember(ctx context.Context, op string, c accounts.Caller, ids ...storage.NodeID) error {
	if err := accounts.RequireOperator(op, c); err != nil {
		return err
	}
	if err := s.reads.CatchUp(ctx); err != nil {
		return err
	}
	for _, id := range ids {
		if !s.view.IsMember(id) {
			return state.NotFoundError(op)
		}
	}
	return nil
}
