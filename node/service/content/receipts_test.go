package content

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
	"ringbin/storage/timing"
)

func TestWaitForReceiptsNamesTheOwner(t *testing.T) {
	t.Parallel()
	s := newService(t)
	s.confirmAt = func(context.Context, storage.NodeID, storage.CID) (storage.Receipt, bool, error) {
		time.Sleep(time.Second)
		return storage.Receipt{}, false, nil
	}

	synctest.Test(t, func(t *testing.T) {
		ctx, waits := timing.WithWaits(t.Context())
		s.CollectReceipts(ctx, blobOf(1))
		if node, waited := waits.SlowestReplica(), waits.Total(timing.Replicas); node != "owner" || waited != time.Second {
			t.Errorf("waited %s, longest for %q", waited, node)
		}
	})
}
