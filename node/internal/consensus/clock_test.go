package consensus

import (
	"testing"
	"time"

	"ringbin/node/internal/viewtest"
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
