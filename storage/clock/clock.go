// Package clock keeps the time of a cluster whose machines may have wrong clocks.
//
// A clock that is wrong for a moment must not remove anything, because what was removed
// by mistake can't come back. A cluster therefore has three times:
//
//   - The running time only increases. Leaders measure it with monotonic clocks, so nobody can
//     set it. It stands still while the whole cluster is off. Durations use it.
//   - The date is what the clocks of the voters show. It may jump, also back. It decides
//     what readers see, and when new records begin and end.
//   - The settled date decides what can't be undone, such as the removal of expired
//     records. It follows a jump only after the clocks have agreed on it for a whole
//     proof period.
//
// So a clock jump only hides the records that it makes expire, and removes nothing. They reappear
// once the clocks are right again. Waiting is the only way to tell a machine that was off for 40
// days from a clock that is 40 days ahead.
//
// This package only computes. Package meta stores a [Record] in the replicated state, and
// package node reads the clocks. All times are Unix milliseconds.
package clock

import (
	"slices"
	"sync"
	"time"
)

// Times holds the readings of a cluster's clocks at one moment, in milliseconds. Running is monotonic, Date is the
// wall-clock time, and Settled is the wall-clock time without recent jumps.
type Times struct {
	Running int64
	Date    int64 // never before Settled
	Settled int64
	Clocks  int64 // what the clocks show; differs from Date only while they are behind Settled
}

// After returns t advanced by ms milliseconds, assuming that no clock jumps in that time.
func (t Times) After(ms int64) Times {
	return Times{Running: t.Running + ms, Date: t.Date + ms, Settled: t.Settled + ms, Clocks: t.Clocks + ms}
}

// Stamp has the times that a leader writes into a log entry.
type Stamp struct {
	Running int64
	Date    int64 // what the clocks show; 0 if the voters disagree: the date then follows the running time
}

// noise is the largest clock drift that is ignored. Without this tolerance, nearly every log entry would change the
// clock offsets stored in a [Record].
const noise = 50 // milliseconds

// Record stores how far the cluster's wall-clock times are ahead of its monotonic clock (the running time), in
// milliseconds. In the zero value all these times are equal.
type Record struct {
	Ahead   int64 `cbor:"1,keyasint"` // how far the clocks are ahead of the running time
	Settled int64 `cbor:"2,keyasint"` // how far the settled date is ahead of the running time

	// Low and High are the minimum and maximum of the clock offset Ahead: [0] in the current period, [1] in the
	// previous one. A period is as long as a clock jump must last to be accepted. Since is when the current period
	// began, on the cluster's monotonic clock.
	Since int64    `cbor:"3,keyasint"`
	Low   [2]int64 `cbor:"4,keyasint"`
	High  [2]int64 `cbor:"5,keyasint"`
}

// TimesAt returns the cluster's times at the moment when its monotonic clock reads `running`.
func (r Record) TimesAt(running int64) Times {
	t := Times{Running: running, Settled: running + r.Settled, Clocks: running + r.Ahead}
	t.Date = max(t.Clocks, t.Settled)
	return t
}

// Next returns the clock offsets, updated for a log entry with the timestamps s. The argument `proof` is how many
// milliseconds a clock jump must last before r.Settled follows it.
func (r Record) Next(s Stamp, proof int64) Record {
	if passed := s.Running - r.Since; passed >= proof {
		r.Low[1], r.High[1] = r.Low[0], r.High[0]
		if passed >= 2*proof { // the clocks did not change for a whole period
			r.Low[1], r.High[1] = r.Ahead, r.Ahead
		}
		r.Since, r.Low[0], r.High[0] = s.Running, r.Ahead, r.Ahead
	}
	if ahead := s.Date - s.Running; s.Date != 0 && absDiff(ahead, r.Ahead) > noise {
		r.Ahead = ahead
		r.Low[0], r.High[0] = min(r.Low[0], ahead), max(r.High[0], ahead)
	}
	// Move r.Settled only if it is outside the range of clock offsets seen in the current and the previous period. So
	// it follows a clock jump only after the jump has lasted a whole period.
	r.Settled = min(max(r.Settled, min(r.Low[0], r.Low[1])), max(r.High[0], r.High[1]))
	return r
}

func absDiff(a, b int64) int64 { return max(a-b, b-a) }

// SkewMax is how far the clocks of members may differ. A node whose clock is off by more is
// not ready, and must not lead.
const SkewMax = 2 * time.Second

// DateForEntry returns the date that a leader writes into a log entry. Normally that is `own`, the leader's clock. If
// `own` differs by more than SkewMax from the expected date now.Clocks, DateForEntry returns the date that a majority
// of the voters' clocks supports. It returns 0 if no majority agrees that now.Clocks is wrong.
//
// The callback `voters` returns how far each voter's clock is ahead of `own`, for a majority including the leader. It
// returns nil if no majority answers.
func DateForEntry(now Times, own int64, voters func() []int64) int64 {
	off := own - now.Clocks
	if absDiff(off, 0) <= SkewMax.Milliseconds() {
		return own
	}
	ahead := voters()
	if len(ahead) == 0 {
		return 0
	}
	slices.Sort(ahead)
	// Use the median of the voters' clocks, so that one wrong clock can't move the date. With two middle values,
	// move only as far as both agree.
	lower, upper := off+ahead[(len(ahead)-1)/2], off+ahead[len(ahead)/2]
	if move := min(max(0, lower), upper); absDiff(move, 0) > noise {
		return now.Clocks + move
	}
	return 0
}

// Counter extrapolates the cluster's monotonic clock (the running time) between log entries, using the node's own
// monotonic clock. The zero value is ready to use.
type Counter struct {
	mu      sync.Mutex
	applied int64 // the running time from which it counts
	began   time.Time
	term    uint64
}

// slower makes a Counter lose one part in 10,000 against the machine's monotonic clock. So even a slightly fast
// hardware clock can't push the cluster's time ahead of real time.
const slower = 10_000

// Now returns the cluster's monotonic time (the running time) at `moment`: a log entry's time plus the time
// that has passed locally since. `applied` is the time of the newest applied entry. `term` is the Raft term
// in which this node leads, or 0.
//
// A follower measures from the newest entry. A leader keeps measuring from the last entry before its term; otherwise
// its clock would fall behind by the commit latency of each entry. Call Now every few seconds, because the measurement
// starts only at the first call after an entry.
func (c *Counter) Now(applied int64, term uint64, moment time.Time) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if leads := term != 0 && term == c.term; !leads && applied != c.applied || c.began.IsZero() {
		c.applied, c.began = applied, moment
	}
	c.term = term
	passed := moment.Sub(c.began)
	now := c.applied + (passed - passed/slower).Milliseconds()
	if applied > now { // in entries below cluster level 3, the running time follows the clocks when they jump
		c.applied, c.began = applied, moment
		return applied
	}
	return now
}
