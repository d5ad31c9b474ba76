package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"ringbin/cluster/layout"
	"ringbin/node/shell"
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
	layout.PlaceShards(c.Ring, &ring, c.Parity())
	return &ring, nil
}

// DescribeLowerTolerance returns a sentence for each scheme in use whose content would survive less in a planned ring.
func (c Coding) DescribeLowerTolerance(planned *storage.Ring) (warnings []string) {
	for _, s := range c.Schemes() {
		if before, after := c.Tolerance(c.Ring, s), c.Tolerance(planned, s); after.IsBelow(before) {
			warnings = append(warnings, c.describeLowerTolerance(s, before, after))
		}
	}
	return warnings
}

func (c Coding) describeLowerTolerance(s storage.Scheme, before, after layout.Tolerance) string {
	return fmt.Sprintf("%s will survive the loss of %v (now: %v)", c.describeTally(s), after, before)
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
	return fmt.Sprintf("removing %s may lose coded content, because too few shards remain without those on %s. %s",
		c.name(id), english.WordSeries(margin.Lacking, "and"), c.alternativeToRemoval(id))
}

// DescribeLossOfReplicas is like [Coding.DescribeLossByRemoval] for replicated content, whose risk the caller has found.
func (c Coding) DescribeLossOfReplicas(id storage.NodeID, cause string) string {
	advice := c.alternativeToRemoval(id)
	if _, responds := c.Statuses[id]; responds {
		advice = fmt.Sprintf(`Move them first with "ringbin cluster leave %s"; %s`, id, acceptLoss)
	}
	return fmt.Sprintf("removing %s may lose content, because %s. %s", c.name(id), cause, advice)
}

const acceptLoss = `or use "ringbin cluster remove --force" to accept the loss`

func (c Coding) alternativeToRemoval(id storage.NodeID) string {
	return cmp.Or(strings.TrimSuffix(c.takeOverAdvice(id), "."), "Bring back the members and drives that still exist, and let them repair; "+acceptLoss)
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
	return text.String() + " " + cmp.Or(c.takeOverAdvice(id), "It is better to replace a failed node: start a new one with --replace "+shell.Quote(c.name(id))+".")
}
