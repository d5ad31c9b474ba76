package node

import (
	"context"
	"math"

	"ringbin/cluster/layout"
	"ringbin/node/coder"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func (n *Node) newConverter() *coder.Converter {
	return &coder.Converter{Blobs: n.replicas, Receipts: n.service.Content, Propose: n.state.RunCommand}
}

// Form returns the form of some content, or of the content that a shard belongs to, in this node's metadata.
func (n *Node) Form(cid storage.CID) (storage.Form, error) { return n.fsm.Form(cid) }

// PlaceShards proposes a ring with places for shards, unless the current one has them. It is for tests.
func (n *Node) PlaceShards(ctx context.Context) error {
	cur, _ := n.fsm.Ring()
	if cur.HasShardPlaces() {
		return nil
	}
	ring := *cur
	ring.Version++
	layout.PlaceShards(cur, &ring)
	return n.state.RunCommand(ctx, meta.SetRing{From: cur.Version, Ring: ring})
}

// Convert gives all large content a scheme. It is for tests.
func (n *Node) Convert(ctx context.Context, to storage.Scheme) error {
	forms, err := n.fsm.CodableContent(nil, math.MaxInt, n.fsm.Times().Settled)
	for i := 0; err == nil && i < len(forms); i++ {
		if forms[i].Scheme != to {
			err = n.newConverter().Convert(ctx, forms[i].Content, to)
		}
	}
	return err
}

// EraseReplaced erases this node's blobs that are no part of their content's form, without any check. It is for tests.
func (n *Node) EraseReplaced() error {
	held, err := n.store.List(nil, math.MaxInt)
	for i := 0; err == nil && i < len(held); i++ {
		var standings []storage.Standing
		if standings, err = n.Standings([]storage.CID{held[i].CID}); err == nil && standings[0].Replaced {
			_, err = n.store.Erase(held[i].CID, math.MaxUint64)
		}
	}
	return err
}
