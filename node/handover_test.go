package node

import (
	"context"
	"testing"
	"time"

	"ringbin/node/feed"
	"ringbin/node/internal/viewtest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

func TestUnreadyStandbyNeedsForce(t *testing.T) {
	t.Parallel()
	n := openReady(t)
	operator := accounts.Caller{Operator: true}
	viewtest.Must(t, n.service.Operations.ReportProgress(t.Context(), backupCaller, feed.Progress{Name: "b", Log: "1", Standby: true}))

	waiting, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := n.service.Operations.BeginHandover(waiting, operator, "b", false); err == nil {
		t.Fatal("the cluster was handed over to a standby without a copy")
	}
	viewtest.Must(t, n.service.Operations.CheckNotHandedOver(t.Context()))

	_, err := n.service.Operations.BeginHandover(t.Context(), operator, "b", true)
	viewtest.Must(t, err)
	if err := n.service.Operations.CheckNotHandedOver(t.Context()); storage.CodeOf(err) != errcode.HandedOver {
		t.Errorf("a client after the handover: %v", err)
	}

	takeover := feed.Takeover{Log: "1", Applied: n.fsm.AppliedIndex(), Successor: "next"}
	viewtest.Must(t, n.service.Operations.CompleteHandover(t.Context(), backupCaller, takeover))
	if err := n.service.Operations.CancelHandover(t.Context(), operator, false); storage.KindOf(err) != storage.KindConflict {
		t.Errorf("cancelling after the promotion: %v", err)
	}
}
