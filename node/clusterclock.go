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

// clusterClock estimates the cluster's time between log entries. On the leader it also chooses the
// timestamps of new entries, and checks them against the voters' clocks.
type clusterClock struct {
	*localView

	peers     *peer.Client
	reads     *readBarrier
	wallClock func() time.Time // see Config.Clock
	monotonic func() time.Time // see Config.Monotonic

	counter   clock.Counter
	disagreed atomic.Pointer[time.Time] // when the voters last refused to confirm this node's clock; nil: never
}

func newClusterClock(view *localView, peers *peer.Client, reads *readBarrier, wall, monotonic func() time.Time) *clusterClock {
	return &clusterClock{localView: view, peers: peers, reads: reads, wallClock: wall, monotonic: monotonic}
}

// askAgain is how long a leader waits before it asks for the voters' clocks again, after they did
// not confirm a change of the cluster's date.
const askAgain = 5 * time.Second

// wallMillis returns this node's wall clock, in Unix milliseconds.
func (c *clusterClock) wallMillis() int64 { return c.wallClock().UnixMilli() }

// clockReading is a reading of the wall clock, paired with the monotonic clock at the same moment. Comparisons use this
// saved reading instead of a new one, because somebody may set the wall clock in between.
type clockReading struct {
	at  time.Time // has the monotonic clock
	now int64     // Unix milliseconds
}

func (c *clusterClock) readClock() clockReading {
	return clockReading{at: time.Now(), now: c.wallMillis()}
}

// nowMillis returns the present time in Unix milliseconds. It adds the time that has
// passed on the monotonic clock to the reading.
func (r clockReading) nowMillis() int64 { return r.now + time.Since(r.at).Milliseconds() }

// estimateTimes estimates the current readings of the cluster's clocks. It takes their values at the newest applied log
// entry, and adds the time that has elapsed since.
func (c *clusterClock) estimateTimes() clock.Times {
	t := c.fsm.Times()
	if t.Running == 0 { // a new cluster, or a node that has not joined yet
		return clock.Record{}.TimesAt(c.wallMillis())
	}
	_, term := c.leaderTerm()
	return t.After(c.counter.Now(t.Running, term, c.monotonic()) - t.Running)
}

// nowForExpiry returns the wall-clock time by which this node decides what has expired. Normally that is the node's own
// clock, because the cluster's replicated time reaches non-leaders late. If the two differ by more than SkewMax,
// nowForExpiry returns the cluster's time, so that one wrong clock can't change what expires. The exception is a
// restarted node that has not caught up: it uses its own clock if that is ahead, so as not to serve what expired while
// it was down.
func (c *clusterClock) nowForExpiry() int64 {
	date, own := c.estimateTimes().Date, c.wallMillis()
	agrees := (time.Duration(own-date) * time.Millisecond).Abs() <= clock.SkewMax
	if agrees || own > date && !c.reads.hasCaughtUp() {
		return own
	}
	return date
}

// monotonicMillis returns the cluster's monotonic clock in milliseconds. That clock stands still while all nodes are
// off.
func (c *clusterClock) monotonicMillis() int64 { return c.estimateTimes().Running }

// entryTimestamps returns the timestamps that this node, as the leader, writes into a new log entry.
func (c *clusterClock) entryTimestamps(ctx context.Context) clock.Stamp {
	now := c.estimateTimes()
	date := c.dateForEntry(ctx, now)
	if c.fsm.Level() >= meta.Level3 {
		return clock.Stamp{Running: now.Running, Date: date}
	}
	return clock.Stamp{Running: max(date, now.Running)}
}

// dateForEntry returns the wall-clock time to write into a log entry. Normally that is this node's clock. If this
// clock is far from the cluster's replicated time, dateForEntry asks the voters and returns the time that a majority
// of their clocks supports. It returns 0 if no majority agrees that the replicated time is wrong.
func (c *clusterClock) dateForEntry(ctx context.Context, now clock.Times) int64 {
	r := c.readClock()
	if c.fsm.Level() < meta.Level3 && r.now < now.Clocks {
		return 0 // below Level3 the cluster's time never goes back
	}
	asked := false
	date := clock.DateForEntry(now, r.now, func() []int64 {
		if at := c.disagreed.Load(); at != nil && time.Since(*at) < askAgain {
			return nil
		}
		asked = true
		return c.voterClockOffsets(ctx, r)
	})
	switch {
	case asked && date == 0:
		c.disagreed.Store(new(time.Now()))
		c.logger.Error("this node's clock differs from the cluster's date, and no quorum of voters confirms it",
			"ahead", time.Duration(r.now-now.Clocks)*time.Millisecond)
	case asked && date > now.Clocks && !c.reads.hasCaughtUp(): // the first entry after a start of all nodes
		c.logger.Info("the cluster's date is catching up after downtime", "by", time.Duration(date-now.Clocks)*time.Millisecond)
	case asked:
		c.logger.Warn("the clocks of a quorum of voters have moved, and the cluster's date follows them", "by", time.Duration(date-now.Clocks)*time.Millisecond)
	}
	return date
}

// clocksJumped reports whether the voters' wall clocks have jumped away from the cluster's replicated time, which must
// then be corrected.
func (c *clusterClock) clocksJumped(ctx context.Context, now clock.Times) bool {
	date := c.dateForEntry(ctx, now)
	return date != 0 && (time.Duration(date-now.Clocks)*time.Millisecond).Abs() > clock.SkewMax
}

// voterClockOffsets returns how many milliseconds each voter's clock is ahead of this node's. The list
// includes this node, as 0. It is nil if fewer than a majority answer.
func (c *clusterClock) voterClockOffsets(ctx context.Context, r clockReading) []int64 {
	raft, ok := c.raft()
	if !ok {
		return nil
	}
	voters := raft.Voters()
	others := slices.DeleteFunc(slices.Clone(voters), func(id storage.NodeID) bool { return id == c.selfID() })
	asking, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	ahead := []int64{0}
	for _, a := range c.queryStatusesAt(asking, others, r) {
		if a.Err == nil {
			ahead = append(ahead, a.Value.Clock)
		}
	}
	if len(ahead) <= len(voters)/2 {
		return nil
	}
	return ahead
}

// statusTimeout is the timeout for asking members for their status.
const statusTimeout = 2 * time.Second

// QueryStatuses asks nodes for their status. In each answer it replaces Status.Clock by an offset: the
// number of milliseconds by which that node's clock is ahead of this node's.
func (c *clusterClock) QueryStatuses(ctx context.Context, ids []storage.NodeID) []peer.NodeResult[peer.Status] {
	return c.queryStatusesAt(ctx, ids, c.readClock())
}

// queryStatusesAt is [clusterClock.QueryStatuses] with offsets from a given reading.
func (c *clusterClock) queryStatusesAt(ctx context.Context, ids []storage.NodeID, r clockReading) []peer.NodeResult[peer.Status] {
	return peer.FanOut(ctx, ids, len(ids), func(ctx context.Context, id storage.NodeID) (peer.Status, error) {
		before := time.Now()
		st, err := c.peers.Status(ctx, id)
		// The peer read its clock about half a round trip ago.
		st.Clock += time.Since(before).Milliseconds()/2 - r.nowMillis()
		return st, err
	})
}
