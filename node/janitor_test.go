package node

import (
	"testing"
	"time"

	"ringbin/node/internal/viewtest"
	"ringbin/storage/meta"
)

// TestJanitorRemovesExpiredRecords checks that the janitor removes a record once it has expired, and no other.
func TestJanitorRemovesExpiredRecords(t *testing.T) {
	t.Parallel()
	p := newFoundedParts(t)
	j, now := newJanitor(p.View, p.Raft, p.State, p.Clock), p.Clock.NowForExpiry()
	viewtest.Must(t, p.State.RunCommand(t.Context(), meta.CreateAccount{ID: "a", Email: "a@example.com", Name: "A"}))
	for id, expires := range map[string]int64{"link01": now + time.Hour.Milliseconds(), "link02": 0} {
		viewtest.Must(t, p.State.RunCommand(t.Context(), meta.CreateLink{ID: id, Account: "a", Target: "https://example.com", Created: now, Expires: expires}))
	}
	for _, want := range []int64{2, 1} {
		j.runTasksOnce(t.Context())
		if got := p.View.FSM.RecordCounts().Links; got != want {
			t.Errorf("after %v: %d links, want %d", time.Duration(p.WallAhead.Load()), got, want)
		}
		p.WallAhead.Add(int64(2 * time.Hour))
		p.MonotonicAhead.Add(int64(2 * time.Hour))
	}
}
