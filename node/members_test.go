package node

import (
	"strings"
	"testing"

	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/storage"
)

func TestOnlyNodeIsNotToldToForceALeave(t *testing.T) {
	t.Parallel()
	n := openReady(t)
	for _, force := range []bool{false, true} {
		_, err := n.service.Operations.Leave(t.Context(), accounts.Caller{Operator: true}, n.ID(), force)
		_, offersForce := operations.LossOfForcedLeave(err)
		if offersForce || storage.KindOf(err) != storage.KindConflict || !strings.Contains(err.Error(), "the only copy") {
			t.Errorf("force %t: %v", force, err)
		}
	}
}
