package node

import (
	"context"
	"testing"

	"ringbin/node/feed"
	"ringbin/node/internal/viewtest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func TestMayHandOver(t *testing.T) {
	t.Parallel()
	const now = 1_000_000
	oldest := now - handoverLagMax.Milliseconds()

	for name, c := range map[string]struct {
		last meta.ReportFollower
		want bool
	}{
		"ready":                     {meta.ReportFollower{Name: "b", Standby: true, Reaches: oldest}, true},
		"too far behind":            {meta.ReportFollower{Name: "b", Standby: true, Reaches: oldest - 1}, false},
		"no complete copy yet":      {meta.ReportFollower{Name: "b", Standby: true}, false},
		"a problem":                 {meta.ReportFollower{Name: "b", Standby: true, Reaches: oldest, Problem: "full"}, false},
		"another standby is behind": {meta.ReportFollower{Name: "c", Standby: true}, true},
		"a backup is behind":        {meta.ReportFollower{Name: "b"}, true},
	} {
		if got := checkMayHandOver([]meta.Follower{{Last: c.last, Since: now}}, "b", now) == nil; got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestUnreadyStandbyNeedsForce(t *testing.T) {
	t.Parallel()
	n := openReady(t)
	operator := accounts.Caller{Operator: true}
	viewtest.Must(t, n.service.ReportProgress(t.Context(), backupCaller, feed.Progress{Name: "b", Log: "1", Standby: true}))

	waiting, cancel := context.WithTimeout(t.Context(), standbyReportPoll)
	defer cancel()
	if _, err := n.service.BeginHandover(waiting, operator, "b", false); err == nil {
		t.Fatal("the cluster was handed over to a standby without a copy")
	}
	viewtest.Must(t, n.service.CheckNotHandedOver(t.Context()))

	_, err := n.service.BeginHandover(t.Context(), operator, "b", true)
	viewtest.Must(t, err)
	if err := n.service.CheckNotHandedOver(t.Context()); storage.CodeOf(err) != errcode.HandedOver {
		t.Errorf("a client after the handover: %v", err)
	}

	takeover := feed.Takeover{Log: "1", Applied: n.fsm.AppliedIndex(), Successor: "next"}
	viewtest.Must(t, n.service.CompleteHandover(t.Context(), backupCaller, takeover))
	if err := n.service.CancelHandover(t.Context(), operator, false); storage.KindOf(err) != storage.KindConflict {
		t.Errorf("cancelling after the promotion: %v", err)
	}
}
