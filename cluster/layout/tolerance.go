package layout

import (
	"maps"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"ringbin/storage"
)

// Tolerance is how many zones, nodes or drives may be lost at the same time without losing content, whichever they are.
// It assumes that no replica or shard is missing, and says nothing about the quorum of voters.
type Tolerance struct {
	Zoned  bool `json:"zoned"` // some node has a zone; a node without one is a zone of its own
	Zones  int  `json:"zones"`
	Nodes  int  `json:"nodes"`
	Drives int  `json:"drives"`
	// These count the drives that may be lost in addition to Zones zones, or to Nodes nodes.
	DrivesAfterZones int `json:"drives_after_zones"`
	DrivesAfterNodes int `json:"drives_after_nodes"`
}

// ComputeTolerance returns what content with a scheme survives in the worst partition of a ring. The argument `drives`
// says over how many drives each node spreads the shards of one content; a node that it omits has one. The result is
// zero if the scheme is coded and the ring has no places for shards.
func ComputeTolerance(ring *storage.Ring, scheme storage.Scheme, drives map[storage.NodeID]int) Tolerance {
	if ring == nil || scheme.IsCoded() && !ring.HasShardPlaces() {
		return Tolerance{}
	}
	var t Tolerance
	byZone, byNode := make([]spread, storage.Partitions), make([]spread, storage.Partitions)
	for p := range storage.Partitions {
		owners := ring.PartitionOwners(p)
		spare := len(owners) - 1
		if scheme.IsCoded() {
			owners, spare = ring.ShardOwners(p), scheme.Parity()
		}
		t.Zoned = t.Zoned || slices.ContainsFunc(owners, func(n storage.RingNode) bool { return n.Zone != "" })
		byZone[p] = newSpread(owners, spare, drives, storage.RingNode.Domain)
		byNode[p] = newSpread(owners, spare, drives, func(n storage.RingNode) string { return string(n.ID) })
	}
	t.Zones, t.DrivesAfterZones = tolerateGroups(byZone)
	t.Nodes, t.DrivesAfterNodes = tolerateGroups(byNode)
	t.Drives = tolerateDrives(byNode, 0)
	return t
}

// spread describes where the replicas or shards of one content are.
type spread struct {
	spare  int     // how many of them may be lost
	groups [][]int // for each zone or node, how many are on each of its drives
}

func newSpread(owners []storage.RingNode, spare int, drives map[storage.NodeID]int, group func(storage.RingNode) string) spread {
	groups := map[string][]int{}
	for i, n := range owners {
		isOther := func(o storage.RingNode) bool { return o.ID != n.ID }
		if slices.IndexFunc(owners, func(o storage.RingNode) bool { return !isOther(o) }) < i {
			continue
		}
		blobs := len(slices.DeleteFunc(slices.Clone(owners), isOther))
		onDrives := make([]int, min(blobs, max(drives[n.ID], 1)))
		for b := range blobs {
			onDrives[b%len(onDrives)]++
		}
		groups[group(n)] = append(groups[group(n)], onDrives...)
	}
	return spread{spare, slices.Collect(maps.Values(groups))}
}

// drivesAfter returns how many drives may be lost in addition to the groups in a bit set, or -1 if losing these groups
// already loses the content.
func (s spread) drivesAfter(lost uint) int {
	spare, left := s.spare, []int(nil)
	for i, onDrives := range s.groups {
		for _, blobs := range onDrives {
			if lost&(1<<i) != 0 {
				spare -= blobs
			} else {
				left = append(left, blobs)
			}
		}
	}
	slices.Sort(left)
	drives := -1
	for ; spare >= 0; drives++ { // ends within `left`, because content cannot spare all its blobs
		spare, left = spare-left[len(left)-1], left[:len(left)-1]
	}
	return drives
}

// tolerateDrives returns how many drives every partition may lose in addition to any n groups, or -1.
func tolerateDrives(partitions []spread, n int) int {
	least := math.MaxInt
	for _, s := range partitions {
		for lost := range uint(1) << len(s.groups) {
			if bits.OnesCount(lost) == min(n, len(s.groups)) {
				least = min(least, s.drivesAfter(lost))
			}
		}
	}
	return least
}

// tolerateGroups returns how many groups every partition may lose, and how many drives in addition.
func tolerateGroups(partitions []spread) (groups, drives int) {
	for drives = tolerateDrives(partitions, 0); ; groups++ {
		next := tolerateDrives(partitions, groups+1)
		if next < 0 {
			return groups, drives
		}
		drives = next
	}
}

// IsBelow reports whether t survives less than o in any respect.
func (t Tolerance) IsBelow(o Tolerance) bool {
	return t.Zones < o.Zones || t.Nodes < o.Nodes || t.Drives < o.Drives ||
		t.Zones+t.DrivesAfterZones < o.Zones+o.DrivesAfterZones || t.Nodes+t.DrivesAfterNodes < o.Nodes+o.DrivesAfterNodes
}

// String continues the sentence "Content survives the loss of", as in "one node, or any two drives". It omits the cases
// that an earlier one implies.
func (t Tolerance) String() string {
	var cases []string
	var groups, drives int // the most that a case so far covers
	add := func(noun string, n, extra int) {
		if n == 0 || n <= groups && n+extra <= drives || noun == "drive" && n <= drives {
			return
		}
		text := "any " + numberWord(n) + " " + noun + "s"
		if n == 1 {
			text = "one " + noun
		}
		if extra == 1 {
			text += " and a drive"
		} else if extra > 1 {
			text += " and " + numberWord(extra) + " drives"
		}
		cases, groups, drives = append(cases, text), n, max(drives, n+extra)
	}
	if t.Zoned {
		add("zone", t.Zones, t.DrivesAfterZones)
	}
	add("node", t.Nodes, t.DrivesAfterNodes)
	add("drive", t.Drives, 0)
	text := strings.Join(cases, ", or ")
	switch {
	case text == "":
		return "no node or drive"
	case t.Nodes == 0:
		return text + ", but not a node"
	case t.Zones == 0:
		return text + ", but not a zone"
	}
	return text
}

func numberWord(n int) string {
	if words := []string{"no", "one", "two", "three", "four", "five", "six"}; n < len(words) {
		return words[n]
	}
	return strconv.Itoa(n)
}

// ShardsPerZone returns how many shards of one content an even split puts into one zone, for nodes that all have
// capacity. It is much cheaper than computing the ring.
func ShardsPerZone(nodes []storage.RingNode) int {
	if len(nodes) == 0 {
		return storage.ShardCount
	}
	return divideUp(storage.ShardCount, len(newZones(nodes, 1).in))
}
