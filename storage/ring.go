package storage

import (
	"cmp"
	"crypto/sha512"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// NodeID names a member of the cluster. It is random, created together with the node's Raft
// directory, and never reused (invariant I15).
type NodeID string

// Partitions is the number of equal ranges into which the hash space is divided. Stored data
// depends on the number, so it never changes.
const Partitions = 1024

// OwnersMax is the maximum number of copies of each blob.
const OwnersMax = 7

// Partition returns the partition of content: the first ten bits of its SHA-512.
func (c CID) Partition() int { return PartitionOf(c.Digest()) }

// PartitionOf returns the partition of the content that has this SHA-512.
func PartitionOf(digest [sha512.Size]byte) int { return int(binary.BigEndian.Uint16(digest[:2]) >> 6) }

// DefaultCapacity is the default weight of a node. A node's share of the stored bytes is proportional to its weight.
const DefaultCapacity = 100

// RingNode is a node's entry in a ring.
type RingNode struct {
	ID          NodeID `cbor:"1,keyasint"`
	Incarnation uint64 `cbor:"2,keyasint"` // raised when the node has lost its blobs
	Zone        string `cbor:"3,keyasint,omitempty"`
	Capacity    uint64 `cbor:"4,keyasint"` // relative share of the bytes; 0: owns nothing
}

// Ring assigns the partitions to their owners, the nodes that store the blobs. The cluster agrees
// on it through Raft: one proposer computes it, and every other node only validates it (invariant
// I11).
type Ring struct {
	Version uint64     `cbor:"1,keyasint"`
	R       int        `cbor:"2,keyasint"` // copies wanted
	W       int        `cbor:"3,keyasint"` // copies fsynced before a put is acknowledged
	Nodes   []RingNode `cbor:"4,keyasint"` // sorted by ID
	Owners  [][]uint16 `cbor:"5,keyasint"` // for each partition, R indexes into Nodes, first owner first
	// Shards has six indexes into Nodes for each partition, one for each shard. A node may appear more than once.
	// It is empty unless content may be coded. While it is being added or dropped, single rows may be empty.
	Shards [][]uint16 `cbor:"6,keyasint,omitempty"`
}

// During a ring change, the partitions switch to their new owners one by one, as soon as those are ready. So
// the number of owners may differ between partitions. Code that needs a quorum must therefore call
// [Ring.WriteQuorum], and must not use the fields R or W. Also, a node that has lost its blobs may be in
// Ring.Nodes twice: with its old and its new incarnation number.

// WriteQuorum returns how many owners of a CID's partition must have stored a
// blob before its put succeeds. For a shard that is 1, even if the ring has no place for it.
func (r *Ring) WriteQuorum(c CID) int { return QuorumFor(len(r.placesOf(c))) }

// placesOf returns the owners of a blob as indexes into Nodes. A shard has one owner, or none.
func (r *Ring) placesOf(c CID) []uint16 {
	if !c.IsShard() {
		return r.Owners[c.Partition()]
	}
	if places := r.shardPlaces(c.Partition()); len(places) > 0 {
		return places[c.ShardIndex():][:1]
	}
	return nil
}

// SameOwners reports whether a partition has the same owners in two rings, in any order. A node
// that has lost its blobs has a new incarnation, and counts as another owner. No shard may have to move.
func (r *Ring) SameOwners(o *Ring, p int) bool {
	if len(r.Owners[p]) != len(o.Owners[p]) || len(r.NewShardOwners(o, p)) > 0 {
		return false
	}
	for _, n := range r.Owners[p] {
		if !o.isOwnedBy(p, r.Nodes[n]) {
			return false
		}
	}
	return true
}

// isOwnedBy reports whether a partition has an owner with the ID and the incarnation of the given node.
func (r *Ring) isOwnedBy(p int, by RingNode) bool {
	return slices.ContainsFunc(r.Owners[p], func(n uint16) bool { return r.Nodes[n].IsSame(by) })
}

// OwnsPartition reports whether partition p has an owner with this node id and incarnation. A
// node's incarnation number changes when the node loses its blobs.
func (r *Ring) OwnsPartition(p int, id NodeID, incarnation uint64) bool {
	return r.isOwnedBy(p, RingNode{ID: id, Incarnation: incarnation})
}

// CountPartitions returns the number of partitions that a node owns. It matches the node by id alone, and
// ignores RingNode.Incarnation. It returns 0 if r is nil.
func (r *Ring) CountPartitions(id NodeID) int {
	if r == nil {
		return 0
	}
	places := 0
	for _, owners := range r.Owners {
		if slices.ContainsFunc(owners, func(n uint16) bool { return r.Nodes[n].ID == id }) {
			places++
		}
	}
	return places
}

// QuorumFor returns the write quorum W for R copies: R/2+1. For R > 1, an acknowledged blob
// survives the loss of one copy.
func QuorumFor(r int) int {
	return r/2 + 1
}

// OwnersOf returns the nodes that should store a CID's blob, in the order in which the ring lists them.
func (r *Ring) OwnersOf(c CID) []RingNode { return r.nodesAt(r.placesOf(c)) }

// PartitionOwners returns the nodes that should store a partition, in the order in which the ring lists them.
func (r *Ring) PartitionOwners(p int) []RingNode { return r.nodesAt(r.Owners[p]) }

func (r *Ring) nodesAt(places []uint16) []RingNode {
	owners := make([]RingNode, len(places))
	for i, n := range places {
		owners[i] = r.Nodes[n]
	}
	return owners
}

// CountOwners returns the number of owners of a CID's partition for which the callback returns
// true.
func (r *Ring) CountOwners(c CID, counts func(RingNode) bool) int {
	n := 0
	for _, i := range r.placesOf(c) {
		if counts(r.Nodes[i]) {
			n++
		}
	}
	return n
}

// Owns reports whether the node owns the CID's partition.
func (r *Ring) Owns(id NodeID, c CID) bool {
	return r.CountOwners(c, func(n RingNode) bool { return n.ID == id }) > 0
}

// Node returns the node's entry in the ring.
func (r *Ring) Node(id NodeID) (RingNode, bool) {
	i, ok := slices.BinarySearchFunc(r.Nodes, id, func(n RingNode, id NodeID) int { return cmp.Compare(n.ID, id) })
	if !ok {
		return RingNode{}, false
	}
	return r.Nodes[i], true
}

// Validate checks the rules that every ring must follow. It does not judge how well the ring
// balances the load; that is up to its proposer.
func (r *Ring) Validate() error {
	switch {
	case r.Version == 0:
		return errors.New("ring: version 0")
	case r.R < 1 || r.R > OwnersMax:
		return fmt.Errorf("ring: R is %d", r.R)
	case r.W != QuorumFor(r.R):
		return fmt.Errorf("ring: W is %d for R %d", r.W, r.R)
	case len(r.Owners) != Partitions:
		return fmt.Errorf("ring: %d partitions", len(r.Owners))
	case len(r.Nodes) < r.R || len(r.Nodes) > 1<<16:
		return fmt.Errorf("ring: %d nodes for %d copies", len(r.Nodes), r.R)
	}
	for i, n := range r.Nodes {
		if n.ID == "" || i > 0 && r.Nodes[i-1].ID >= n.ID {
			return fmt.Errorf("ring: nodes are not sorted and distinct at %d", i)
		}
	}
	for p, owners := range r.Owners {
		if len(owners) != r.R {
			return fmt.Errorf("ring: partition %d has %d owners", p, len(owners))
		}
	}
	return r.ValidatePlaces()
}

// ValidatePlaces checks the rules that also hold for a ring that is half-way through a change. Its partitions can have
// different numbers of owners, and it can list two incarnations of a node.
func (r *Ring) ValidatePlaces() error {
	if len(r.Owners) != Partitions {
		return fmt.Errorf("ring: %d partitions", len(r.Owners))
	}
	for p, owners := range r.Owners {
		if len(owners) < 1 || len(owners) > OwnersMax {
			return fmt.Errorf("ring: partition %d has %d owners", p, len(owners))
		}
		for i, n := range owners {
			if int(n) >= len(r.Nodes) || slices.Contains(owners[:i], n) {
				return fmt.Errorf("ring: partition %d: owner %d is unknown or twice", p, n)
			}
		}
	}
	return r.validateShards()
}

// Receipt is an owner's confirmation that it stores a blob. The owner gives it after its own fsync
// (invariant I3).
type Receipt struct {
	Node        NodeID `cbor:"1,keyasint"`
	Incarnation uint64 `cbor:"2,keyasint"`
	CID         CID    `cbor:"3,keyasint"`
	// Generation is the last Raft index that the node had applied when it received or confirmed the blob.
	// The receipt is invalid if a command to erase the blob (meta.Condemn) has a higher index.
	Generation uint64 `cbor:"4,keyasint"`
	// Time is when the node received or confirmed the blob, in Unix milliseconds on the cluster's monotonic clock.
	Time int64 `cbor:"5,keyasint"`
	// RingVersion is the version of the newest ring that the owner knew.
	RingVersion uint64 `cbor:"6,keyasint"`
}
