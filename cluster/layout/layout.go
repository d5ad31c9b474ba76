// Package layout determines which members of a cluster own each partition, and how many members
// vote. The results of its functions depend only on their arguments.
package layout

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"

	"ringbin/storage"
)

// votersMax is the maximum number of voters. Five voters survive the loss of two, and more voters
// would make writes slower.
const votersMax = 5

// VoterTarget returns how many nodes of a cluster should be Raft voters: all of up to three nodes, three
// of four, and five of five or more. In a cluster of two nodes both vote, because neither can know
// whether the other one is dead or only unreachable.
func VoterTarget(nodes int) int {
	switch {
	case nodes <= 3:
		return nodes
	case nodes < votersMax:
		return 3
	}
	return votersMax
}

// CountMoves counts the partition copies that must move to another node when ring b replaces ring
// a. A node that has lost its blobs has a new incarnation, and counts as another node.
func CountMoves(a, b *storage.Ring) int {
	moved := 0
	for p := range storage.Partitions {
		had := a.PartitionOwners(p)
		for _, o := range b.PartitionOwners(p) {
			if !slices.ContainsFunc(had, o.IsSame) {
				moved++
			}
		}
	}
	return moved
}

// ComputeRing computes the ring that follows cur, with these nodes and the given number of copies
// of each partition. For the first ring, cur is nil. The error is KindInvalid if there are fewer
// nodes with capacity than copies.
//
// The owners of a partition are distinct nodes. They are in distinct zones if there are enough
// zones. A node without a zone counts as a zone of its own. Each node's load is within one
// partition of its share by capacity, as far as zones and the limit of one copy per node allow.
// Among all such rings, ComputeRing returns one that moves the fewest copies. The same input always
// gives the same ring.
func ComputeRing(cur *storage.Ring, nodes []storage.RingNode, copies int) (storage.Ring, error) {
	return ComputeRingAfter(cur, nil, nodes, copies)
}

// ComputeRingAfter is like [ComputeRing] after the change to the ring `abandoned`, which may be nil, was cancelled. Among
// the rings that move the fewest copies, it returns one that keeps the most of that ring's owners, because they
// have already fetched some of the content.
func ComputeRingAfter(cur, abandoned *storage.Ring, nodes []storage.RingNode, copies int) (storage.Ring, error) {
	const op = "layout.ComputeRing"
	nodes = slices.Clone(nodes)
	slices.SortFunc(nodes, func(a, b storage.RingNode) int { return cmp.Compare(a.ID, b.ID) })
	eligible := slices.Clone(nodes)
	eligible = slices.DeleteFunc(eligible, func(n storage.RingNode) bool { return n.Capacity == 0 })
	if copies < 1 || copies > len(eligible) {
		return storage.Ring{}, storage.E(op, storage.KindInvalid, fmt.Errorf("%d copies on %d nodes", copies, len(eligible)))
	}
	eligible = scaleCapacities(eligible)
	z := newZones(eligible, copies)
	quota := z.quotas(eligible, copies, slices.Repeat([]int{1}, len(eligible)), replicasPerNode(cur, eligible))
	owners := assignPartitions(eligible, z, quota, copies, keepableOwners(cur, eligible), keepableOwners(abandoned, eligible))
	ring := storage.Ring{Version: 1, R: copies, W: storage.QuorumFor(copies), Nodes: nodes, Owners: make([][]uint16, storage.Partitions)}
	if cur != nil {
		ring.Version = cur.Version + 1
	}
	index := make([]uint16, len(eligible))
	for i, n := range eligible {
		at, _ := slices.BinarySearchFunc(nodes, n, func(a, b storage.RingNode) int { return cmp.Compare(a.ID, b.ID) })
		index[i] = uint16(at)
	}
	for p, own := range owners {
		slices.SortFunc(own, func(a, b int) int { return cmp.Compare(ownerRank(p, eligible[a].ID), ownerRank(p, eligible[b].ID)) })
		for _, i := range own {
			ring.Owners[p] = append(ring.Owners[p], index[i])
		}
	}
	if err := ring.Validate(); err != nil {
		return storage.Ring{}, storage.E(op, storage.KindInternal, err)
	}
	return ring, nil
}

// ownerRank returns the sort key of a node among the owners of partition p. It is a hash, so each node comes
// first in about the same number of partitions. The order of two owners does not depend on the other nodes.
func ownerRank(p int, id storage.NodeID) uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprintf(h, "%d/%s", p, id) // never fails
	// The last bytes hardly change FNV's high bits, so mix the bits.
	v := h.Sum64()
	v = (v ^ v>>33) * 0xff51afd7ed558ccd
	v = (v ^ v>>33) * 0xc4ceb9fe1a85ec53
	return v ^ v>>33
}

// zones groups the nodes that have capacity by zone (failure domain).
type zones struct {
	of  []int   // zone of each node
	in  [][]int // nodes of each zone
	cap int     // copies of one partition that a zone may hold
}

func newZones(nodes []storage.RingNode, copies int) zones {
	z := zones{of: make([]int, len(nodes))}
	known := map[string]int{}
	for i, n := range nodes {
		at, ok := known[n.Domain()]
		if !ok {
			at = len(z.in)
			known[n.Domain()] = at
			z.in = append(z.in, nil)
		}
		z.of[i] = at
		z.in[at] = append(z.in[at], i)
	}
	// Find the smallest z.cap (copies of a partition per zone) that leaves room for all copies.
	// A zone with fewer nodes than z.cap holds only one copy per node.
	for z.cap = 1; ; z.cap++ {
		room := 0
		for _, in := range z.in {
			room += min(z.cap, len(in))
		}
		if room >= copies {
			return z
		}
	}
}

// quotas returns how many partition copies or shards each node should store. It divides them by capacity, first among
// the zones, then among the nodes of each zone. Node n may hold perNode[n] of one partition, and holds load[n] now.
func (z zones) quotas(nodes []storage.RingNode, copies int, perNode, load []int) []int {
	weights := make([]uint64, len(z.in))
	limits := make([]int, len(z.in))
	held := make([]int, len(z.in))
	for i, in := range z.in {
		for _, n := range in {
			weights[i] += nodes[n].Capacity
			held[i] += load[n]
			limits[i] += perNode[n]
		}
		limits[i] = storage.Partitions * min(z.cap, limits[i])
	}
	quota := make([]int, len(nodes))
	for i, total := range apportion(storage.Partitions*copies, weights, limits, held) {
		in := z.in[i]
		w, l, h := make([]uint64, len(in)), make([]int, len(in)), make([]int, len(in))
		for j, n := range in {
			w[j], l[j], h[j] = nodes[n].Capacity, storage.Partitions*perNode[n], load[n]
		}
		for j, q := range apportion(total, w, l, h) {
			quota[in[j]] = q
		}
	}
	return quota
}

// apportion divides total copies among nodes or zones in proportion to weights. Share i is at most limits[i].
// held[i] is the number of copies that i stores now. Fractional shares are rounded up or down; those that
// held exceeds the most are rounded up first, so that fewer copies move.
func apportion(total int, weights []uint64, limits, held []int) []int {
	out := make([]int, len(weights))
	open := make([]int, 0, len(weights))
	for i := range weights {
		open = append(open, i)
	}
	left := total
	for changed := true; changed; {
		changed = false
		sum := totalWeight(weights, open)
		for _, i := range open {
			if mulDiv(left, weights[i], sum) >= limits[i] {
				out[i] = limits[i]
				left -= limits[i]
				open = slices.DeleteFunc(open, func(j int) bool { return j == i })
				changed = true
				break
			}
		}
	}
	sum := totalWeight(weights, open)
	rest := left
	for _, i := range open {
		out[i] = mulDiv(left, weights[i], sum)
		rest -= out[i]
	}
	slices.SortStableFunc(open, func(a, b int) int { return cmp.Compare(held[b]-out[b], held[a]-out[a]) })
	for _, i := range open {
		// A share that is a whole number is not rounded up.
		if rest > 0 && out[i] < limits[i] && hasFractionalShare(left, weights[i], sum) {
			out[i]++
			rest--
		}
	}
	for _, i := range open {
		if rest > 0 && out[i] < limits[i] {
			out[i]++
			rest--
		}
	}
	return out
}

func totalWeight(weights []uint64, of []int) uint64 {
	var sum uint64
	for _, i := range of {
		sum += weights[i]
	}
	return sum
}

// mulDiv returns total*weight/sum, rounded down. Weights are at most weightMax,
// so the product does not overflow.
func mulDiv(total int, weight, sum uint64) int {
	if sum == 0 {
		return 0
	}
	return int(uint64(total) * weight / sum)
}

func hasFractionalShare(total int, weight, sum uint64) bool {
	return sum != 0 && uint64(total)*weight%sum != 0
}

// weightMax is the largest weight (scaled capacity) of a node, so that products in mulDiv do not
// overflow. Even in the largest ring, the sum of all weights times the number of copies stays below 2^63.
const weightMax = 1 << 32

// scaleCapacities returns the nodes with their capacities divided by a common factor, so that none exceeds
// weightMax. Proportions stay the same, and a capacity above 0 stays above 0.
func scaleCapacities(nodes []storage.RingNode) []storage.RingNode {
	largest := uint64(0)
	for _, n := range nodes {
		largest = max(largest, n.Capacity)
	}
	shift := 0
	for largest>>shift > weightMax {
		shift++
	}
	nodes = slices.Clone(nodes)
	for i := range nodes {
		nodes[i].Capacity = max(1, nodes[i].Capacity>>shift)
	}
	return nodes
}

// replicasPerNode counts the copies of partitions that the ring cur assigns to each node.
func replicasPerNode(cur *storage.Ring, nodes []storage.RingNode) []int {
	load := make([]int, len(nodes))
	for _, own := range keepableOwners(cur, nodes) {
		for _, n := range own {
			load[n]++
		}
	}
	return load
}

// keepableOwners returns, for each partition, the current owners whose copies can stay, as indexes into
// `nodes`. An owner in the ring `cur` qualifies if it is still in `nodes` and has not lost its blobs.
func keepableOwners(cur *storage.Ring, nodes []storage.RingNode) [][]int {
	keep := make([][]int, storage.Partitions)
	if cur == nil {
		return keep
	}
	at := make(map[storage.NodeID]int, len(nodes))
	for i, n := range nodes {
		at[n.ID] = i
	}
	for p := range keep {
		for _, o := range cur.PartitionOwners(p) {
			if i, ok := at[o.ID]; ok && nodes[i].Incarnation == o.Incarnation {
				keep[p] = append(keep[p], i)
			}
		}
	}
	return keep
}
