package meta

import (
	"maps"
	"slices"

	"ringbin/storage"
)

// counters names the members that count requests against the cluster's rate limits.
// Each rate-limited account or client address belongs to a partition, by its hash. Each
// partition has one member that counts for it. The choice depends on committed state
// only, so nodes at the same index agree on it.
type counters struct {
	ids   [storage.Partitions]storage.NodeID // "": there is no member
	since [storage.Partitions]uint64         // log index that appointed the member, or at which this node loaded its state
}

// appoint chooses, for each partition, the member that counts requests against rate limits. It runs
// after a change of ring or members. It takes the partition's first owner that is a member and not
// leaving, or else the member with the lowest id that is not leaving. If nothing changes, it returns
// the former choice `was`.
func (c *cached) appoint(was *counters, index uint64) *counters {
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

// Counter returns the member that counts requests against rate limits for a partition,
// or "" if there is none. `since` is the log index at which the member was appointed. If that index
// has changed, another member might have counted in between, even if the id is the same. The counts
// of this member are then incomplete.
func (f *FSM) Counter(partition int) (id storage.NodeID, since uint64) {
	c := f.state.Load().counters
	return c.ids[partition], c.since[partition]
}
