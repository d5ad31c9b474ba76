package node

import (
	"context"

	"ringbin/cluster/peer"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// moves connects the replicator to ring changes. It lists the partitions that this node must fetch,
// and reports through the Raft log which of them this node has fetched completely.
type moves struct{ n *Node }

func (m moves) PartitionsToFetch() (version uint64, partitions []int, err error) {
	return m.n.fsm.PartitionsToReport(m.n.self(), m.n.dir.Identity().Incarnation)
}

func (m moves) ReportComplete(ctx context.Context, version uint64, partitions []int) error {
	set := meta.NewPartitionSet()
	for _, p := range partitions {
		set.Add(p)
	}
	return m.n.state.Run(ctx, meta.PartitionsSynced{
		Node: m.n.self(), Incarnation: m.n.dir.Identity().Incarnation, Version: version, Partitions: set,
	})
}

// ringDuties notifies the replicator when the current ring or the next ring has a new version. It sends no
// notification when a single partition is handed over, to avoid repeated scans of all copies.
func (n *Node) ringDuties() {
	cur, next := n.fsm.Ring()
	if cur != nil && n.reconciledRing.Swap(cur.Version) != cur.Version {
		n.replicas.ScheduleReconcile()
	}
	if next != nil && n.movedRing.Swap(next.Version) != next.Version {
		n.replicas.RingChanged()
	}
}

func (n *Node) moveStatus(statuses map[storage.NodeID]peer.Status) MoveStatus {
	cur, next := n.fsm.Ring()
	c := n.fsm.RingChange()
	m := MoveStatus{Left: c.Left, Since: c.Since, Held: c.Held}
	if cur != nil {
		m.From = cur.Version
	}
	if next != nil {
		m.To = next.Version
	}
	for _, st := range statuses {
		m.Blobs += st.MoveBlobs
		m.Bytes += st.MoveBytes
	}
	return m
}

// confirmOwned confirms with a receipt that this node stores a blob that it owns. If the node has no copy
// yet, it first fetches one from other nodes. This happens when an upload began before a ring change.
func (n *Node) confirmOwned(ctx context.Context, cid storage.CID) (storage.Receipt, bool, error) {
	r, held, err := n.owner.Confirm(ctx, cid)
	if err != nil || held || !n.replicas.Fetch(ctx, cid) {
		return r, held, err
	}
	return n.owner.Confirm(ctx, cid)
}

// confirmAt asks a node, which may be this one, to confirm again that it stores a blob.
func (n *Node) confirmAt(ctx context.Context, id storage.NodeID, cid storage.CID) (storage.Receipt, bool, error) {
	if id == n.self() {
		return n.confirmOwned(ctx, cid)
	}
	return n.peers.ConfirmBlob(ctx, id, cid)
}
