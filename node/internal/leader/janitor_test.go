package leader

import (
	"context"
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
		viewtest.Must(t, p.State.RunCommand(t.Context(), meta.CreateLink{ID: id, Account: "a", Destination: "https://example.com", Created: now, Expires: expires}))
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

func TestMayRunUpkeep(t *testing.T) {
	t.Parallel()
	canceled, cancel := context.WithCancel(t.Context())
	cancel()

	for name, c := range map[string]struct {
		ctx      context.Context
		leads    bool
		handover uint64
		want     bool
	}{
		"the leader":   {t.Context(), true, 0, true},
		"closing":      {canceled, true, 0, false},
		"another node": {t.Context(), false, 0, false},
		"handed over":  {t.Context(), true, 1, false},
	} {
		if got := mayRunUpkeep(c.ctx, c.leads, meta.SiteHandover{Index: c.handover}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestJanitorRestsWithoutLeadership(t *testing.T) {
	t.Parallel()
	p := newTestParts(t)
	j := newJanitor(p.View, p.Raft, p.State, p.Clock)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()

	j.runCleanupWhileLeader(ctx)
	if !j.checked.IsZero() {
		t.Error("the janitor has looked for work")
	}
}
