package meta

import (
	"cmp"

	"ringbin/storage/clock"
	"ringbin/storage/table"
)

// The state has the three times of package clock: running time, date and settled date. Below the
// level [LevelDates] all three are the largest timestamp in the log.

// setTimes sets the times of an entry from the times that its leader wrote into it.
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

// clockProofDefault is the length of a proof period if the setting is 0. It covers a
// weekend.
const clockProofDefault = 3 * 24 * 60 * 60 // seconds

// ClockProofMillis returns the length of a proof period in milliseconds. When the clocks jump, the
// settled date follows only after one to two such periods.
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

// timesIn returns the times of a state.
func timesIn(r table.Reader) clock.Times {
	running, _ := table.Get[int64](r, single(singleTime))
	c, _ := table.Get[clock.Record](r, single(singleClocks))
	return c.Times(running)
}
