package node

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
)

// clocks holds this node's state for estimating the cluster's time between log entries, and for checking it.
type clocks struct {
	counter   clock.Counter
	disagreed atomic.Pointer[time.Time] // when the voters last refused to confirm this node's clock; nil: never
}

// askAgain is how long a leader waits before it asks for the voters' clocks again, after they did
// not confirm a change of the cluster's date.
const askAgain = 5 * time.Second

// clock returns this node's wall clock, in Unix milliseconds.
func (n *Node) clock() int64 { return n.cfg.Clock().UnixMilli() }

// clockReading is a reading of the wall clock, paired with the monotonic clock at the same moment. Comparisons use this
// saved reading instead of a new one, because somebody may set the wall clock in between.
type clockReading struct {
	at  time.Time // has the monotonic clock
	now int64     // Unix milliseconds
}

func (n *Node) readClock() clockReading { return clockReading{at: time.Now(), now: n.clock()} }

// current returns the present time in Unix milliseconds. It adds the time that has
// passed on the monotonic clock to the reading.
func (r clockReading) current() int64 { return r.now + time.Since(r.at).Milliseconds() }

// times estimates the current readings of the cluster's clocks. It takes their values at the newest applied log
// entry, and adds the time that has elapsed since.
func (n *Node) times() clock.Times {
	t := n.fsm.Times()
	if t.Running == 0 { // a new cluster, or a node that has not joined yet
		return clock.Record{}.Times(n.clock())
	}
	_, term := n.leads()
	return t.After(n.clocks.counter.Now(t.Running, term, n.cfg.Monotonic()) - t.Running)
}

// date returns the wall-clock time by which this node decides what has expired. Normally that is the node's own
// clock, because the cluster's replicated time reaches followers late. If the two differ by more than SkewMax, date
// returns the cluster's time, so that one wrong clock can't change what expires. The exception is a restarted node
// that has not caught up: it uses its own clock if that is ahead, so as not to serve what expired while it was down.
func (n *Node) date() int64 {
	date, own := n.times().Date, n.clock()
	agrees := (time.Duration(own-date) * time.Millisecond).Abs() <= clock.SkewMax
	if agrees || own > date && !n.reads.hasCaughtUp() {
		return own
	}
	return date
}

// running returns the cluster's monotonic clock in milliseconds. That clock stands still while all nodes are off.
func (n *Node) running() int64 { return n.times().Running }

// stamp returns the timestamps that this node, as the leader, writes into a new log entry.
func (n *Node) stamp(ctx context.Context) clock.Stamp {
	now := n.times()
	date := n.readDate(ctx, now)
	if n.fsm.Level() >= meta.Level3 {
		return clock.Stamp{Running: now.Running, Date: date}
	}
	return clock.Stamp{Running: max(date, now.Running)}
}

// readDate returns the wall-clock time to write into a log entry. Normally that is this node's clock. If this
// clock is far from the cluster's replicated time, readDate asks the voters and returns the time that a majority
// of their clocks supports. It returns 0 if no majority agrees that the replicated time is wrong.
func (n *Node) readDate(ctx context.Context, now clock.Times) int64 {
	r := n.readClock()
	if n.fsm.Level() < meta.Level3 && r.now < now.Clocks {
		return 0 // below Level3 the cluster's time never goes back
	}
	asked := false
	date := clock.Read(now, r.now, func() []int64 {
		if at := n.clocks.disagreed.Load(); at != nil && time.Since(*at) < askAgain {
			return nil
		}
		asked = true
		return n.votersAhead(ctx, r)
	})
	switch {
	case asked && date == 0:
		n.clocks.disagreed.Store(new(time.Now()))
		n.logger.Error("this node's clock is off the cluster's date, and a majority of the voters does not confirm it",
			"ahead", time.Duration(r.now-now.Clocks)*time.Millisecond)
	case asked && date > now.Clocks && !n.reads.hasCaughtUp(): // the first entry after a start of all nodes
		n.logger.Info("the cluster's date catches up with the time in which it was off", "by", time.Duration(date-now.Clocks)*time.Millisecond)
	case asked:
		n.logger.Warn("the clocks of a majority of the voters have moved, and the cluster's date follows them", "by", time.Duration(date-now.Clocks)*time.Millisecond)
	}
	return date
}

// clocksMoved reports whether the voters' wall clocks have jumped away from the cluster's replicated time, which must
// then be corrected.
func (n *Node) clocksMoved(ctx context.Context, now clock.Times) bool {
	date := n.readDate(ctx, now)
	return date != 0 && (time.Duration(date-now.Clocks)*time.Millisecond).Abs() > clock.SkewMax
}

// votersAhead returns how many milliseconds each voter's clock is ahead of this node's. The list
// includes this node, as 0. It is nil if fewer than a majority answer.
func (n *Node) votersAhead(ctx context.Context, r clockReading) []int64 {
	raft, ok := n.raft()
	if !ok {
		return nil
	}
	voters := raft.Voters()
	others := slices.DeleteFunc(slices.Clone(voters), func(id storage.NodeID) bool { return id == n.self() })
	asking, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	ahead := []int64{0}
	for _, a := range n.askStatus(asking, others, r) {
		if a.Err == nil {
			ahead = append(ahead, a.Value.Clock)
		}
	}
	if len(ahead) <= len(voters)/2 {
		return nil
	}
	return ahead
}

// askStatus asks nodes for their status. In each answer it replaces Status.Clock by an offset: the
// number of milliseconds by which that node's clock is ahead of this node's.
func (n *Node) askStatus(ctx context.Context, ids []storage.NodeID, r clockReading) []peer.NodeResult[peer.Status] {
	return peer.FanOut(ctx, ids, len(ids), func(ctx context.Context, id storage.NodeID) (peer.Status, error) {
		before := time.Now()
		st, err := n.peers.Status(ctx, id)
		// The peer read its clock about half a round trip ago.
		st.Clock += time.Since(before).Milliseconds()/2 - r.current()
		return st, err
	})
}
