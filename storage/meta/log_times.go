package meta

import (
	"cmp"

	"ringbin/storage/clock"
	"ringbin/storage/table"
)

// The state has the three times of package clock: running time, date and settled date. Below the
// level [LevelDates] all three are the largest timestamp in the log.

// setTimes updates the cluster's running time, date and settled date from the timestamp that the
// leader wrote into the log entry.
func (t *tx) setTimes(s clock.Stamp) {
	s.Running = max(t.now.Running, s.Running)
	was := t.clocks
	if t.level() >= LevelDates {
		t.clocks = t.clocks.Next(s, t.cache.settings.ClockProofMillis())
	}
	t.now = t.clocks.Times(s.Running)
	if t.clocks == was {
		return
	}
	table.Put(t, single(singleClocks), t.clocks)
}

// clockProofDefault is the default of Settings.ClockProofSeconds: how long the clocks must agree on a
// date before expired records are removed. It covers a weekend.
const clockProofDefault = 3 * 24 * 60 * 60 // seconds

// ClockProofMillis returns the proof period in milliseconds: how long the clocks must agree on a date before it is
// trusted. After a clock jump, the settled date (which decides removals) follows only after one to two such periods.
func (s Settings) ClockProofMillis() int64 {
	return 1000 * cmp.Or(s.ClockProofSeconds, clockProofDefault)
}

// dateOf converts a running time to a date. It returns 0, which means never, unchanged.
func (s *state) dateOf(running int64) int64 {
	if running == 0 {
		return 0
	}
	return running + s.now.Date - s.now.Running
}

// Times returns the times of the newest log entry that this node has applied.
func (f *FSM) Times() clock.Times { return f.state.Load().now }

// timesIn reads the cluster's running time, date and settled date from the database.
func timesIn(r table.Reader) clock.Times {
	running, _ := table.Get[int64](r, single(singleTime))
	c, _ := table.Get[clock.Record](r, single(singleClocks))
	return c.Times(running)
}
