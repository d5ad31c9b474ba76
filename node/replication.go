package node

import (
	"context"
	"slices"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/internal/coder"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/propose"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/storage/replica"
)

// The functions in this file connect the replicator and the coder to the metadata.

// buildReplication creates the parts that copy content between nodes.
func (n *Node) buildReplication() {
	n.owner = replica.NewOwner(n.view.SelfID(), n.store, n.stateForReceipt)
	hours, _ := replica.ParseHours(n.cfg.ScrubHours) // Config.validate has checked it
	n.replicas = replica.New(replica.Options{
		Owner: n.owner, Peers: n.peers, Placement: n.view.Placement(), Logger: n.logger,
		Catalogue: n.listLiveCIDs, Unused: n.fsm.UnusedBlobs, Form: n.fsm.Form, RingChanges: rebalancing{n.view, n.state}, BytesPerSecond: n.cfg.RebalanceRate,
		Standings: n.erasureStandings, Conditions: n.erasureConditions, CatchUp: n.reads.CatchUp, CollectEvery: n.cfg.CollectEvery,
		ScrubEvery: n.cfg.ScrubEvery, ScrubHours: hours, RebuildKeep: n.cfg.RebuildKeep,
	})
	n.replicasNow.Store(n.replicas)
}

// stateForReceipt returns the part of this node's state that goes into a receipt, the confirmation
// that this node stores a blob.
func (n *Node) stateForReceipt() replica.HolderState {
	v := replica.HolderState{
		Incarnation: n.dir.Identity().Incarnation, Generation: n.fsm.AppliedIndex(), Time: n.fsm.Times().Running,
	}
	cur, next := n.fsm.Ring()
	switch {
	case next != nil:
		v.RingVersion = next.Version
	case cur != nil:
		v.RingVersion = cur.Version
	}
	return v
}

// listLiveCIDs lists the replicas and shards of live content, sorted, so that replication can find
// missing copies.
func (n *Node) listLiveCIDs(after *storage.CID, limit int) ([]storage.CID, error) {
	// Decide expiry by Settled, the cluster's time without recent clock jumps. Content must stay
	// replicated if it only appears expired because a clock is wrong.
	return n.fsm.StoredBlobs(after, limit, n.fsm.Times().Settled)
}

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

// askFreeSpace is a content.AskFreeSpace. It does not wait for members that have missed the last health check.
func (n *Node) askFreeSpace(ctx context.Context, ids []storage.NodeID) map[storage.NodeID]int64 {
	self, last := n.view.SelfID(), n.monitor.LastStatuses()
	others := slices.DeleteFunc(slices.Clone(ids), func(id storage.NodeID) bool {
		_, responded := last[id]
		return id == self || !responded
	})

	ctx, cancel := context.WithTimeout(ctx, consensus.StatusTimeout)
	defer cancel()
	responses := n.clock.QueryStatuses(ctx, others)
	if slices.Contains(ids, self) {
		responses = append(responses, peer.NodeResult[peer.Status]{ID: self, Value: n.reporter.Status()})
	}

	free := map[storage.NodeID]int64{}
	for _, r := range responses {
		space := r.Value.ContentSpace(max(r.Value.FloorBytes, 0))
		switch {
		case r.Err != nil, space.Total == 0:
		case r.Value.BallastOut:
			free[r.ID] = 0
		default:
			free[r.ID] = space.Free - space.Floor
		}
	}
	return free
}

// catchUpRetryPause is the time between two attempts to apply all committed log entries.
const catchUpRetryPause = time.Second

// runGarbageCollection garbage-collects the blobs on this node until ctx ends. It first waits until the node has
// applied all committed log entries. After a crash, the local metadata may be older than it was when the node last
// confirmed storing a blob, and must not be used to erase that blob.
func (n *Node) runGarbageCollection(ctx context.Context) {
	if n.awaitCurrentMetadata(ctx) {
		n.replicas.RunGarbageCollection(ctx)
	}
}

// awaitCurrentMetadata waits until the node has applied all committed log entries. It reports false if ctx ends first.
func (n *Node) awaitCurrentMetadata(ctx context.Context) bool {
	for n.reads.CatchUp(ctx) != nil {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(catchUpRetryPause):
		}
	}
	return true
}

// erasureStandings returns, for each CID, the metadata that decides whether this node may erase its copy.
// If the nodes' replicated states have diverged, it returns an error, so that nothing is erased.
func (n *Node) erasureStandings(cids []storage.CID) ([]storage.Standing, error) {
	if n.proposer.IsFrozen() {
		return nil, storage.E("node.erasureStandings", storage.KindUnavailable, propose.ErrDiverged)
	}
	return n.fsm.Standings(n.view.SelfID(), cids)
}

// erasureConditions returns the facts by which garbage collection schedules the erasure of leftovers.
func (n *Node) erasureConditions() replica.Conditions {
	_, next := n.fsm.Ring()
	return replica.Conditions{
		Now:          n.fsm.Times().Running,
		Grace:        n.fsm.Settings().DeletionGraceSeconds * 1000,
		RingChanged:  n.fsm.RingChangedAt(),
		Rebalancing:  next != nil,
		Coding:       n.fsm.Settings().ErasureCoding.Scheme(),
		ShortOfSpace: health.IsShortOfSpace(n.monitor.LastStatuses()[n.view.SelfID()]),
	}
}

// newCoder returns the node's coder. It asks the monitor for statuses only once it runs.
func (n *Node) newCoder() *coder.Coder {
	return coder.New(coder.Options{
		Self: n.view.SelfID(), FSM: n.fsm, Stat: n.store.Stat, Logger: n.logger,
		Statuses:  func() map[storage.NodeID]peer.Status { return n.monitor.LastStatuses() },
		Converter: &coder.Converter{Blobs: n.replicas, Receipts: n.service.Content, Propose: n.state.RunCommand},
	})
}

// runCoder converts content until ctx ends. It does not begin with the settings from before a restart.
func (n *Node) runCoder(ctx context.Context) {
	if n.awaitCurrentMetadata(ctx) {
		n.coder.Run(ctx)
	}
}
