package health

import (
	"fmt"
	"strings"

	"ringbin/storage"
)

// LacksOwners reports whether any partition has fewer usable owners than it needs. The ring may be nil.
func LacksOwners(ring *storage.Ring, usable map[storage.NodeID]bool, needed func(owners int) int) bool {
	if ring == nil {
		return false
	}

	for _, owners := range ring.Owners {
		n := 0
		for _, i := range owners {
			if usable[ring.Nodes[i].ID] {
				n++
			}
		}
		if n < needed(len(owners)) {
			return true
		}
	}
	return false
}

// blockersOfUploads returns the names of a ring's members that are down, if a partition lacks its write quorum without
// them. The ring may be nil.
func (c Coding) blockersOfUploads(ring *storage.Ring) []string {
	if ring == nil {
		return nil
	}

	up, down := map[storage.NodeID]bool{}, map[storage.NodeID]bool{}
	for _, n := range ring.Nodes {
		if _, responds := c.Statuses[n.ID]; responds {
			up[n.ID] = true
		} else if c.hasCapacity(n.ID) {
			down[n.ID] = true
		}
	}
	if !LacksOwners(ring, up, storage.QuorumFor) {
		return nil
	}
	return c.names(down)
}

// WriteQuorumReasons returns a health reason if uploads fail because members are down. An upload needs a write quorum in
// both the current ring and `next`, which may be nil.
func (c Coding) WriteQuorumReasons(next *storage.Ring) []Reason {
	text, down := "uploads fail without these members", c.blockersOfUploads(c.Ring)
	if len(down) == 0 {
		text, down = "since the rebalance began, uploads fail without these members", c.blockersOfUploads(next)
	}
	if len(down) == 0 {
		return nil
	}
	return []Reason{{Code: CodeNoWriteQuorum, Count: int64(len(down)), Text: AppendMemberNames(text, down)}}
}

// DescribeUploadOutage returns a warning if uploads work with the current ring, but would fail with a ring of the
// `remaining` nodes. Otherwise it returns "".
func (c Coding) DescribeUploadOutage(remaining []storage.RingNode, copies int) string {
	allRespond := len(c.Statuses) >= len(c.Members)
	if allRespond || c.Ring == nil || len(c.blockersOfUploads(c.Ring)) > 0 {
		return ""
	}
	planned, err := c.PlanRing(remaining, copies)
	if err != nil {
		return "" // no node would remain, which is refused anyway
	}

	down := c.blockersOfUploads(planned)
	if len(down) == 0 {
		return ""
	}
	return fmt.Sprintf("uploads will fail until you bring back %s, because too few of the remaining nodes are up", strings.Join(down, ", "))
}
