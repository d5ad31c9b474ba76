package storage

import (
	"fmt"
	"slices"
)

// IsSame reports whether two entries are the same node with the same blobs.
func (n RingNode) IsSame(o RingNode) bool { return n.ID == o.ID && n.Incarnation == o.Incarnation }

// Domain returns the name of the node's failure domain: its zone, or the node itself if it has none.
func (n RingNode) Domain() string {
	if n.Zone == "" {
		return "node " + string(n.ID)
	}
	return "zone " + n.Zone
}

// shardPlaces returns the row of Shards for a partition, or nil.
func (r *Ring) shardPlaces(p int) []uint16 {
	if len(r.Shards) == 0 {
		return nil
	}
	return r.Shards[p]
}

// ShardOwners returns the nodes that should store the shards of a partition, by the index of the shard. The result is
// empty if the ring has no places for them.
func (r *Ring) ShardOwners(p int) []RingNode { return r.nodesAt(r.shardPlaces(p)) }

// HasShardPlaces reports whether the ring has places for the shards of every partition. It is false if r is nil.
func (r *Ring) HasShardPlaces() bool {
	return r != nil && len(r.Shards) > 0 && !slices.ContainsFunc(r.Shards, func(places []uint16) bool { return len(places) == 0 })
}

// NewShardOwners returns the nodes that must fetch a shard of partition p when the ring `next` replaces r. There are
// none if either ring has no places for the partition's shards, because it then has no coded content.
func (r *Ring) NewShardOwners(next *Ring, p int) (nodes []RingNode) {
	was := r.shardPlaces(p)
	for i, n := range next.shardPlaces(p) {
		if len(was) > 0 && !r.Nodes[was[i]].IsSame(next.Nodes[n]) {
			nodes = append(nodes, next.Nodes[n])
		}
	}
	return nodes
}

// CountShards returns how many shards a node owns, with one content in each partition. Like [Ring.CountPartitions],
// it matches the node by id alone, and returns 0 if r is nil.
func (r *Ring) CountShards(id NodeID) (shards int) {
	if r == nil {
		return 0
	}
	for _, places := range r.Shards {
		for _, n := range places {
			if r.Nodes[n].ID == id {
				shards++
			}
		}
	}
	return shards
}

// Stores reports whether a node owns any replica or shard.
func (r *Ring) Stores(id NodeID) bool { return r.CountPartitions(id) > 0 || r.CountShards(id) > 0 }

// Protects reports whether content of partition p that is coded with a scheme survives the loss of any one
// failure domain (invariant I17).
func (r *Ring) Protects(p int, s Scheme) bool {
	places := r.shardPlaces(p)
	for _, n := range places {
		node, together := r.Nodes[n], 0
		for _, other := range places {
			if other == n || node.Zone != "" && r.Nodes[other].Zone == node.Zone || r.Nodes[other].ID == node.ID {
				together++
			}
		}
		if together > s.Parity() {
			return false
		}
	}
	return len(places) > 0
}

// HasEnoughOf reports whether the owners in r hold enough of a form for a new reference: a write quorum of replicas, or
// as many shards as reproduce the content.
func (r *Ring) HasEnoughOf(form Form, holds func(owner RingNode, blob CID) bool) bool {
	held := 0
	for _, name := range form.Blobs() {
		held += r.CountOwners(name, func(o RingNode) bool { return holds(o, name) })
	}

	if form.Scheme.IsCoded() {
		return held >= form.Scheme.Data()
	}
	return held >= r.WriteQuorum(form.Content)
}

// validateShards is the part of [Ring.Validate] for Shards.
func (r *Ring) validateShards() error {
	if len(r.Shards) != 0 && len(r.Shards) != Partitions {
		return fmt.Errorf("ring: places for the shards of %d partitions", len(r.Shards))
	}
	for p, places := range r.Shards {
		if len(places) != 0 && (len(places) != ShardCount || int(slices.Max(places)) >= len(r.Nodes)) {
			return fmt.Errorf("ring: partition %d has the places %v for its shards", p, places)
		}
	}
	return nil
}
