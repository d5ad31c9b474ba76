package consensus

import (
	"context"
	"errors"
	"testing"
	"time"

	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestReadBarrierWaitsForFirstEntry checks that a new leader serves no read before it has applied the
// first entry of its term, because it may lack entries that an earlier leader committed.
func TestReadBarrierWaitsForFirstEntry(t *testing.T) {
	t.Parallel()
	p := newTestParts(t)
	if _, err := p.reads.requestReadIndex(t.Context()); storage.CodeOf(err) != "no_leader" {
		t.Errorf("without a leader: %v", err)
	}
	p.elect(t)
	viewtest.Must(t, p.state.RunCommand(t.Context(), meta.Tick{}))
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	confirmed := func(context.Context, uint64) error { return nil }
	if _, err := p.reads.readIndex(canceled, confirmed); !errors.Is(err, context.Canceled) {
		t.Errorf("before the term has begun: %v, want a wait", err)
	}
	if p.reads.HasCaughtUp() {
		t.Error("the node counts as up to date before its first read")
	}

	p.reads.MarkTermStarted(p.group.Term())
	viewtest.Must(t, p.reads.CatchUp(t.Context()))
	if err := p.reads.WaitFreshWithin(canceled, time.Hour); err != nil {
		t.Errorf("a read that accepts older data needs no request: %v", err)
	}
}

func TestIsPairAMajority(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		voters []storage.NodeID
		want   bool
	}{
		"two of three":           {[]storage.NodeID{"leader", "other", "c"}, true},
		"two of four":            {[]storage.NodeID{"leader", "other", "c", "d"}, false},
		"the other has no vote":  {[]storage.NodeID{"leader", "c", "d"}, false},
		"the leader has no vote": {[]storage.NodeID{"other", "c", "d"}, false},
	} {
		if got := isPairAMajority(c.voters, "leader", "other"); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
