package meta

import (
	"maps"
	"slices"

	"ringbin/storage"
)

// counters records which members count requests for the cluster-wide rate limits. Each account or client address hashes
// to a partition, and one member counts the requests for that partition. The assignment depends only on committed
// state, so nodes at the same log index agree on it.
type counters struct {
	ids   [storage.Partitions]storage.NodeID // "": there is no member
	since [storage.Partitions]uint64         // log index that appointed the member, or at which this node loaded its state
}

// assignRateCounters chooses, for each partition, the member that counts requests for rate limits. It runs after the
// ring or the members change. It prefers the partition's owners in ring order, and falls back to the member with the
// lowest id. Nodes that are leaving or have left are skipped. If nothing changes, it returns `was`, the previous
// assignment.
func (c *cached) assignRateCounters(was *counters, index uint64) *counters {
	stays := func(id storage.NodeID) bool {
		_, known := c.nodes[id]
		_, leaves := c.draining[id]
		return known && !leaves
	}
	var first storage.NodeID
	for _, id := range slices.Sorted(maps.Keys(c.nodes)) {
		if stays(id) {
			first = id
			break
		}
	}
	now := &counters{}
	same := was != nil
	for p := range now.ids {
		id := first
		if c.ring != nil {
			for _, n := range c.ring.Owners[p] {
				if owner := c.ring.Nodes[n].ID; stays(owner) {
					id = owner
					break
				}
			}
		}
		now.ids[p], now.since[p] = id, index
		if was != nil && was.ids[p] == id {
			now.since[p] = was.since[p]
		} else {
			same = false
		}
	}
	if same {
		return was
	}
	return now
}

// RateCounterNode returns the member that counts a partition's requests for rate limits, or "" if there is none.
// `since` is the log index at which that member got the task. If `since` differs between two calls, another member may
// have counted in between, so this member's counts are incomplete even if the id is the same.
func (f *FSM) RateCounterNode(partition int) (id storage.NodeID, since uint64) {
	c := f.state.Load().counters
	return c.ids[partition], c.since[partition]
}
