package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringbin/node/shell"
	"ringbin/storage"
)

// The functions in this file judge a planned ring, and explain why a rebalance does not begin or advance.

// spareParts is the inverse of the fraction of a member's free space that a rebalance leaves for uploads and rebuilds.
// Only the departure of a node may take that, too, because nothing else would let it leave.
const spareParts = 10

// Demand is what a planned ring adds to the content of one member.
type Demand struct {
	ID         storage.NodeID
	Need, Room int64 // in bytes
	Known      bool  // the member has reported its room
}

// IsUnmet reports whether the member is known to lack the room.
func (d Demand) IsUnmet() bool { return d.Known && d.Need > d.Room }

// Demands returns the members that get more shards or replicas in a planned ring.
func (c Coding) Demands(planned *storage.Ring) (demands []Demand) {
	perPartition, departs := c.replicaBytesPerPartition(), c.hasDeparture(planned)
	for _, n := range planned.Nodes {
		st := c.Statuses[n.ID]
		space := st.ContentSpace(st.FloorBytes)
		// What a node gives up is erased only after the move, so it frees no room for it.
		shards, partitions := max(planned.CountShards(n.ID)-c.Ring.CountShards(n.ID), 0), max(planned.CountPartitions(n.ID)-c.Ring.CountPartitions(n.ID), 0)
		need := c.BytesOfShards(shards) + int64(perPartition*float64(partitions))
		if !c.Ring.Stores(n.ID) {
			need -= st.BlobBytes // a node that returns with its drives already has much of its content
		}
		room := max(space.Free-space.Floor, 0)
		if !departs {
			room -= room / spareParts
		}
		if need > 0 {
			demands = append(demands, Demand{ID: n.ID, Need: need, Room: room, Known: st.TotalBytes > 0})
		}
	}
	return demands
}

// hasDeparture reports whether a node that stores content stores none in a planned ring.
func (c Coding) hasDeparture(planned *storage.Ring) bool {
	return slices.ContainsFunc(c.Ring.Nodes, func(n storage.RingNode) bool {
		after, _ := planned.Node(n.ID)
		return c.Ring.Stores(n.ID) && after.Capacity == 0
	})
}

// replicaBytesPerPartition returns the average size of a partition's replicas on one of its owners. It is too high while
// replicas wait for their erasure.
func (c Coding) replicaBytesPerPartition() float64 {
	var bytes, partitions int64
	for id, st := range c.Statuses {
		if owned := c.Ring.CountPartitions(id); owned > 0 {
			bytes, partitions = bytes+st.BlobBytes-st.ShardBytes, partitions+int64(owned)
		}
	}
	return float64(bytes) / float64(max(partitions, 1))
}

// DescribeLackOfRoom names the members that lack free space for the shards and replicas that a planned ring adds to
// theirs. It returns "" if there are none.
func (c Coding) DescribeLackOfRoom(planned *storage.Ring) string {
	var named []string
	next := "first add drives or a node, or delete content"
	for _, d := range c.Demands(planned) {
		if d.IsUnmet() {
			if c.hasDrivesOut(d.ID) {
				next = `first return their drives to service, as "ringbin doctor" explains, because these may already hold the content`
			}
			named = append(named, fmt.Sprintf("%s needs %s and has %s", c.name(d.ID), formatBytes(d.Need), formatBytes(d.Room)))
		}
	}
	if len(named) == 0 {
		return ""
	}
	slices.Sort(named)
	return fmt.Sprintf("nodes lack free space for the shards and replicas (%s): %s", strings.Join(named, ", "), next)
}

func (c Coding) hasDrivesOut(id storage.NodeID) bool {
	return countDrives(c.Statuses[id], storage.DriveStatus.Out) > 0
}

// Objections are the reasons to hold a planned ring. Each is "" if it does not apply.
type Objections struct {
	Unprotected string // coded content would no longer survive the loss of a zone, so it would be decoded
	NoRoom      string
	Weaker      string // coded content would survive the loss of fewer nodes
}

// Gravity orders objections by the harm that the ring would do. It is 0 if there are none.
func (o Objections) Gravity() (sum int) {
	for _, text := range o.list() {
		if sum *= 2; text != "" {
			sum++
		}
	}
	return sum
}

func (o Objections) list() []string { return []string{o.Unprotected, o.NoRoom, o.Weaker} }

// String joins the objections.
func (o Objections) String() string {
	return strings.Join(slices.DeleteFunc(o.list(), func(text string) bool { return text == "" }), "; ")
}

// JudgeRing compares a planned ring with the current one. `setting` is the value of erasure_coding. Replicas need no
// check of their tolerance, because it falls only with the setting copies, or with a departure that was forced.
func (c Coding) JudgeRing(planned *storage.Ring, setting storage.Scheme) Objections {
	o := Objections{NoRoom: c.DescribeLackOfRoom(planned)}
	nodes := slices.DeleteFunc(slices.Clone(planned.Nodes), func(n storage.RingNode) bool { return n.Capacity == 0 })
	losesProtection := func(s storage.Scheme) bool { return s.IsCoded() && protectsAll(c.Ring, s) && !protectsAll(planned, s) }
	var weaker []string
	for _, s := range c.Schemes() {
		if losesProtection(s) || losesProtection(setting) {
			o.Unprotected = cmp.Or(c.DescribeUnprotected(nodes), DescribeTooFewZones(setting, nodes))
		}
		if before, after := c.Tolerance(c.Ring, s), c.Tolerance(planned, s); after.Nodes < before.Nodes {
			weaker = append(weaker, c.describeLowerTolerance(s, before, after))
		}
	}
	o.Weaker = strings.Join(weaker, "; ")
	return o
}

func protectsAll(ring *storage.Ring, s storage.Scheme) bool {
	for p := range storage.Partitions {
		if !ring.Protects(p, s) {
			return false
		}
	}
	return true
}

// DescribeHeldRing explains why a planned ring is held, and how to undo each change that calls for it.
func (c Coding) DescribeHeldRing(planned *storage.Ring, o Objections) string {
	var changes, undo []string
	add := func(change, way string) { changes, undo = append(changes, change), append(undo, way) }
	for _, n := range planned.Nodes {
		name := shell.Quote(c.name(n.ID))
		was, _ := c.Ring.Node(n.ID)
		switch {
		case n.Capacity == 0 && was.Capacity == 0:
		case was.Capacity == 0 && c.hasDrivesOut(n.ID): // it must not leave with what may be the only shards
		case was.Capacity == 0:
			add(name+" joins", fmt.Sprintf(`run "ringbin cluster leave %s"`, name))
		case n.Capacity == 0 && c.hasCapacity(n.ID):
			add(name+" leaves", fmt.Sprintf(`run "ringbin cluster abort-leave %s"`, name))
		case n.Capacity == 0:
			add(name+" has --no-content", "restart "+name+" without --no-content")
		case n.Zone != was.Zone && was.Zone == "":
			add(name+" moves to the zone "+n.Zone, "restart "+name+" without --zone")
		case n.Zone != was.Zone:
			add(name+" leaves the zone "+was.Zone, "restart "+name+" with --zone "+shell.Quote(was.Zone))
		case n.Capacity != was.Capacity:
			add(fmt.Sprintf("%s has the capacity %d", name, n.Capacity), fmt.Sprintf("restart %s with --capacity %d", name, was.Capacity))
		}
	}
	if len(changes) == 0 && planned.R > c.Ring.R {
		add(fmt.Sprintf("content gets %d replicas", planned.R), fmt.Sprintf(`run "ringbin settings set copies=%d"`, c.Ring.R))
	}
	if len(changes) == 0 {
		return "the next rebalance is held, because " + o.String()
	}
	slices.Sort(changes)
	slices.Sort(undo)
	return fmt.Sprintf("the rebalance in which %s is held, because %v. To undo the change, %s", strings.Join(changes, " and "), o, strings.Join(undo, ", and "))
}

func (c Coding) hasCapacity(id storage.NodeID) bool { return c.member(id).Capacity > 0 }

// HeldRing returns the leader's explanation of why it holds a ring, or "".
func (c Coding) HeldRing() (text string) {
	term := uint64(0)
	for id, st := range c.Statuses {
		if st.Leader == id && st.Term >= term {
			text, term = st.RingHeld, st.Term
		}
	}
	return text
}

// rebalanceStalledAfter is how long an obstacle may keep all partitions from moving before health reports it.
const rebalanceStalledAfter = time.Minute

// DescribeRebalanceObstacles names the members that are not fetching what the ring `next` assigns to them, each with the
// cause. It returns "" if there are none, or if next is nil.
func (c Coding) DescribeRebalanceObstacles(next *storage.Ring) string {
	if next == nil {
		return ""
	}
	var named []string
	for _, n := range next.Nodes {
		switch st, responds := c.Statuses[n.ID]; {
		case !responds && c.receivesContent(next, n):
			named = append(named, c.name(n.ID)+" is not responding")
		case st.RebalanceFault != "":
			named = append(named, fmt.Sprintf("%s cannot fetch %s: %s", c.name(n.ID), formatBytes(st.RebalanceBytes), st.RebalanceFault))
		}
	}
	slices.Sort(named)
	return strings.Join(named, "; ")
}

func (c Coding) receivesContent(next *storage.Ring, n storage.RingNode) bool {
	for p := range storage.Partitions {
		if next.OwnsPartition(p, n.ID, n.Incarnation) && !c.Ring.OwnsPartition(p, n.ID, n.Incarnation) || slices.ContainsFunc(c.Ring.NewShardOwners(next, p), n.IsSame) {
			return true
		}
	}
	return false
}

// RingReasons returns a health reason if a ring is held, or if the change to `next`, which may be nil, is stuck. `idle` is
// how long no partition has moved.
func (c Coding) RingReasons(next *storage.Ring, idle time.Duration) []Reason {
	if text := c.HeldRing(); text != "" && next == nil {
		return []Reason{{Code: CodeRingHeld, Count: 1, Text: text}}
	}
	if text := c.DescribeRebalanceObstacles(next); text != "" && idle >= rebalanceStalledAfter {
		return []Reason{{Code: CodeRebalanceStalled, Count: 1, Text: "the rebalance is stuck: " + text}}
	}
	return nil
}
