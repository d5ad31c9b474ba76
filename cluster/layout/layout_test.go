package layout

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

func TestVoterTarget(t *testing.T) {
	t.Parallel()
	for nodes, want := range []int{0, 1, 2, 3, 3, 5, 5, 5, 5} {
		if got := VoterTarget(nodes); got != want {
			t.Errorf("VoterTarget(%d) = %d, want %d", nodes, got, want)
		}
	}
}

// drawNodes returns nodes in random order. There are few of them, since each
// ring takes a while to compute.
func drawNodes(rt *rapid.T, zones []string, capacity *rapid.Generator[uint64]) []storage.RingNode {
	n := rapid.IntRange(1, 7).Draw(rt, "nodes")
	nodes := make([]storage.RingNode, n)
	for i, at := range rapid.Permutation(slices.Collect(ints(n))).Draw(rt, "order") {
		nodes[at] = storage.RingNode{
			ID: nodeID(i), Incarnation: 1,
			Zone: rapid.SampledFrom(zones).Draw(rt, "zone"), Capacity: capacity.Draw(rt, "capacity"),
		}
	}
	return nodes
}

func ints(n int) func(yield func(int) bool) {
	return func(yield func(int) bool) {
		for i := range n {
			if !yield(i) {
				return
			}
		}
	}
}

func nodeID(i int) storage.NodeID { return storage.NodeID(fmt.Sprintf("node-%02d", i)) }

func countEligible(nodes []storage.RingNode) int {
	n := 0
	for _, node := range nodes {
		if node.Capacity > 0 {
			n++
		}
	}
	return n
}

// loads counts the copies on each node.
func loads(ring *storage.Ring) map[storage.NodeID]int {
	load := map[storage.NodeID]int{}
	for p := range storage.Partitions {
		for _, o := range ring.PartitionOwners(p) {
			load[o.ID]++
		}
	}
	return load
}

func mustPlace(t rapid.TB, cur *storage.Ring, nodes []storage.RingNode, copies int) *storage.Ring {
	t.Helper()
	ring, err := ComputeRing(cur, nodes, copies)
	if err != nil {
		t.Fatal(err)
	}
	if err := ring.Validate(); err != nil {
		t.Fatal(err)
	}
	return &ring
}

// checkZones fails the test if a zone has more copies of a partition than it
// needs to have for all copies to fit.
func checkZones(t rapid.TB, ring *storage.Ring) {
	t.Helper()
	size := map[string]int{}
	zoneOf := func(n storage.RingNode) string { return cmp.Or("z"+n.Zone, "z")[:1] + cmp.Or(n.Zone, "/"+string(n.ID)) }
	for _, n := range ring.Nodes {
		if n.Capacity > 0 {
			size[zoneOf(n)]++
		}
	}
	maximum := 0
	for room := 0; room < ring.R; {
		maximum++
		room = 0
		for _, n := range size {
			room += min(n, maximum)
		}
	}
	for p := range storage.Partitions {
		in := map[string]int{}
		for _, o := range ring.PartitionOwners(p) {
			if in[zoneOf(o)]++; in[zoneOf(o)] > maximum {
				t.Fatalf("partition %d has %d copies in zone %q, of at most %d", p, in[zoneOf(o)], o.Zone, maximum)
			}
		}
	}
}

// I11: a ring has distinct owners in distinct zones, whatever ring it follows.
// It places nothing on a node without capacity, and the same input gives the
// same ring.
func TestPlaceProperty(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		zones := []string{"", "a", "b", "c"}
		capacity := rapid.OneOf(rapid.Uint64Range(0, 5), rapid.SampledFrom([]uint64{0, 1 << 40, 1 << 63}))
		var cur *storage.Ring
		for step := range 2 {
			nodes := drawNodes(rt, zones, capacity)
			copies := rapid.IntRange(1, 4).Draw(rt, "copies")
			before := slices.Clone(nodes)
			if countEligible(nodes) < copies {
				if _, err := ComputeRing(cur, nodes, copies); storage.KindOf(err) != storage.KindInvalid {
					rt.Fatalf("%d copies on %d nodes: %v", copies, countEligible(nodes), err)
				}
				continue
			}
			ring := mustPlace(rt, cur, nodes, copies)
			if again := mustPlace(rt, cur, nodes, copies); !reflect.DeepEqual(ring, again) {
				rt.Fatal("the same input gives another ring")
			}
			if !slices.Equal(before, nodes) {
				rt.Fatal("the input was changed")
			}
			slices.SortFunc(before, func(a, b storage.RingNode) int { return cmp.Compare(a.ID, b.ID) })
			want := uint64(1)
			if cur != nil {
				want = cur.Version + 1
			}
			if ring.Version != want || ring.R != copies || ring.W != copies/2+1 || !slices.Equal(ring.Nodes, before) {
				rt.Fatalf("ring %d, R %d, W %d, nodes %v", ring.Version, ring.R, ring.W, ring.Nodes)
			}
			for id := range loads(ring) {
				if n, ok := ring.Node(id); !ok || n.Capacity == 0 {
					rt.Fatalf("step %d: node %+v owns something", step, n)
				}
			}
			checkZones(rt, ring)
			cur = ring
		}
	})
}

// Without zones each node's load is within one partition of its share by
// capacity, unless a share is more than one copy of every partition. A second
// ring for the same nodes moves nothing.
func TestPlaceLoad(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		nodes := drawNodes(rt, []string{""}, rapid.Uint64Range(1, 4))
		copies := rapid.IntRange(1, min(3, len(nodes))).Draw(rt, "copies")
		ring := mustPlace(rt, nil, nodes, copies)
		checkShares(rt, ring)
		again := mustPlace(rt, ring, nodes, copies)
		if n := CountMoves(ring, again); n != 0 {
			rt.Fatalf("%d places move for nothing", n)
		}
	})
}

func checkShares(t rapid.TB, ring *storage.Ring) {
	t.Helper()
	load := loads(ring)
	var sum uint64
	for _, n := range ring.Nodes {
		sum += n.Capacity
	}
	for _, n := range ring.Nodes {
		if uint64(ring.R)*n.Capacity > sum {
			return // a node can't hold its share: the others hold more
		}
	}
	for _, n := range ring.Nodes {
		total := uint64(storage.Partitions * ring.R)
		low, high := total*n.Capacity/sum, (total*n.Capacity+sum-1)/sum
		if got := uint64(load[n.ID]); got < low || got > high {
			t.Fatalf("node %s of capacity %d of %d has %d places, want %d to %d", n.ID, n.Capacity, sum, got, low, high)
		}
	}
}

// A node whose share is larger than one copy of everything holds just that, and
// the others share the rest.
func TestPlaceGiant(t *testing.T) {
	t.Parallel()
	nodes := []storage.RingNode{{ID: "a", Capacity: 1}, {ID: "b", Capacity: 1 << 30}, {ID: "c", Capacity: 1}, {ID: "d", Capacity: 2}}
	load := loads(mustPlace(t, nil, nodes, 2))
	if want := map[storage.NodeID]int{"a": 256, "b": 1024, "c": 256, "d": 512}; !reflect.DeepEqual(load, want) {
		t.Errorf("loads %v, want %v", load, want)
	}
}

func equalNodes(n int) []storage.RingNode {
	nodes := make([]storage.RingNode, n)
	for i := range nodes {
		nodes[i] = storage.RingNode{ID: nodeID(i), Incarnation: 1, Capacity: 10}
	}
	return nodes
}

// A node that joins gets its share, and nothing moves between the other nodes.
// When a node leaves, little more moves than its own copies.
func TestPlaceMovesTheFewest(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for copies := 1; copies <= 3; copies++ {
		ring := mustPlace(t, nil, equalNodes(copies), copies)
		for n := copies + 1; n <= 9; n++ {
			grown := mustPlace(t, ring, equalNodes(n), copies)
			checkShares(t, grown)
			if moved, share := CountMoves(ring, grown), loads(grown)[nodeID(n-1)]; moved != share {
				t.Errorf("%d copies: node %d takes %d places, and %d move", copies, n, share, moved)
			}
			for gone := range n {
				left := slices.Delete(equalNodes(n), gone, gone+1)
				shrunk := mustPlace(t, grown, left, copies)
				checkShares(t, shrunk)
				// Another node may already own most of these partitions, and
				// can't own them twice. Then a few more copies move, to even
				// out the loads.
				if moved, had := CountMoves(grown, shrunk), loads(grown)[nodeID(gone)]; moved < had || moved > had*5/4 {
					t.Errorf("%d copies: node %d of %d had %d places, and %d move", copies, gone, n, had, moved)
				}
			}
			ring = grown
		}
	}
}

// The same holds with zones of equal size, one copy in each.
func TestPlaceMovesTheFewestWithZones(t *testing.T) {
	t.Parallel()
	zoned := func(n int) []storage.RingNode {
		nodes := equalNodes(n)
		for i := range nodes {
			nodes[i].Zone = string(rune('a' + i%3))
		}
		return nodes
	}
	before := mustPlace(t, nil, zoned(6), 3)
	after := mustPlace(t, before, zoned(9), 3)
	joined := 0
	for i := 6; i < 9; i++ {
		joined += loads(after)[nodeID(i)]
	}
	if moved := CountMoves(before, after); moved != joined || joined < 1022 || joined > 1026 {
		t.Errorf("three nodes take %d places, and %d move", joined, moved)
	}
	checkZones(t, after)
}

// A node that lost its blobs is filled like a new one, and nothing else moves.
func TestPlaceBlankIncarnation(t *testing.T) {
	t.Parallel()
	nodes := equalNodes(5)
	before := mustPlace(t, nil, nodes, 3)
	nodes[2].Incarnation++
	after := mustPlace(t, before, nodes, 3)
	if moved, load := CountMoves(before, after), loads(after)[nodeID(2)]; moved != load {
		t.Errorf("the blank node has %d places, and %d move", load, moved)
	}
	checkShares(t, after)
}

// A higher R moves only the copies that it adds.
func TestPlaceMoreCopies(t *testing.T) {
	t.Parallel()
	nodes := equalNodes(5)
	two := mustPlace(t, nil, nodes, 2)
	three := mustPlace(t, two, nodes, 3)
	if moved := CountMoves(two, three); moved != storage.Partitions {
		t.Errorf("%d places are new", moved)
	}
	if moved := CountMoves(three, mustPlace(t, three, nodes, 2)); moved != 0 {
		t.Errorf("%d places are new with fewer copies", moved)
	}
}

// First places are spread evenly, since the first owner is asked first.
func TestPlaceFirstOwners(t *testing.T) {
	t.Parallel()
	ring := mustPlace(t, nil, equalNodes(4), 3)
	first := map[storage.NodeID]int{}
	for p := range storage.Partitions {
		first[ring.PartitionOwners(p)[0].ID]++
	}
	for id, n := range first {
		if n < 200 || n > 312 {
			t.Errorf("node %s is the first owner of %d partitions", id, n)
		}
	}
}

// TestRestartedChangeKeepsWhatWasFetched: the first new node gets only partitions that the cancelled ring gave it too.
func TestRestartedChangeKeepsWhatWasFetched(t *testing.T) {
	t.Parallel()
	cur := mustPlace(t, nil, equalNodes(6), 3)
	abandoned := mustPlace(t, cur, equalNodes(7), 3)
	nodes := append(equalNodes(7), storage.RingNode{ID: "a", Incarnation: 1, Capacity: equalNodes(1)[0].Capacity})

	ring, err := ComputeRingAfter(cur, abandoned, nodes, 3)
	if err != nil {
		t.Fatal(err)
	}
	if got, fewest := CountMoves(cur, &ring), CountMoves(cur, mustPlace(t, cur, nodes, 3)); got != fewest {
		t.Errorf("%d moves instead of %d", got, fewest)
	}
	first := nodes[6]
	for p := range storage.Partitions {
		if ring.OwnsPartition(p, first.ID, first.Incarnation) && !abandoned.OwnsPartition(p, first.ID, first.Incarnation) {
			t.Fatalf("%s gets partition %d, of which it has fetched nothing", first.ID, p)
		}
	}
}
