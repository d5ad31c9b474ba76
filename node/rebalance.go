package node

import (
	"context"

	"ringbin/cluster/peer"
	"ringbin/node/internal/leader"
	"ringbin/node/internal/localview"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// rebalancing gives the replicator what it needs for rebalancing after the hash ring has changed. It lists the partitions
// that this node must fetch, and records in the Raft log which of them this node has fetched completely.
type rebalancing struct {
	view *localview.View

	state *state.State
}

func (m rebalancing) PartitionsToFetch() (version uint64, partitions []int, err error) {
	return m.view.FSM.UnsyncedPartitions(m.view.SelfID(), m.view.Dir.Identity().Incarnation)
}

func (m rebalancing) ReportComplete(ctx context.Context, version uint64, partitions []int) error {
	set := meta.NewPartitionSet()
	for _, p := range partitions {
		set.Add(p)
	}
	return m.state.RunCommand(ctx, meta.PartitionsSynced{
		Node: m.view.SelfID(), Incarnation: m.view.Dir.Identity().Incarnation, Version: version, Partitions: set,
	})
}

func (n *Node) rebalanceStatus(statuses map[storage.NodeID]peer.Status) MoveStatus {
	cur, next := n.fsm.Ring()
	c := n.fsm.RingChange()
	m := MoveStatus{Left: c.Left, Since: c.Since, Held: c.Held}
	if cur != nil {
		m.From = cur.Version
	}
	if next != nil {
		m.To, m.Obstacle = next.Version, n.view.Coding(statuses).DescribeRebalanceObstacles(next)
		m.Moved, _ = n.fsm.MovedPartitions() // after an error the node halts
	} else {
		m.Obstacle = n.view.Coding(statuses).HeldRing()
	}
	if c.Held {
		m.Paused = n.countPausedMoves()
	}
	for _, st := range statuses {
		m.Blobs += st.RebalanceBlobs
		m.Bytes += st.RebalanceBytes
	}
	return m
}

// countPausedMoves returns how many partitions the leader's next ring would move, or 0 if it cannot plan one.
func (n *Node) countPausedMoves() (moves int) {
	q, next, err := leader.RequestedRing(n.view)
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

// issueOwnReceipt returns this node's confirmation (a receipt) that it stores a blob that the hash ring assigns to it.
// If the blob is damaged, or missing because the ring has changed, issueOwnReceipt first fetches it from other
// nodes.
func (n *Node) issueOwnReceipt(ctx context.Context, cid storage.CID) (storage.Receipt, bool, error) {
	r, held, err := n.owner.VerifyAndRenewReceipt(ctx, cid)
	if err != nil || held || !n.replicas.Fetch(ctx, cid) {
		return r, held, err
	}
	return n.owner.RenewReceipt(ctx, cid)
}

// requestReceipt asks a node, which may be this one, to confirm again that it stores a blob.
func (n *Node) requestReceipt(ctx context.Context, id storage.NodeID, cid storage.CID) (storage.Receipt, bool, error) {
	if id == n.view.SelfID() {
		return n.issueOwnReceipt(ctx, cid)
	}
	return n.peers.ConfirmBlob(ctx, id, cid)
}

// ForceRebalance resumes rebalancing, and starts the rebalance that the members call for even if the leader holds it. It
// returns the objections that this overrides, or "". The operator accepts only this one ring.
func (s *Service) ForceRebalance(ctx context.Context, c accounts.Caller) (accepted string, err error) {
	const op = "node.ForceRebalance"
	if err := s.HoldMoves(ctx, c, false); err != nil {
		return "", err
	}
	n := s.n
	if err := n.reads.CatchUp(ctx); err != nil {
		return "", err
	}
	n.monitor.MeasureCoding(ctx)
	q, next, err := leader.RequestedRing(n.view)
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
	accepted = n.view.Coding(n.monitor.LastStatuses()).JudgeRing(ring, n.fsm.Settings().ErasureCoding.Scheme()).String()
	if accepted == "" {
		return "", nil // the leader proposes it
	}
	if err := n.state.RunCommand(ctx, meta.SetRing{From: q.Current.Version, Ring: *ring}); err != nil {
		return "", err
	}
	n.logger.Warn("rebalance forced by the operator", "version", ring.Version, "despite", accepted)
	return accepted, nil
}
