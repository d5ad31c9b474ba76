package consensus

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/internal/localview"
	"ringbin/storage"
	"ringbin/storage/clock"
)

// Clock estimates the cluster's time between log entries. On the leader it also chooses the
// timestamps of new entries, and checks them against the voters' clocks.
type Clock struct {
	view *localview.View

	peers     *peer.Client
	reads     *ReadBarrier
	wallClock func() time.Time // see node.Config.Clock
	monotonic func() time.Time // see node.Config.Monotonic

	counter   clock.Counter
	disagreed atomic.Pointer[time.Time] // when the voters last refused to confirm this node's clock; nil: never
}

// NewClock returns a Clock that reads this node's time from the two functions.
func NewClock(view *localview.View, peers *peer.Client, reads *ReadBarrier, wall, monotonic func() time.Time) *Clock {
	return &Clock{view: view, peers: peers, reads: reads, wallClock: wall, monotonic: monotonic}
}

// askAgain is how long a leader waits before it asks for the voters' clocks again, after they did
// not confirm a change of the cluster's date.
const askAgain = 5 * time.Second

// WallMillis returns this node's wall clock, in Unix milliseconds.
func (c *Clock) WallMillis() int64 { return c.wallClock().UnixMilli() }

// clockReading is a reading of the wall clock, paired with the monotonic clock at the same moment. Comparisons use this
// saved reading instead of a new one, because somebody may set the wall clock in between.
type clockReading struct {
	at  time.Time // has the monotonic clock
	now int64     // Unix milliseconds
}

func (c *Clock) readClock() clockReading {
	return clockReading{at: time.Now(), now: c.WallMillis()}
}

// nowMillis returns the present time in Unix milliseconds. It adds the time that has
// passed on the monotonic clock to the reading.
func (r clockReading) nowMillis() int64 { return r.now + time.Since(r.at).Milliseconds() }

// EstimateTimes estimates the current readings of the cluster's clocks. It takes their values at the newest applied log
// entry, and adds the time that has elapsed since.
func (c *Clock) EstimateTimes() clock.Times {
	t := c.view.FSM.Times()
	if t.Running == 0 { // a new cluster, or a node that has not joined yet
		return clock.Record{}.TimesAt(c.WallMillis())
	}
	_, term := c.view.LeaderTerm()
	return t.After(c.counter.Now(t.Running, term, c.monotonic()) - t.Running)
}

// NowForExpiry returns the wall-clock time by which this node decides what has expired. Normally that is the node's own
// clock, because the cluster's replicated time reaches non-leaders late. If the two differ by more than SkewMax,
// NowForExpiry returns the cluster's time, so that one wrong clock can't change what expires. The exception is a
// restarted node that has not caught up: it uses its own clock if that is ahead, so as not to serve what expired while
// it was down.
func (c *Clock) NowForExpiry() int64 {
	date := c.EstimateTimes().Date
	own := c.WallMillis()
	agrees := (time.Duration(own-date) * time.Millisecond).Abs() <= clock.SkewMax
	aheadAfterRestart := own > date && !c.reads.HasCaughtUp()
	if agrees || aheadAfterRestart {
		return own
	}
	return date
}

// MonotonicMillis returns the cluster's monotonic clock in milliseconds. That clock stands still while all nodes are
// off.
func (c *Clock) MonotonicMillis() int64 { return c.EstimateTimes().Running }

// EntryTimestamps returns the timestamps that this node, as the leader, writes into a new log entry.
func (c *Clock) EntryTimestamps(ctx context.Context) clock.Stamp {
	now := c.EstimateTimes()
	date := c.dateForEntry(ctx, now)
	if c.view.EntriesHaveDate() {
		return clock.Stamp{Running: now.Running, Date: date}
	}
	return clock.Stamp{Running: max(date, now.Running)}
}

// dateForEntry returns the wall-clock time to write into a log entry. Normally that is this node's clock. If this
// clock is far from the cluster's replicated time, dateForEntry asks the voters and returns the time that a majority
// of their clocks supports. It returns 0 if no majority agrees that the replicated time is wrong.
func (c *Clock) dateForEntry(ctx context.Context, now clock.Times) int64 {
	r := c.readClock()
	if !c.view.EntriesHaveDate() && r.now < now.Clocks {
		return 0
	}

	asked := false
	date := clock.DateForEntry(now, r.now, func() []int64 {
		if at := c.disagreed.Load(); at != nil && time.Since(*at) < askAgain {
			return nil
		}
		asked = true
		return c.voterClockOffsets(ctx, r)
	})

	step := time.Duration(date-now.Clocks) * time.Millisecond
	switch {
	case asked && date == 0:
		c.disagreed.Store(new(time.Now()))
		c.view.Logger.Error("this node's clock differs from the cluster's date, and no quorum of voters confirms it",
			"ahead", time.Duration(r.now-now.Clocks)*time.Millisecond)
	case asked && date > now.Clocks && !c.reads.HasCaughtUp(): // the first entry after a start of all nodes
		c.view.Logger.Info("the cluster's date is catching up after downtime", "by", step)
	case asked:
		c.view.Logger.Warn("the clocks of a quorum of voters have moved, and the cluster's date follows them", "by", step)
	}
	return date
}

// ClocksJumped reports whether the voters' wall clocks have jumped away from the cluster's replicated time, which must
// then be corrected.
func (c *Clock) ClocksJumped(ctx context.Context, now clock.Times) bool {
	date := c.dateForEntry(ctx, now)
	return date != 0 && (time.Duration(date-now.Clocks)*time.Millisecond).Abs() > clock.SkewMax
}

// voterClockOffsets returns how many milliseconds each voter's clock is ahead of this node's. The list
// includes this node, as 0. It is nil if fewer than a majority answer.
func (c *Clock) voterClockOffsets(ctx context.Context, r clockReading) []int64 {
	raft, ok := c.view.Raft()
	if !ok {
		return nil
	}

	voters := raft.Voters()
	others := slices.DeleteFunc(slices.Clone(voters), func(id storage.NodeID) bool { return id == c.view.SelfID() })
	asking, cancel := context.WithTimeout(ctx, StatusTimeout)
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

// StatusTimeout is the timeout for asking members for their status.
const StatusTimeout = 2 * time.Second

// QueryStatuses asks nodes for their status. In each answer it replaces Status.Clock by an offset: the
// number of milliseconds by which that node's clock is ahead of this node's.
func (c *Clock) QueryStatuses(ctx context.Context, ids []storage.NodeID) []peer.NodeResult[peer.Status] {
	return c.queryStatusesAt(ctx, ids, c.readClock())
}

// queryStatusesAt is [Clock.QueryStatuses] with offsets from a given reading.
func (c *Clock) queryStatusesAt(ctx context.Context, ids []storage.NodeID, r clockReading) []peer.NodeResult[peer.Status] {
	return peer.FanOut(ctx, ids, len(ids), func(ctx context.Context, id storage.NodeID) (peer.Status, error) {
		before := time.Now()
		st, err := c.peers.Status(ctx, id)
		// The peer read its clock about half a round trip ago.
		st.Clock += time.Since(before).Milliseconds()/2 - r.nowMillis()
		return st, err
	})
}
