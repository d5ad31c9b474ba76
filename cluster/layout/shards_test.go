package layout

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

func ringWithShards(t rapid.TB, cur *storage.Ring, nodes []storage.RingNode) *storage.Ring {
	t.Helper()
	return ringForParity(t, cur, nodes, storage.Scheme33.Parity())
}

func ringForParity(t rapid.TB, cur *storage.Ring, nodes []storage.RingNode, parity int) *storage.Ring {
	t.Helper()
	ring, err := ComputeRing(cur, nodes, min(3, countEligible(nodes)))
	if err == nil {
		PlaceShards(cur, &ring, parity)
		err = ring.Validate()
	}
	if err != nil || !ring.HasShardPlaces() {
		t.Fatalf("the ring lacks places, or is invalid: %v", err)
	}
	if !KeepsShardLimits(&ring, parity) { // the leader would propose rings for ever
		t.Fatalf("the ring exceeds its own limits")
	}
	return &ring
}

// nodesInZones returns a node for each letter of `zones`; '.' means no zone.
func nodesInZones(zones string) (nodes []storage.RingNode) {
	for i, zone := range zones {
		nodes = append(nodes, storage.RingNode{ID: nodeID(i), Incarnation: 1, Capacity: 100})
		if zone != '.' {
			nodes[i].Zone = string(zone)
		}
	}
	return nodes
}

// mostTogether returns the most shards of one partition whose owners have the same value of `by`.
func mostTogether(ring *storage.Ring, by func(storage.RingNode) string) (most int) {
	for p := range storage.Partitions {
		together := map[string]int{}
		for _, o := range ring.ShardOwners(p) {
			together[by(o)]++
			most = max(most, together[by(o)])
		}
	}
	return most
}

func idOf(n storage.RingNode) string { return string(n.ID) }

func TestShardsAreSpreadOverZonesThenNodes(t *testing.T) {
	t.Parallel()
	for zones, want := range map[string][2]int{
		".": {6, 6}, "..": {3, 3}, "...": {2, 2}, "....": {2, 2}, "......": {1, 1}, "aabb": {3, 2}, "aabbcc": {2, 1}, "aaaabc": {2, 2}, "aabbcd": {2, 1},
	} {
		ring := ringWithShards(t, nil, nodesInZones(zones))
		if got := [2]int{mostTogether(ring, storage.RingNode.Domain), mostTogether(ring, idOf)}; got != want {
			t.Errorf("%s: the most shards in a zone and on a node are %v, want %v", zones, got, want)
		}
	}
}

func TestNoNodeGetsMoreShardsThanContentCanLose(t *testing.T) {
	t.Parallel()
	for zones, want := range map[string][2]int{"aab": {4, 2}, "aa.": {4, 2}, "aaab": {4, 2}, "aabb": {3, 2}, "aaa": {6, 2}, "ab": {3, 3}} {
		even := ringWithShards(t, nil, nodesInZones(zones))
		ring := ringForParity(t, even, nodesInZones(zones), 2)
		if got := [2]int{mostTogether(ring, storage.RingNode.Domain), mostTogether(ring, idOf)}; got != want {
			t.Errorf("%s: the most shards in a zone and on a node are %v, want %v", zones, got, want)
		}
		if differs := want[0] == 4; KeepsShardLimits(even, 2) == differs || KeepsShardLimits(ring, 3) == differs {
			t.Errorf("%s: a change of the parity must call for new places: %t", zones, differs)
		}
	}
}

// TestShardsMoveNoMoreThanNeeded grows a cluster and shrinks it again. Only the share of the node that joins or leaves
// may move, and each node has within a quarter of the mean number of data shards, which serve the reads.
func TestShardsMoveNoMoreThanNeeded(t *testing.T) {
	t.Parallel()
	const all = storage.Partitions * storage.ShardCount
	cur := ringWithShards(t, nil, nodesInZones("."))
	for _, n := range []int{2, 3, 4, 5, 6, 7, 7, 6, 5, 4, 3} {
		next := ringWithShards(t, cur, nodesInZones("......."[:n]))
		moved, data := 0, make([]int, n)
		for p := range storage.Partitions {
			moved += len(cur.NewShardOwners(next, p))
			for _, at := range next.Shards[p][:4] {
				data[at]++
			}
		}
		most := divideUp(all, max(n, len(cur.Nodes)))
		if n == len(cur.Nodes) {
			most = 0
		}
		if moved > most {
			t.Errorf("from %d to %d nodes, %d shards move, want at most %d", len(cur.Nodes), n, moved, most)
		}
		if mean := 4 * storage.Partitions / n; slices.Max(data) > mean*5/4 || slices.Min(data) < mean*3/4 {
			t.Errorf("%d nodes have %v data shards", n, data)
		}
		for _, node := range next.Nodes {
			if load := next.CountShards(node.ID); load != all/n && load != divideUp(all, n) {
				t.Errorf("one of %d nodes has %d shards", n, load)
			}
		}
		cur = next
	}
}

func TestShardsOfAnyNodesKeepTheirLimits(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		nodes := drawNodes(rt, []string{"", "", "a", "b", "c"}, rapid.SampledFrom([]uint64{0, 1, 100, 100, 400, 1 << 60}))
		if countEligible(nodes) == 0 {
			return
		}
		ring, domains := ringWithShards(rt, nil, nodes), map[string]bool{}
		for _, n := range nodes {
			if n.Capacity > 0 {
				domains[n.Domain()] = true
			} else if ring.Stores(n.ID) {
				rt.Fatalf("%s has no capacity, and owns blobs", n.ID)
			}
		}
		if most := mostTogether(ring, storage.RingNode.Domain); most > divideUp(storage.ShardCount, len(domains)) {
			rt.Fatalf("one of %d zones has %d shards of a partition", len(domains), most)
		}
		if most := mostTogether(ringForParity(rt, ring, nodes, 2), idOf); most > max(2, divideUp(storage.ShardCount, countEligible(nodes))) {
			rt.Fatalf("one of %d nodes has %d shards of a partition", countEligible(nodes), most)
		}
	})
}
