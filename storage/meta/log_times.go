package meta

import (
	"cmp"

	"ringbin/storage/clock"
	"ringbin/storage/table"
)

// The replicated state keeps three times (see package clock). The running time is monotonic, the date is wall-clock
// time, and the settled date follows a clock jump only after a delay. Below the feature level [Level3], all three
// equal the largest timestamp in the Raft log.

// advanceClock advances the replicated clock, t.now, to the timestamp that the leader wrote into the log entry.
func (t *tx) advanceClock(s clock.Stamp) {
	s.Running = max(t.now.Running, s.Running)
	was := t.clocks
	if t.level() >= Level3 {
		t.clocks = t.clocks.Next(s, t.cache.settings.ClockProofMillis())
	}
	t.now = t.clocks.TimesAt(s.Running)
	if t.clocks == was {
		return
	}
	table.Put(t, singletonKey(singleClocks), t.clocks)
}

// clockProofDefault is the default of Settings.ClockProofSeconds: how long a clock jump must last before the cluster
// removes records that the jump made expire. Three days outlast a weekend.
const clockProofDefault = 3 * 24 * 60 * 60 // seconds

// ClockProofMillis returns how long a jump of the nodes' clocks must last before the cluster trusts it, in
// milliseconds. Records that the jump made expire are removed only after one to two such periods.
func (s Settings) ClockProofMillis() int64 {
	return 1000 * cmp.Or(s.ClockProofSeconds, clockProofDefault)
}

// toWallClock converts a time on the cluster's monotonic clock to wall-clock time. 0 means "never" and stays 0.
func (s *state) toWallClock(running int64) int64 {
	if running == 0 {
		return 0
	}
	return running + s.now.Date - s.now.Running
}

// Times returns the cluster's clock readings as of the newest log entry that this node has applied.
func (f *FSM) Times() clock.Times { return f.state.Load().now }

// earliestSettling returns the earliest running time at which the settled date can reach `date`, unless the clocks
// jump again. After downtime the settled date lags behind, until the clocks have agreed for a whole proof period.
func earliestSettling(r table.Reader, s Settings, date int64) int64 {
	c, _ := table.Get[clock.Record](r, singletonKey(singleClocks))
	proven := c.Since + s.ClockProofMillis()
	if c.Low[0] <= c.Settled { // the jump was in the current period
		proven += s.ClockProofMillis()
	}
	return min(date-c.Settled, max(proven, date-c.Ahead))
}

// readTimes reads the cluster's clock readings, as of the last applied log entry, from the database.
func readTimes(r table.Reader) clock.Times {
	running, _ := table.Get[int64](r, singletonKey(singleTime))
	c, _ := table.Get[clock.Record](r, singletonKey(singleClocks))
	return c.TimesAt(running)
}
