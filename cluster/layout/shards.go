package layout

import (
	"slices"

	"ringbin/storage"
)

// crowdingCost is the cost of each further shard of a partition in a zone or on a node, where a move costs 1. It exceeds
// the cost of moving all of the partition's shards, so spreading them comes first.
const crowdingCost = storage.ShardCount + 1

// PlaceShards fills in ring.Shards. The argument `ring` is the result of [ComputeRing] for cur, which may be nil.
//
// No zone gets more of a partition's shards than an even split over the zones requires, and no node more than an even
// split within its zone. The exception is that no node gets more shards than the stored content can lose, `parity`, if
// there are enough nodes. Within these limits, each node's load follows its capacity. Among all such tables,
// PlaceShards returns one that spreads the shards the widest, and then moves the fewest.
func PlaceShards(cur, ring *storage.Ring, parity int) {
	nodes := scaleCapacities(storageNodes(ring))
	z, perNode := shardLimits(nodes, parity)
	keep, load := keepableShards(cur, nodes), make([]int, len(nodes))
	for _, n := range slices.Concat(keep...) {
		if n != nowhere {
			load[n]++
		}
	}
	chosen := assignShards(z, perNode, z.quotas(nodes, storage.ShardCount, perNode, load), keep)
	ring.Shards = make([][]uint16, storage.Partitions)
	for p := range ring.Shards {
		for _, n := range orderShards(chosen[p], keep[p], p/len(nodes)) {
			ring.Shards[p] = append(ring.Shards[p], uint16(slices.IndexFunc(ring.Nodes, nodes[n].IsSame)))
		}
	}
}

func storageNodes(ring *storage.Ring) []storage.RingNode {
	return slices.DeleteFunc(slices.Clone(ring.Nodes), func(n storage.RingNode) bool { return n.Capacity == 0 })
}

// shardLimits returns how many shards of one partition each zone and each node may hold.
func shardLimits(nodes []storage.RingNode, parity int) (z zones, perNode []int) {
	z, perNode = newZones(nodes, 1), make([]int, len(nodes))
	most := max(parity, divideUp(storage.ShardCount, len(nodes)))
	for z.cap = ShardsPerZone(nodes); ; z.cap++ { // ends, because `most` on every node is enough
		room := 0
		for _, in := range z.in {
			each := min(most, divideUp(z.cap, len(in)))
			for _, n := range in {
				perNode[n] = each
			}
			room += min(z.cap, each*len(in))
		}
		if room >= storage.ShardCount {
			return z, perNode
		}
	}
}

// KeepsShardLimits reports whether the places of a finished ring are within the limits of [PlaceShards]. They may not be
// if they were chosen for another parity, or by version 1.2.0.
func KeepsShardLimits(ring *storage.Ring, parity int) bool {
	nodes := storageNodes(ring)
	z, perNode := shardLimits(nodes, parity)
	onNode, inZone := make([]int, len(nodes)), make([]int, len(z.in))
	for _, owners := range keepableShards(ring, nodes) {
		clear(onNode)
		clear(inZone)
		for _, n := range owners {
			if n == nowhere {
				return false
			}
			onNode[n]++
			if inZone[z.of[n]]++; onNode[n] > perNode[n] || inZone[z.of[n]] > z.cap {
				return false
			}
		}
	}
	return true
}

func divideUp(a, b int) int { return (a + b - 1) / b }

// nowhere stands for the owner of a shard that cannot stay where it is.
const nowhere = -1

// keepableShards is like keepableOwners for shards. It has an entry for each shard of each partition.
func keepableShards(cur *storage.Ring, nodes []storage.RingNode) [][]int {
	keep := make([][]int, storage.Partitions)
	for p := range keep {
		keep[p] = slices.Repeat([]int{nowhere}, storage.ShardCount)
		if cur != nil {
			for i, o := range cur.ShardOwners(p) {
				keep[p][i] = slices.IndexFunc(nodes, o.IsSame)
			}
		}
	}
	return keep
}

// assignShards returns the nodes that store the shards of each partition; a node appears once for each of its shards.
// The graph is that of assignPartitions, with one edge for each shard that a zone or node may hold.
func assignShards(z zones, perNode, quota []int, keep [][]int) [][]int {
	type place struct{ edge, node int }
	g := &flow{}
	source, sink := g.addVertex(), g.addVertex()
	atNode := make([]int, len(quota))
	for n := range atNode {
		atNode[n] = g.addVertex()
		g.addEdge(atNode[n], sink, quota[n], 0)
	}
	places := make([][]place, storage.Partitions)
	for p := range places {
		atPart, atZone := g.addVertex(), make([]int, len(z.in))
		g.addEdge(source, atPart, storage.ShardCount, 0)
		for zone := range atZone {
			atZone[zone] = g.addVertex()
			for nth := range z.cap {
				g.addEdge(atPart, atZone[zone], 1, nth*crowdingCost)
			}
		}
		for i := range atNode {
			n := (i + p) % len(atNode) // so that every node gets data shards, which serve the reads
			for nth := range perNode[n] {
				cost := nth * crowdingCost
				if nth >= count(keep[p], n) {
					cost++
				}
				places[p] = append(places[p], place{g.addEdge(atZone[z.of[n]], atNode[n], 1, cost), n})
			}
		}
	}
	for g.pushMinCostFlow(source, sink) {
	}
	chosen := make([][]int, storage.Partitions)
	for p := range places {
		for _, at := range places[p] {
			if g.cap[at.edge] == 0 {
				chosen[p] = append(chosen[p], at.node)
			}
		}
	}
	return chosen
}

func count(nodes []int, node int) (n int) {
	for _, other := range nodes {
		if other == node {
			n++
		}
	}
	return n
}

// orderShards returns the chosen nodes by the index of their shard. A shard that can stay on its node does. The search
// for those begins at the index `first`, so that over all partitions a node gives up data and parity shards alike.
func orderShards(chosen, keep []int, first int) []int {
	owners := slices.Repeat([]int{nowhere}, storage.ShardCount)
	for step := range owners {
		i := (first + step) % len(owners)
		if at := slices.Index(chosen, keep[i]); at >= 0 {
			owners[i], chosen = keep[i], slices.Delete(chosen, at, at+1)
		}
	}
	for i := range owners {
		if owners[i] == nowhere {
			owners[i], chosen = chosen[0], chosen[1:]
		}
	}
	return owners
}
