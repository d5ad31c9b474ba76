package coder

import (
	"cmp"
	"fmt"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// pauseReason explains why nothing should be converted now, or returns "". Repair and rebalancing need the same drives and
// the same rate limit, and a new form would begin with a missing blob.
func (c *Coder) pauseReason() string {
	cur, next := c.o.FSM.Ring()
	change := c.o.FSM.RingChange()
	switch {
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
		isNeeded := d.CountedOn() || d.Blobs > 0
		switch {
		case d.Out() && isNeeded:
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

func (c *Coder) nameOf(id storage.NodeID) string {
	m, _ := c.o.FSM.Node(id)
	return cmp.Or(m.Name, string(id))
}
