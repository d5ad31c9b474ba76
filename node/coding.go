package node

import (
	"context"
	"math"

	"ringbin/cluster/peer"
	"ringbin/node/coder"
	"ringbin/storage"
)

// newCoder returns the node's coder. It asks the monitor for statuses only once it runs.
func (n *Node) newCoder() *coder.Coder {
	return coder.New(coder.Options{
		Self: n.selfID(), FSM: n.fsm, Stat: n.store.Stat, Logger: n.logger,
		Statuses:  func() map[storage.NodeID]peer.Status { return n.monitor.lastStatuses() },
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

// EraseReplaced erases this node's replicas of coded content, without any check. It is for tests.
func (n *Node) EraseReplaced() error {
	held, err := n.store.List(nil, math.MaxInt)
	for i := 0; err == nil && i < len(held); i++ {
		var standings []storage.Standing
		if standings, err = n.Standings([]storage.CID{held[i].CID}); err == nil && standings[0].Replaced && !held[i].CID.IsShard() && n.fsm.WantedScheme(held[i].CID).IsCoded() {
			_, err = n.store.Erase(held[i].CID, math.MaxUint64)
		}
	}
	return err
}
