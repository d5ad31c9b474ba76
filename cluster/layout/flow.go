package layout

import (
	"slices"

	"ringbin/storage"
)

// moveCost exceeds the number of all moves, so that no preference among them is worth one more.
const moveCost = 1 << 16

// assignPartitions chooses the nodes that store each partition. It computes a minimum-cost maximum flow in this graph:
//
//	source -> partition -> zone of the partition -> node -> sink
//
// A copy costs 0 on a node that already has it, moveCost on a preferred node, and 1 more on any other. So the cheapest
// flow moves the fewest copies. The search starts with all copies that can stay, and adds the others along the
// cheapest paths.
func assignPartitions(nodes []storage.RingNode, z zones, quota []int, copies int, keep, preferred [][]int) [][]int {
	g := &flow{}
	source, sink := g.addVertex(), g.addVertex()
	atNode := make([]int, len(nodes))
	toSink := make([]int, len(nodes))
	for i := range nodes {
		atNode[i] = g.addVertex()
		toSink[i] = g.addEdge(atNode[i], sink, quota[i], 0)
	}
	place := make([][]int, storage.Partitions) // edge of each partition and node
	for p := range place {
		atPart := g.addVertex()
		fromSource := g.addEdge(source, atPart, copies, 0)
		place[p] = make([]int, len(nodes))
		for _, in := range z.in {
			atZone := g.addVertex()
			toZone := g.addEdge(atPart, atZone, z.cap, 0)
			for _, n := range in {
				cost := moveCost + 1
				switch {
				case slices.Contains(keep[p], n):
					cost = 0
				case slices.Contains(preferred[p], n):
					cost = moveCost
				}
				place[p][n] = g.addEdge(atZone, atNode[n], 1, cost)
				if cost == 0 {
					g.pushAlongPath([]int{fromSource, toZone, place[p][n], toSink[n]})
				}
			}
		}
	}
	for g.pushMinCostFlow(source, sink) {
	}
	owners := make([][]int, storage.Partitions)
	for p := range owners {
		for n := range nodes {
			if g.cap[place[p][n]] == 0 {
				owners[p] = append(owners[p], n)
			}
		}
	}
	return owners
}

// flow is a residual graph. Edge i^1 is the reverse of edge i.
type flow struct {
	out  [][]int // edges out of each vertex
	to   []int
	cap  []int
	cost []int
}

func (g *flow) addVertex() int {
	g.out = append(g.out, nil)
	return len(g.out) - 1
}

func (g *flow) addEdge(from, to, capacity, cost int) int {
	i := len(g.to)
	g.to = append(g.to, to, from)
	g.cap = append(g.cap, capacity, 0)
	g.cost = append(g.cost, cost, -cost)
	g.out[from] = append(g.out[from], i)
	g.out[to] = append(g.out[to], i+1)
	return i
}

// pushAlongPath sends one unit along a path if each of its edges has capacity left.
func (g *flow) pushAlongPath(path []int) {
	for _, e := range path {
		if g.cap[e] == 0 {
			return
		}
	}
	for _, e := range path {
		g.cap[e]--
		g.cap[e^1]++
	}
}

// pushMinCostFlow sends as much flow as possible along paths of the lowest cost. It reports whether there
// was such a path. Edges have few different costs, so there are few different path costs, and few calls are
// needed.
func (g *flow) pushMinCostFlow(source, sink int) bool {
	a := augmentation{
		flow: g, sink: sink, dist: g.shortestDistances(source),
		arc: make([]int, len(g.out)), onPath: make([]bool, len(g.out)),
	}
	if a.dist[sink] == far {
		return false
	}
	for a.sendUnit(source) {
	}
	return true
}

// far is the distance of vertices that can't be reached.
const far = 1 << 30

// shortestDistances returns the cost of the cheapest path from source to each vertex. Reverse edges may
// have negative costs, but no cycle does. The algorithm is Bellman-Ford with a queue.
func (g *flow) shortestDistances(source int) []int {
	dist := make([]int, len(g.out))
	queued := make([]bool, len(g.out))
	for i := range dist {
		dist[i] = far
	}
	dist[source] = 0
	for queue := []int{source}; len(queue) > 0; {
		v := queue[0]
		queue = queue[1:]
		queued[v] = false
		for _, e := range g.out[v] {
			w := g.to[e]
			if g.cap[e] == 0 || dist[v]+g.cost[e] >= dist[w] {
				continue
			}
			dist[w] = dist[v] + g.cost[e]
			if !queued[w] {
				queued[w] = true
				queue = append(queue, w)
			}
		}
	}
	return dist
}

// augmentation searches for paths of the lowest cost from the source to the sink.
type augmentation struct {
	*flow
	sink   int
	dist   []int
	arc    []int  // the first edge of each vertex that may still lead to the sink
	onPath []bool // vertices on the current path: the graph has cycles of cost 0
}

// sendUnit sends one unit from vertex v to the sink, and reports whether there was a path.
func (a *augmentation) sendUnit(v int) bool {
	if v == a.sink {
		return true
	}
	a.onPath[v] = true
	defer func() { a.onPath[v] = false }()
	for ; a.arc[v] < len(a.out[v]); a.arc[v]++ {
		e := a.out[v][a.arc[v]]
		w := a.to[e]
		if a.cap[e] > 0 && !a.onPath[w] && a.dist[w] == a.dist[v]+a.cost[e] && a.sendUnit(w) {
			a.cap[e]--
			a.cap[e^1]++
			return true
		}
	}
	return false
}
