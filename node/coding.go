package node

import (
	"context"

	"ringbin/cluster/peer"
	"ringbin/node/internal/coder"
	"ringbin/storage"
)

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

// Form returns the form of some content, or of the content that a shard belongs to, in this node's metadata.
func (n *Node) Form(cid storage.CID) (storage.Form, error) { return n.fsm.Form(cid) }

// Coding returns the progress of this node's share of the conversions between replicas and shards.
func (n *Node) Coding() coder.Status { return n.coder.Status() }
