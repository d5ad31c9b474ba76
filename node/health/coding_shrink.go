package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"ringbin/cluster/layout"
	"ringbin/storage"
)

// The functions in this file describe what happens to coded content if only the nodes `remaining` store content.

func formatBytes(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }

func (c Coding) describeTally(s storage.Scheme) string {
	return fmt.Sprintf("%s of content coded with %v", formatBytes(c.Tally(s).Bytes), s)
}

// UnprotectedSchemes returns the schemes in use whose content would not survive the loss of one zone.
func (c Coding) UnprotectedSchemes(remaining []storage.RingNode) []storage.Scheme {
	return slices.DeleteFunc(c.Schemes(), func(s storage.Scheme) bool { return layout.ShardsPerZone(remaining) <= s.Parity() })
}

// DescribeUnprotected reports which coded content would not survive the loss of one zone, and how to prevent that. It
// returns "" if all would.
func (c Coding) DescribeUnprotected(remaining []storage.RingNode) string {
	var named []string
	for _, s := range c.UnprotectedSchemes(remaining) {
		named = append(named, fmt.Sprintf("%s can lose only %d", c.describeTally(s), s.Parity()))
	}
	if len(named) == 0 {
		return ""
	}
	domain, add := "node", "add a node"
	if slices.ContainsFunc(remaining, func(n storage.RingNode) bool { return n.Zone != "" }) {
		domain, add = "zone", "add a node in another zone"
	}
	most, convert := layout.ShardsPerZone(remaining), `"ringbin settings set erasure_coding=off"`
	if most <= storage.Scheme33.Parity() {
		convert = `"ringbin settings set erasure_coding=3+3" (or =off)`
	}
	return fmt.Sprintf("one %s would hold %d of the %d shards, and %s: first %s, or run %s and wait until \"ringbin cluster status\" shows that the content is converted",
		domain, most, storage.ShardCount, strings.Join(named, " and "), add, convert)
}

// PlanRing returns the ring that would follow the current one, with places for shards.
func (c Coding) PlanRing(remaining []storage.RingNode, copies int) (*storage.Ring, error) {
	ring, err := layout.ComputeRing(c.Ring, remaining, min(copies, len(remaining)))
	if err != nil {
		return nil, err
	}
	layout.PlaceShards(c.Ring, &ring)
	return &ring, nil
}

// DescribeLowerTolerance returns a sentence for each scheme in use whose content would survive less in a planned ring.
func (c Coding) DescribeLowerTolerance(planned *storage.Ring) (warnings []string) {
	for _, s := range c.Schemes() {
		if before, after := c.Tolerance(c.Ring, s), c.Tolerance(planned, s); after.IsBelow(before) {
			warnings = append(warnings, fmt.Sprintf("%s will survive the loss of %v (now: %v)", c.describeTally(s), after, before))
		}
	}
	return warnings
}

// DescribeLackOfRoom names the members that lack free space for the shards and replicas that a planned ring adds to
// theirs. It returns "" if there are none. assumedFloor is the minimum free space of members that do not report theirs.
func (c Coding) DescribeLackOfRoom(planned *storage.Ring, assumedFloor int64) string {
	var named []string
	perPartition := c.replicaBytesPerPartition()
	for _, n := range planned.Nodes {
		st := c.Statuses[n.ID]
		space := st.ContentSpace(st.FloorOr(assumedFloor))
		// What a node gives up is erased only a grace period later, so it frees no room.
		shards, partitions := max(planned.CountShards(n.ID)-c.Ring.CountShards(n.ID), 0), max(planned.CountPartitions(n.ID)-c.Ring.CountPartitions(n.ID), 0)
		need, room := c.BytesOfShards(shards)+int64(perPartition*float64(partitions)), max(space.Free-space.Floor, 0)
		if st.TotalBytes > 0 && need > room {
			named = append(named, fmt.Sprintf("%s needs %s and has %s", c.name(n.ID), formatBytes(need), formatBytes(room)))
		}
	}
	if len(named) == 0 {
		return ""
	}
	slices.Sort(named)
	return fmt.Sprintf("the remaining nodes lack free space for the shards and replicas (%s): first add drives or a node, or delete content", strings.Join(named, ", "))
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

// DescribeLossByRemoval explains why coded content may depend on the shards of a member, and what to do instead of
// removing it. It returns "" if the other members have enough shards.
func (c Coding) DescribeLossByRemoval(id storage.NodeID) string {
	margin := c.margin(func(n storage.RingNode, owned int) int {
		if n.ID == id {
			return owned
		}
		return c.countLacking(n, owned)
	})
	if margin == nil || margin.Shards >= 0 || c.Ring.CountShards(id) == 0 {
		return ""
	}
	advice := cmp.Or(strings.TrimSuffix(c.takeOverAdvice(id), "."),
		"Bring back the members and drives that still exist, and let them repair; or use \"ringbin cluster remove --force\" to accept the loss")
	return fmt.Sprintf("removing %s may lose coded content, because too few shards remain without those on %s. %s",
		c.name(id), english.WordSeries(margin.Lacking, "and"), advice)
}

// DescribeRemoval returns a paragraph about what removing a member without draining it costs, or "" if it owns no
// shards of any content. It promises no rebuild that may be impossible.
func (c Coding) DescribeRemoval(id storage.NodeID, remaining []storage.RingNode, copies int) string {
	if len(c.Schemes()) == 0 || c.Ring.CountShards(id) == 0 {
		return ""
	}
	if c.DescribeLossByRemoval(id) != "" {
		return "Without " + c.name(id) + ", coded content may have too few shards to be rebuilt."
	}
	owned := c.Ring.CountShards(id)
	reads := int64(float64(c.Content.Bytes()) * float64(owned) / storage.Partitions) // a shard takes K others to compute
	var text strings.Builder
	fmt.Fprintf(&text, "If you remove %s, the remaining nodes rebuild its shards: they read up to %s, and store %s more.",
		c.name(id), formatBytes(reads), formatBytes(c.BytesOfShards(owned)))
	for _, s := range c.UnprotectedSchemes(remaining) {
		bytes := c.Tally(s).Bytes
		fmt.Fprintf(&text, " Too few nodes or zones then remain for %s, so they decode all of it: its replicas take %s, in addition to %s of shards until those are erased.",
			c.describeTally(s), formatBytes(bytes*int64(min(copies, len(remaining)))), formatBytes(s.ShardSize(bytes)*storage.ShardCount))
	}
	return text.String() + " " + cmp.Or(c.takeOverAdvice(id), "It is better to replace a failed node: start a new one with --replace "+ShellQuote(c.name(id))+".")
}
