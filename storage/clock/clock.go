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

// Times are the three times of a cluster at one moment.
type Times struct {
	Running int64
	Date    int64 // never before Settled
	Settled int64
	Clocks  int64 // what the clocks show; differs from Date only while they are behind Settled
}

// After returns the times ms milliseconds later if nobody sets a clock.
func (t Times) After(ms int64) Times {
	return Times{Running: t.Running + ms, Date: t.Date + ms, Settled: t.Settled + ms, Clocks: t.Clocks + ms}
}

// Stamp has the times that a leader writes into a log entry.
type Stamp struct {
	Running int64
	Date    int64 // what the clocks show; 0 if the voters disagree: the date then follows the running time
}

// noise is the largest clock drift that a Record ignores. So most log entries leave the Record
// unchanged.
const noise = 50 // milliseconds

// Record stores the offsets between the cluster's running time, date and settled date, in
// milliseconds. In the zero value all three times are equal.
type Record struct {
	Ahead   int64 `cbor:"1,keyasint"` // how far the clocks are ahead of the running time
	Settled int64 `cbor:"2,keyasint"` // how far the settled date is ahead of the running time

	// Low and High are the minimum and maximum of Ahead: [0] in the current proof period, [1] in
	// the previous one. A proof period is how long a clock jump must last to be accepted. Since is
	// the running time at which the current period began.
	Since int64    `cbor:"3,keyasint"`
	Low   [2]int64 `cbor:"4,keyasint"`
	High  [2]int64 `cbor:"5,keyasint"`
}

// Times returns the three times at a running time.
func (r Record) Times(running int64) Times {
	t := Times{Running: running, Settled: running + r.Settled, Clocks: running + r.Ahead}
	t.Date = max(t.Clocks, t.Settled)
	return t
}

// Next returns the record after a log entry with the stamp s. The argument `proof` is the proof
// period in milliseconds: how long a clock jump must last before the settled date follows it.
func (r Record) Next(s Stamp, proof int64) Record {
	if passed := s.Running - r.Since; passed >= proof {
		r.Low[1], r.High[1] = r.Low[0], r.High[0]
		if passed >= 2*proof { // the clocks did not change for a whole period
			r.Low[1], r.High[1] = r.Ahead, r.Ahead
		}
		r.Since, r.Low[0], r.High[0] = s.Running, r.Ahead, r.Ahead
	}
	if ahead := s.Date - s.Running; s.Date != 0 && distance(ahead, r.Ahead) > noise {
		r.Ahead = ahead
		r.Low[0], r.High[0] = min(r.Low[0], ahead), max(r.High[0], ahead)
	}
	// Clamp the settled offset to the range of clock offsets seen in the current and the previous
	// period.
	r.Settled = min(max(r.Settled, min(r.Low[0], r.Low[1])), max(r.High[0], r.High[1]))
	return r
}

func distance(a, b int64) int64 { return max(a-b, b-a) }

// SkewMax is how far the clocks of members may differ. A node whose clock is off by more is
// not ready, and must not lead.
const SkewMax = 2 * time.Second

// Read returns the date that a leader writes into a log entry. That is `own`, the leader's clock,
// if it is within SkewMax of now.Clocks. Otherwise the voters' clocks decide. The callback `voters`
// returns how far each is ahead of `own`, for a majority including the leader, or nil if no
// majority answers. Read returns 0 if no majority agrees that now.Clocks is wrong.
func Read(now Times, own int64, voters func() []int64) int64 {
	off := own - now.Clocks
	if distance(off, 0) <= SkewMax.Milliseconds() {
		return own
	}
	ahead := voters()
	if len(ahead) == 0 {
		return 0
	}
	slices.Sort(ahead)
	// The date moves only as far as a majority agrees, so one wrong clock moves nothing.
	lower, upper := off+ahead[(len(ahead)-1)/2], off+ahead[len(ahead)/2]
	if move := min(max(0, lower), upper); distance(move, 0) > noise {
		return now.Clocks + move
	}
	return 0
}

// Counter counts the running time on one node between log entries. The zero value is
// ready.
type Counter struct {
	mu      sync.Mutex
	applied int64 // the running time from which it counts
	began   time.Time
	term    uint64
}

// slower makes a Counter run slower than its monotonic clock, by one part in 10,000. So an
// oscillator that is fast by less than that can't push the running time ahead of real time.
const slower = 10_000

// Now returns the running time at a moment on the monotonic clock. The argument `applied` is the running time
// of the newest log entry that the node has applied. `term` is the term in which the node leads, or 0. A
// follower counts from the newest entry. A leader counts from the last entry before its term; otherwise it
// would lose the time that each of its own entries takes. A node must call Now every few seconds, because
// counting from an entry begins only with the first call after it.
func (c *Counter) Now(applied int64, term uint64, moment time.Time) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if leads := term != 0 && term == c.term; !leads && applied != c.applied || c.began.IsZero() {
		c.applied, c.began = applied, moment
	}
	c.term = term
	passed := moment.Sub(c.began)
	now := c.applied + (passed - passed/slower).Milliseconds()
	if applied > now { // below cluster level 3, the running time follows the clocks when they jump
		c.applied, c.began = applied, moment
		return applied
	}
	return now
}
