package consensus

import (
	"testing"
	"time"

	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage/meta"
)

// TestClusterClockIgnoresWallClockJump checks that setting one node's clock neither expires anything nor
// shortens a duration.
func TestClusterClockIgnoresWallClockJump(t *testing.T) {
	t.Parallel()
	p := newFoundedParts(t)
	viewtest.Must(t, p.reads.CatchUp(t.Context()))
	const jump = 24 * time.Hour
	date, running := p.clock.NowForExpiry(), p.clock.MonotonicMillis()

	p.wallAhead.Store(int64(jump))
	if d, r := p.clock.NowForExpiry()-date, p.clock.MonotonicMillis()-running; max(d, r) >= jump.Milliseconds() {
		t.Errorf("after a jump of the wall clock, the date advanced by %d ms and the running time by %d ms", d, r)
	}
	p.monotonicAhead.Store(int64(jump))
	if d, r := p.clock.NowForExpiry()-date, p.clock.MonotonicMillis()-running; min(d, r) < (jump - time.Minute).Milliseconds() {
		t.Errorf("after a day has passed, the date advanced by %d ms and the running time by %d ms", d, r)
	}
}

// TestDateSurvivesTheRaiseAfterYears starts on the first release's data, whose entries have one time, ten years later.
func TestDateSurvivesTheRaiseAfterYears(t *testing.T) {
	t.Parallel()
	p := newTestParts(t)
	p.elect(t)
	statetest.MustRun(t, p.state, meta.Tick{})
	p.wallAhead.Store(int64(10 * 365 * 24 * time.Hour))
	if stamp := p.clock.EntryTimestamps(t.Context()); stamp.Date != 0 {
		t.Errorf("an older member could not read an entry with %+v", stamp)
	}

	for _, c := range []meta.Command{meta.Tick{}, meta.RaiseLevel{Level: meta.LevelFloor}, meta.Tick{}} {
		statetest.MustRun(t, p.state, c)
		if off := time.Duration(p.clock.WallMillis()-p.view.FSM.Now()) * time.Millisecond; off.Abs() > time.Minute {
			t.Errorf("after %T, the cluster's date is off by %v", c, off)
		}
	}
}
