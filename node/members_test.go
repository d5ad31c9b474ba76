package node

import (
	"testing"

	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/storage"
)

func TestRefusedLeaveNamesItsLoss(t *testing.T) {
	t.Parallel()
	n := openReady(t)
	operator := accounts.Caller{Operator: true}
	_, err := n.service.Operations.Leave(t.Context(), operator, n.ID(), false)
	loss, ok := operations.LossOfForcedLeave(err)
	if !ok || storage.KindOf(err) != storage.KindConflict || loss != "the replication factor will fall to 0 from 1" {
		t.Errorf("without force: %q, %v", loss, err)
	}

	_, err = n.service.Operations.Leave(t.Context(), operator, n.ID(), true)
	if _, ok := operations.LossOfForcedLeave(err); ok || err == nil {
		t.Errorf("the last node, with force: %v", err)
	}
}
