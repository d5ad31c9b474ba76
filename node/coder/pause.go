package coder

import (
	"cmp"
	"fmt"

	"github.com/dustin/go-humanize"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// FloorFactor times a node's minimum free space must stay free after a conversion. Content takes the space of both
// forms for a grace period, and uploads must still fit then.
const FloorFactor = 2

// pauseReason explains why nothing should be converted now, or returns "". Repair and rebalancing need the same drives and
// the same rate limit, and a new form would begin with a missing blob.
func (c *Coder) pauseReason() string {
	cur, next := c.o.FSM.Ring()
	switch change := c.o.FSM.RingChange(); {
	case change.Held:
		return "rebalancing is paused"
	case cur == nil || next != nil || change.Mixed:
		return "the cluster is rebalancing"
	}
	statuses := c.o.Statuses()
	for _, n := range cur.Nodes {
		if n.Capacity == 0 {
			continue
		}
		st, answers := statuses[n.ID]
		if !answers || st.Incarnation != n.Incarnation {
			return c.nameOf(n.ID) + " is not responding"
		}
		if fault := describeFault(st); fault != "" {
			return c.nameOf(n.ID) + " " + fault
		}
	}
	return ""
}

// describeFault reports what keeps a member from having all its blobs, or returns "".
func describeFault(st peer.Status) string {
	for _, d := range st.Drives {
		switch {
		case d.Out() && (d.CountedOn() || d.Blobs > 0):
			return fmt.Sprintf("has a drive that is %s: %s", d.State, d.Name())
		case d.State == storage.DriveRemoving:
			return "is removing the drive " + d.Name()
		}
	}
	if st.Missing > 0 || st.Rebuilding {
		return "is restoring missing blobs"
	}
	return ""
}

// lackOfRoom names a member that lacks free space for its part of a job, or returns "".
func (c *Coder) lackOfRoom(j job) string {
	if info, held, err := c.o.Stat(j.cid); j.to == storage.Replicated && err == nil && held && !info.Corrupt {
		return "" // the replicas have not been erased yet, so decoding takes no space and frees that of the shards
	}
	if storage.BugEnabled(storage.BugDecodeFillsDisks) {
		return ""
	}
	ring, _ := c.o.FSM.Ring()
	owners, size := ring.OwnersOf(j.cid), j.cid.Size()
	if j.to.IsCoded() {
		owners, size = ring.ShardOwners(j.cid.Partition()), j.to.ShardSize(size)
	}
	statuses, needed := c.o.Statuses(), map[storage.NodeID]int64{}
	for _, o := range owners {
		needed[o.ID] += size
		st := statuses[o.ID]
		space := st.ContentSpace(max(st.FloorOr(0), 0))
		if kept := FloorFactor * space.Floor; space.Total > 0 && space.Free-needed[o.ID] < kept {
			return fmt.Sprintf("%s has %s free, and converting needs more than %s", c.nameOf(o.ID),
				humanize.IBytes(uint64(space.Free)), humanize.IBytes(uint64(kept+needed[o.ID])))
		}
	}
	return ""
}

func (c *Coder) nameOf(id storage.NodeID) string {
	m, _ := c.o.FSM.Node(id)
	return cmp.Or(m.Name, string(id))
}
