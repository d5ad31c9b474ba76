package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"ringbin/cluster/layout"
	"ringbin/node/internal/coder"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/storage/quantity"
)

// The functions in this file describe what a change of the setting erasure_coding does.

// From recommendedNodesMin to recommendedNodesMax nodes, 4+2 has no shard to spare while one node is down.
const recommendedNodesMin, recommendedNodesMax = 3, 5

// Inventory is the live content of a cluster, by partition.
type Inventory struct {
	contents int64                                         // that are large enough to be coded
	large    map[storage.Scheme]*[storage.Partitions]int64 // their bytes, by their present scheme
	small    *[storage.Partitions]int64                    // bytes of all other content; nil if there is none, or it was not counted
}

// Add counts one content with its present scheme.
func (v *Inventory) Add(cid storage.CID, s storage.Scheme) {
	if cid.Size() < storage.CodedMin {
		v.CountSmall()
		v.small[cid.Partition()] += cid.Size()
		return
	}
	if v.large == nil {
		v.large = map[storage.Scheme]*[storage.Partitions]int64{}
	}
	if v.large[s] == nil {
		v.large[s] = new([storage.Partitions]int64)
	}
	v.large[s][cid.Partition()] += cid.Size()
	v.contents++
}

// CountSmall declares that the caller also adds all content that is too small to be coded.
func (v *Inventory) CountSmall() {
	if v.small == nil {
		v.small = new([storage.Partitions]int64)
	}
}

// addUsage adds to `usage` what each node stores of content with a scheme.
func addUsage(usage map[storage.NodeID]int64, ring *storage.Ring, s storage.Scheme, bytes *[storage.Partitions]int64) {
	for p, size := range bytes {
		owners := ring.PartitionOwners(p)
		if s.IsCoded() {
			owners, size = ring.ShardOwners(p), s.ShardSize(size)
		}
		for _, n := range owners {
			usage[n.ID] += size
		}
	}
}

// CodingChange is a change of the setting erasure_coding.
type CodingChange struct {
	Coding

	From, To storage.Scheme
	Nodes    []storage.RingNode // the members that store content, and are not leaving
	Planned  *storage.Ring      // the result of [CodingChange.PlanFinalRing]
	Grace    time.Duration
	Content  *Inventory
}

// CodingPlan describes what a change of erasure_coding does to the content that is large enough to be coded.
type CodingPlan struct {
	From     string      `json:"from"`
	To       string      `json:"to"`
	Contents int64       `json:"contents"`
	Bytes    int64       `json:"bytes"` // of the content, counted once
	Before   PlannedForm `json:"before"`
	After    PlannedForm `json:"after"`
	// PeakBytes is the most that the content takes on all members together while both forms exist.
	PeakBytes int64    `json:"peak_bytes"`
	Summary   []string `json:"summary"`  // the figures and any advice, as sentences
	Warnings  []string `json:"warnings"` // the operator should confirm a change that has any
}

// PlannedForm is the state before or after a change of erasure_coding.
type PlannedForm struct {
	StoredBytes int64            `json:"stored_bytes"` // on all members together
	Tolerance   layout.Tolerance `json:"tolerance"`
	Survives    string           `json:"survives"` // Tolerance in words
}

// DescribeTooFewZones explains why content with a scheme would not survive the loss of one zone of `nodes`, and what to do.
// It returns "" if it would.
func DescribeTooFewZones(s storage.Scheme, nodes []storage.RingNode) string {
	most := layout.ShardsPerZone(nodes)
	if !s.IsCoded() || most <= s.Parity() {
		return ""
	}
	domain, next := "node", "add a node"
	switch {
	case len(nodes) <= 1:
		next = "add nodes, or run three nodes on this machine (docs/operate/erasure-coding.md#three-nodes-on-one-machine)"
	case slices.ContainsFunc(nodes, func(n storage.RingNode) bool { return n.Zone != "" }):
		domain, next = "zone", "add a node in another zone"
	}
	if most <= storage.Scheme33.Parity() {
		next += ", or use 3+3"
	}
	return fmt.Sprintf("%v needs %d %ss that store content, and this cluster has %d. One %s would hold %d of the %d shards, and only %d may be lost: %s",
		s, storage.ShardCount/s.Parity(), domain, min(len(nodes), storage.ShardCount/most), domain, most, storage.ShardCount, s.Parity(), next)
}

// PlanFinalRing returns the ring that the cluster has once all content is converted.
func (c CodingChange) PlanFinalRing(copies int) (*storage.Ring, error) {
	final := c.Coding
	if c.To == storage.Scheme33 { // no content then limits the shards of one zone to two
		final.Content.With42 = meta.CodedTally{}
	}
	return final.PlanRing(c.Nodes, copies)
}

// usage returns what each member stores of the large content, now and after the change.
func (c CodingChange) usage() (before, after map[storage.NodeID]int64) {
	before, after = map[storage.NodeID]int64{}, map[storage.NodeID]int64{}
	for s, bytes := range c.Content.large {
		addUsage(before, c.Ring, s, bytes)
		addUsage(after, c.Planned, c.To, bytes)
	}
	return before, after
}

// DescribeMisfit names the responding members on which the content would not fit after the change, or returns "". Unless
// the small content was counted, it cannot tell which replaced replicas and shards still exist, and overstates the need.
func (c CodingChange) DescribeMisfit() string {
	before, after := c.usage()
	small := map[storage.NodeID]int64{}
	if c.Content.small != nil {
		addUsage(small, c.Ring, storage.Replicated, c.Content.small)
	}
	var named []string
	for _, n := range c.Nodes {
		st, held := c.Statuses[n.ID], before[n.ID]
		if c.Content.small != nil {
			held = max(held, st.BlobBytes-small[n.ID]) // the excess is either used again or erased
		}
		space := st.ContentSpace(max(st.FloorBytes, 0))
		if need, room := after[n.ID]-held, max(space.Free-coder.FloorFactor*space.Floor, 0); st.TotalBytes > 0 && need > room {
			named = append(named, fmt.Sprintf("%s needs %s more and has %s available", c.name(n.ID), formatBytes(need), formatBytes(room)))
		}
	}
	if len(named) == 0 {
		return ""
	}
	slices.Sort(named)
	return fmt.Sprintf("the content would not fit with erasure_coding=%v (%s, keeping twice the minimum free space): first add drives or nodes, or delete content",
		c.To, strings.Join(named, ", "))
}

// Plan returns the figures of a change that is not refused.
func (c CodingChange) Plan() CodingPlan {
	before, after := c.usage()
	form := func(usage map[storage.NodeID]int64, t layout.Tolerance) PlannedForm {
		f := PlannedForm{Tolerance: t, Survives: t.String()}
		for _, bytes := range usage {
			f.StoredBytes += bytes
		}
		return f
	}
	present := c.Tolerance(c.Ring, storage.Replicated)
	switch {
	case c.Tally(c.From).Contents > 0:
		present = c.Tolerance(c.Ring, c.From)
	case c.From.IsCoded() && DescribeTooFewZones(c.From, c.Nodes) == "":
		present = c.Tolerance(c.Planned, c.From)
	}
	p := CodingPlan{
		From: c.From.String(), To: c.To.String(), Contents: c.Content.contents, Warnings: []string{},
		Before: form(before, present), After: form(after, c.Tolerance(c.Planned, c.To)),
	}
	for _, bytes := range c.Content.large {
		for _, size := range bytes {
			p.Bytes += size
		}
	}
	var peak string
	p.PeakBytes, peak = c.describePeak(before, after)
	p.Summary = append([]string{
		c.describeSpace(p) + peak,
		"With the current setting, such content survives the loss of " + p.Before.Survives + ".",
		"Afterwards it survives the loss of " + p.After.Survives + ".",
	}, c.advise()...)
	switch {
	case p.After.Tolerance.IsBelow(p.Before.Tolerance):
		p.Warnings = append(p.Warnings, "Content will survive fewer failures than it does now.")
	case c.From.IsCoded() && c.To.IsCoded() && c.To.Parity() < c.From.Parity(): // Tolerance counts only whole drives
		p.Warnings = append(p.Warnings, fmt.Sprintf("Content will survive the loss of %d shards instead of %d.", c.To.Parity(), c.From.Parity()))
	}
	// An unreachable member is no reason to refuse: an operator must be able to stop coding during an outage, and the coder
	// neither converts while a member is down nor fills a disk.
	if silent := c.namesOf(func(n storage.RingNode) bool { return c.Statuses[n.ID].TotalBytes == 0 }); silent != "" {
		p.Warnings = append(p.Warnings, "Whether the content fits cannot be checked, because the free space and drives of "+silent+
			" are unknown. The figures assume that each comes back with one drive. Nothing is converted while a member is down.")
	}
	return p
}

func (c CodingChange) describeSpace(p CodingPlan) string {
	factor := float64(c.Planned.R)
	if c.To.IsCoded() {
		factor = float64(storage.ShardCount) / float64(c.To.Data())
	}
	text := fmt.Sprintf("With erasure_coding=%v, content of %s and more takes %.1f times its size.", c.To, formatBytes(storage.CodedMin), factor)
	if p.Contents == 0 {
		return text + " There is no such content yet."
	}
	change := "saves " + formatBytes(p.Before.StoredBytes-p.After.StoredBytes)
	if p.After.StoredBytes > p.Before.StoredBytes {
		change = "needs " + formatBytes(p.After.StoredBytes-p.Before.StoredBytes) + " more"
	}
	return fmt.Sprintf("%s The present %s in %s will take %s instead of %s, which %s.", text,
		formatBytes(p.Bytes), english.Plural(int(p.Contents), "blob", ""), formatBytes(p.After.StoredBytes), formatBytes(p.Before.StoredBytes), change)
}

// describePeak returns the most that the large content takes during the conversion. Unless nothing is converted, it also
// returns sentences about the member that has the least free space then.
func (c CodingChange) describePeak(before, after map[storage.NodeID]int64) (peak int64, text string) {
	written := map[storage.NodeID]int64{}
	for s, bytes := range c.Content.large {
		if s != c.To {
			addUsage(written, c.Planned, c.To, bytes)
		}
	}
	inRounds, tightest, least := false, "", int64(0)
	for _, n := range c.Nodes {
		st, most := c.Statuses[n.ID], before[n.ID]+written[n.ID]
		if st.TotalBytes > 0 && written[n.ID] > 0 {
			free, allowance := st.ContentSpace(0).Free, coder.Allowance(st)
			if written[n.ID] > allowance {
				// If the content grows, the last round is the fullest, and has only a part of what is free at the end.
				last := min(allowance, max(free-(after[n.ID]-before[n.ID]), 0)/coder.RoundParts)
				inRounds, most = true, min(most, max(before[n.ID]+allowance, after[n.ID]+last))
			}
			if left := free - (most - before[n.ID]); tightest == "" || left < least {
				tightest, least = c.name(n.ID), left
			}
		}
		peak += most
	}
	if tightest != "" {
		text = fmt.Sprintf(" While both forms exist, it temporarily takes about %s, which leaves %s free on %s.", formatBytes(peak), formatBytes(least), tightest)
	}
	if inRounds {
		text += " To leave room for uploads and rebuilds, it is converted in several rounds, each of which lasts more than a grace period."
	}
	return peak, text
}

// advise explains when the change takes effect, and what would serve this cluster better.
func (c CodingChange) advise() []string {
	grace := quantity.FormatDuration(c.Grace)
	if !c.To.IsCoded() {
		return []string{"Decoding begins immediately, and the space of the shards is freed one grace period (" + grace + ") later."}
	}
	advice := []string{"Content is coded one grace period (" + grace + ") after its last upload, and the space of its old form is freed one more grace period later."}
	if n := len(c.Nodes); c.To == storage.Scheme42 && n >= recommendedNodesMin && n <= recommendedNodesMax {
		advice = append(advice, fmt.Sprintf("On %d nodes, 3+3 is recommended: with 4+2, a destroyed node and one bad sector lose content.", n))
	}
	if c.Planned.R*c.To.Data() <= storage.ShardCount {
		advice = append(advice, fmt.Sprintf("%v saves no space on this cluster, which keeps only %s.", c.To, english.Plural(c.Planned.R, "replica", "")))
	}
	if bare := c.namesOf(func(n storage.RingNode) bool {
		st, responds := c.Statuses[n.ID]
		return responds && len(st.Drives) == 0
	}); bare != "" {
		advice = append(advice, "Coding doubles the number of files, so add a --drive to "+bare+".")
	}
	return advice
}

// namesOf lists the matching members of c.Nodes, or returns "".
func (c CodingChange) namesOf(matches func(storage.RingNode) bool) string {
	ids := map[storage.NodeID]bool{}
	for _, n := range c.Nodes {
		if matches(n) {
			ids[n.ID] = true
		}
	}
	return english.WordSeries(c.names(ids), "and")
}
