package coder

import (
	"fmt"
	"maps"
	"time"

	"github.com/dustin/go-humanize"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// Converted content takes the space of both forms for a grace period, while uploads and rebuilds must still fit. So the
// coders work in rounds: each round may fill a part of every member's free space, and the next one begins when the old
// forms are erased. A coder takes only its share of that part, so it needs no news of what the others have written.

// FloorFactor times a node's minimum free space must stay free after a conversion.
const FloorFactor = 2

// RoundParts is the inverse of the largest fraction of a member's room for uploads that one round takes.
const RoundParts = 2

const (
	// smallRoundParts is the inverse of the fraction that a round may take even if a rebuild would need it.
	smallRoundParts = 8
	// statusAge is how long the space of erased blobs may take to show in the members' statuses.
	statusAge = 10 * time.Second
)

// Allowance returns how many bytes all coders together may add to a member in one round. If the member has room to
// rebuild any one of its drives on the others, the round leaves it that room, as far as the conversion still advances.
func Allowance(st peer.Status) int64 {
	space := contentSpace(st)
	room := max(space.Free-space.Floor, 0)

	var largest int64
	for _, d := range st.Drives {
		if d.Writable() {
			largest = max(largest, d.Bytes+d.Room())
		}
	}

	if spare := room - largest; largest > 0 && spare > 0 {
		return min(max(spare, room/smallRoundParts), room/RoundParts)
	}
	return room / RoundParts
}

func contentSpace(st peer.Status) peer.Space { return st.ContentSpace(max(st.FloorBytes, 0)) }

// round is what one coder may still write to each member until its old forms are erased. The zero value is a new round.
type round struct {
	spent  time.Time // of its last conversion; zero: there has been none
	shares map[storage.NodeID]share
}

type share struct {
	left  int64
	total int64 // the member's total space, which changes with its drives
}

// renewIfOver begins a new round once the old forms of the last one are erased, given the present grace period.
func (r *round) renewIfOver(grace time.Duration) {
	if time.Since(r.spent) >= grace+grace/4+statusAge { // erasing takes time, too
		*r = round{}
	}
}

// available returns how many bytes this coder, one of `coders`, may still write to a member.
func (r *round) available(id storage.NodeID, st peer.Status, coders int) int64 {
	space := contentSpace(st)
	if s, used := r.shares[id]; used && s.total == space.Total {
		return min(s.left, (space.Free-space.Floor)/RoundParts/int64(coders)) // uploads may have taken the room
	}
	return Allowance(st) / int64(coders)
}

// grant is the permission for one job: the members' shares as they are once it is done.
type grant map[storage.NodeID]share

// spend records a conversion.
func (r *round) spend(g grant) {
	if len(g) == 0 {
		return
	}

	if r.shares == nil {
		r.shares = grant{}
	}
	maps.Copy(r.shares, g)
	r.spent = time.Now()
}

// shortage is why a job cannot be done now.
type shortage struct {
	text     string
	expected bool // it ends with the round
}

// findRoom returns the permission for a job, or names a member that lacks the room for its part.
func (c *Coder) findRoom(j job) (grant, *shortage) {
	info, held, err := c.o.Stat(j.cid)
	hasGoodReplica := err == nil && held && !info.Corrupt
	if j.to == storage.Replicated && hasGoodReplica {
		return nil, nil // the replicas have not been erased yet, so decoding takes no space and frees that of the shards
	}

	ring, _ := c.o.FSM.Ring()
	owners, size := ring.OwnersOf(j.cid), j.cid.Size()
	if j.to.IsCoded() {
		owners, size = ring.ShardOwners(j.cid.Partition()), j.to.ShardSize(size)
	}

	needed := map[storage.NodeID]int64{}
	for _, o := range owners {
		needed[o.ID] += size
	}

	c.round.renewIfOver(c.grace())
	statuses := c.o.Statuses()
	g := grant{}
	for _, o := range owners {
		st := statuses[o.ID]
		space := contentSpace(st)
		if space.Total == 0 {
			continue
		}

		need := needed[o.ID]
		left := c.round.available(o.ID, st, len(ring.Nodes))
		isFirst := c.round.spent.IsZero()
		least := max(FloorFactor*space.Floor+need, space.Floor+RoundParts*need)

		switch {
		case space.Free < least:
			text := fmt.Sprintf("%s has %s free, and converting needs more than %s", c.nameOf(o.ID), formatBytes(space.Free), formatBytes(least))
			return nil, &shortage{text: text}
		case need > left && !isFirst:
			text := fmt.Sprintf("the free space of %s is kept for uploads and rebuilds until the old forms of converted content are erased", c.nameOf(o.ID))
			return nil, &shortage{expected: true, text: text}
		case need > left && !c.mayExceedShare(statuses):
			text := fmt.Sprintf("%s has only %s free, so the nodes convert large content one after the other", c.nameOf(o.ID), formatBytes(space.Free))
			return nil, &shortage{text: text}
		}
		g[o.ID] = share{left - need, space.Total}
	}
	return g, nil
}

// mayExceedShare reports whether this coder may begin a round with content that is larger than its share. Only one coder
// with work may, so that the rounds together still leave room.
func (c *Coder) mayExceedShare(statuses map[storage.NodeID]peer.Status) bool {
	for id, st := range statuses {
		if id < c.o.Self && st.Coder.DueContents > 0 {
			return false
		}
	}
	return statuses[c.o.Self].Coder.DueContents > 0 // otherwise the statuses are older than the work
}

func formatBytes(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }
