package health

import (
	"cmp"
	"fmt"
	"slices"

	"ringbin/cluster/layout"
	"ringbin/cluster/peer"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Coding is what a node knows about the coded content of its cluster.
type Coding struct {
	Ring     *storage.Ring // the current one; nil before the first
	Content  meta.CodedContent
	Members  []meta.Node
	Statuses map[storage.NodeID]peer.Status // of the members that respond

	// Measured is set if the members were asked to test their drives before they reported. Those in Untested did not
	// finish, so none of their shards is relied on.
	Measured bool
	Untested map[storage.NodeID]bool
}

// Tally returns how much content is coded with a scheme.
func (c Coding) Tally(s storage.Scheme) meta.CodedTally {
	return map[storage.Scheme]meta.CodedTally{storage.Scheme42: c.Content.With42, storage.Scheme33: c.Content.With33}[s]
}

// Schemes returns the schemes that any content has, the one with the fewest parity shards first.
func (c Coding) Schemes() []storage.Scheme {
	return slices.DeleteFunc([]storage.Scheme{storage.Scheme42, storage.Scheme33}, func(s storage.Scheme) bool {
		return c.Ring == nil || c.Tally(s).Contents == 0
	})
}

// Parity returns how many shards all coded content can lose. Without such content it is that of 3+3, for which shards
// are split evenly over any zones.
func (c Coding) Parity() int { return append(c.Schemes(), storage.Scheme33)[0].Parity() }

// BytesOfShards returns the size of the shards that a node stores if it owns this many; see [storage.Ring.CountShards].
// It assumes that content is spread evenly over the partitions.
func (c Coding) BytesOfShards(owned int) (bytes int64) {
	for _, s := range c.Schemes() {
		bytes += int64(float64(s.ShardSize(c.Tally(s).Bytes)) * float64(owned) / storage.Partitions)
	}
	return bytes
}

// Tolerance returns what content with a scheme survives in a ring, given the members' drives. A member counts as one
// drive if it does not respond, or has put shards of the same content on one drive.
func (c Coding) Tolerance(ring *storage.Ring, s storage.Scheme) layout.Tolerance {
	drives := map[storage.NodeID]int{}
	for id, st := range c.Statuses {
		if st.SharedShards == 0 {
			drives[id] = countDrives(st, storage.DriveStatus.Writable)
		}
	}
	return layout.ComputeTolerance(c.withPresentZones(ring), s, drives)
}

// withPresentZones returns a ring with the zones that its members have now. A ring keeps the old ones while the rebalance
// for a new zone is held.
func (c Coding) withPresentZones(ring *storage.Ring) *storage.Ring {
	if ring == nil {
		return nil
	}
	present := *ring
	present.Nodes = slices.Clone(ring.Nodes)
	for i, n := range present.Nodes {
		present.Nodes[i].Zone = cmp.Or(c.member(n.ID).Zone, n.Zone)
	}
	return &present
}

func countDrives(st peer.Status, matches func(storage.DriveStatus) bool) (n int) {
	for _, d := range st.Drives {
		if matches(d) {
			n++
		}
	}
	return n
}

// Margin is how many more shards the worst coded content can lose.
type Margin struct {
	// Shards is a lower bound, because it assumes that the shards which different members lack belong to the same
	// content. If it is negative, content may be unreadable.
	Shards  int
	Lacking []string // names of the members that lack shards, sorted
}

// Margin returns the current margin, or nil if no content is coded.
func (c Coding) Margin() *Margin { return c.margin(c.countLacking) }

// ReachesEnoughShards reports whether the members that respond own enough shards to read any coded content.
func (c Coding) ReachesEnoughShards() bool {
	m := c.margin(func(n storage.RingNode, owned int) int {
		if _, responds := c.Statuses[n.ID]; responds {
			return 0
		}
		return owned
	})
	return m == nil || m.Shards >= 0
}

func (c Coding) margin(countLacking func(n storage.RingNode, owned int) int) *Margin {
	schemes := c.Schemes()
	if len(schemes) == 0 {
		return nil
	}
	worst, lacking := 0, map[storage.NodeID]bool{}
	for p := range storage.Partitions {
		sum := 0
		c.forEachShardOwner(p, func(n storage.RingNode, owned int) {
			if lacks := countLacking(n, owned); lacks > 0 {
				sum, lacking[n.ID] = sum+lacks, true
			}
		})
		worst = max(worst, sum)
	}
	return &Margin{Shards: schemes[0].Parity() - worst, Lacking: c.names(lacking)}
}

// forEachShardOwner calls `each` once for each node that owns shards of a partition.
func (c Coding) forEachShardOwner(p int, each func(n storage.RingNode, owned int)) {
	for owners := c.Ring.ShardOwners(p); len(owners) > 0; {
		n, before := owners[0], len(owners)
		owners = slices.DeleteFunc(owners, n.IsSame)
		each(n, before-len(owners))
	}
}

// countLacking returns how many of its shards of one content a node may lack.
func (c Coding) countLacking(n storage.RingNode, owned int) int {
	st, responds := c.Statuses[n.ID]
	if !responds || st.Incarnation != n.Incarnation || c.Untested[n.ID] {
		return owned
	}
	drives := max(countDrives(st, storage.DriveStatus.CountedOn), 1)
	perDrive := (owned + drives - 1) / drives
	if st.SharedShards > 0 && countDrives(st, storage.DriveStatus.Writable) >= owned {
		perDrive = owned // the outage does not explain the sharing, so the missing drive may have siblings too
	}
	out := countDrives(st, func(d storage.DriveStatus) bool { return d.Out() && d.Blobs > 0 })
	return min(owned, int(st.ShardsLacking)+out*perDrive)
}

// member returns the record of a member, which is zero for a node that was removed.
func (c Coding) member(id storage.NodeID) meta.Node {
	if i := slices.IndexFunc(c.Members, func(m meta.Node) bool { return m.ID == id }); i >= 0 {
		return c.Members[i]
	}
	return meta.Node{}
}

// name returns the name of a member, or the id of a node that was removed.
func (c Coding) name(id storage.NodeID) string { return cmp.Or(c.member(id).Name, string(id)) }

func (c Coding) names(ids map[storage.NodeID]bool) (names []string) {
	for id := range ids {
		names = append(names, c.name(id))
	}
	slices.Sort(names)
	return names
}

// Reasons returns the health reasons about coded content.
func (c Coding) Reasons() (reasons []Reason) {
	margin := c.Margin()
	if margin == nil {
		return nil
	}
	if margin.Shards <= 0 && len(margin.Lacking) > 0 {
		text := "coded content may have no shard to spare"
		if margin.Shards < 0 {
			text = "coded content may have too few shards to be read"
		}
		reasons = append(reasons, Reason{
			Code: CodeNoMargin, Count: int64(len(margin.Lacking)), Text: AppendMemberNames(text+", because shards are unavailable on", margin.Lacking),
		})
	}
	return slices.Concat(reasons, c.unprotectedReasons(), c.sharedDriveReasons())
}

// unprotectedReasons returns a health reason if a zone holds more shards than coded content can lose (invariant I17).
func (c Coding) unprotectedReasons() []Reason {
	var contents int64
	var named []string
	for _, s := range c.Schemes() {
		if !protectsAll(c.Ring, s) {
			contents += c.Tally(s).Contents
			named = append(named, c.describeTally(s))
		}
	}
	if contents == 0 {
		return nil
	}
	return []Reason{{Code: CodeUnprotected, Count: contents, Text: AppendMemberNames("one node or zone holds more shards than their content can lose", named)}}
}

// sharedDriveReasons returns a health reason for the nodes that have shards of the same content on one drive, although
// they have enough drives. Having fewer is the operator's choice, whose effect [Coding.Tolerance] shows.
func (c Coding) sharedDriveReasons() []Reason {
	tooFew := map[storage.NodeID]bool{}
	var shards int64
	sharing := map[storage.NodeID]bool{}
	for p := range storage.Partitions {
		c.forEachShardOwner(p, func(n storage.RingNode, owned int) {
			tooFew[n.ID] = tooFew[n.ID] || countDrives(c.Statuses[n.ID], storage.DriveStatus.CountedOn) < owned
		})
	}
	for id, st := range c.Statuses {
		if st.SharedShards > 0 && !tooFew[id] {
			shards, sharing[id] = shards+st.SharedShards, true
		}
	}
	if shards == 0 {
		return nil
	}
	text := fmt.Sprintf("shards share a drive with another shard of the same content (%d)", shards)
	return []Reason{{Code: CodeSharedDrive, Count: shards, Text: AppendMemberNames(text, c.names(sharing))}}
}
