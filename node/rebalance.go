package node

import (
	"context"

	"ringbin/node/internal/localview"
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
