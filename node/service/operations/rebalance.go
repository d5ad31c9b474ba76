package operations

import (
	"context"

	"ringbin/cluster/peer"
	"ringbin/node/internal/leader"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func (s *Service) rebalanceStatus(statuses map[storage.NodeID]peer.Status) RebalanceStatus {
	cur, next := s.fsm.Ring()
	c := s.fsm.RingChange()
	m := RebalanceStatus{Left: c.Left, Since: c.Since, Held: c.Held}
	if cur != nil {
		m.From = cur.Version
	}

	if next != nil {
		m.To = next.Version
		m.Obstacle = s.view.Coding(statuses).DescribeRebalanceObstacles(next)
		m.Moved, _ = s.fsm.MovedPartitions() // after an error the node halts
	} else {
		m.Obstacle = s.view.Coding(statuses).HeldRing()
		m.Pending = !c.Held && m.Obstacle == "" && s.haveStorageNodesChanged()
	}

	if c.Held {
		m.Paused = s.countPausedMoves()
	}

	for _, st := range statuses {
		m.Blobs += st.RebalanceBlobs
		m.Bytes += st.RebalanceBytes
	}
	return m
}

// haveStorageNodesChanged reports whether a member has joined or begun to leave since the ring was computed.
func (s *Service) haveStorageNodesChanged() bool {
	q, _, err := leader.RequestedRing(s.view)
	return err == nil && q.ChangesStorageNodes()
}

// countPausedMoves returns how many partitions the leader's next ring would move, or 0 if it cannot plan one.
func (s *Service) countPausedMoves() (moves int) {
	q, next, err := leader.RequestedRing(s.view)
	if err != nil || next != nil || q.Current == nil || !q.NeedsRing() {
		return 0
	}

	planned, err := q.Compute()
	if err != nil {
		return 0
	}

	for p := range storage.Partitions {
		if !q.Current.SameOwners(planned, p) {
			moves++
		}
	}
	return moves
}

// ForceRebalance resumes rebalancing, and starts the rebalance that the members call for even if the leader holds it. It
// returns the objections that this overrides, or "". The operator accepts only this one ring.
func (s *Service) ForceRebalance(ctx context.Context, c accounts.Caller) (accepted string, err error) {
	const op = "operations.ForceRebalance"
	if err := s.HoldRebalancing(ctx, c, false); err != nil {
		return "", err
	}

	if err := s.reads.CatchUp(ctx); err != nil {
		return "", err
	}
	s.monitor.MeasureCoding(ctx)

	q, next, err := leader.RequestedRing(s.view)
	switch {
	case err != nil || q.Current == nil || !q.NeedsRing():
		return "", err
	case next != nil && q.IsMetBy(next):
		return "", nil
	case next != nil:
		return "", &storage.Error{Op: op, Kind: storage.KindConflict, Text: `another rebalance is in progress: try again when "ringbin cluster status" shows that it has finished`}
	}

	ring, err := q.Compute()
	if err != nil {
		return "", err
	}
	coding := s.view.Coding(s.monitor.LastStatuses())
	objections := coding.JudgeRing(ring, s.fsm.Settings().ErasureCoding.Scheme())
	accepted = objections.String()
	if accepted == "" {
		return "", nil // the leader proposes it
	}

	if err := s.state.RunCommand(ctx, meta.SetRing{From: q.Current.Version, Ring: *ring}); err != nil {
		return "", err
	}
	s.logger.Warn("rebalance forced by the operator", "version", ring.Version, "despite", accepted)
	return accepted, nil
}
