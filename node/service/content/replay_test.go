package content

import (
	"context"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// A retry costs nothing, so it must get its stored result although a new request would be refused.
func TestReplayIsExemptFromChecksOfACharge(t *testing.T) {
	t.Parallel()
	s := newService(t)
	cid := upload(t, s, blobOf(1)).CID
	finished := &state.Idempotency{Key: "finished"}
	statetest.ExpectCode(t, "the first request", statetest.ErrorOf3(s.Retention().Extend(t.Context(), ann, Extension{CID: cid, Days: 30, Idem: finished})), "")

	statetest.MustRun(t, s.state, meta.SetRenewal{Account: "a", CID: cid, Days: 30})
	s.findLost = func(context.Context, []storage.CID) (map[storage.CID][]storage.NodeID, error) {
		return Unreadable{cid: nil}, nil
	}
	in := Incoming{s: s, caller: ann, u: Upload{CostMax: new(int64)}}
	const costly, lost = "max_cost_exceeded", "not_enough_replicas"

	for name, row := range map[string]struct {
		idem              *meta.Idempotency
		upload, extension string
	}{
		"a retry":               {finished.Hashed(ann, ""), "", ""},
		"no key":                {nil, costly, lost},
		"a new key":             {(&state.Idempotency{Key: "new"}).Hashed(ann, ""), costly, lost},
		"another account's key": {finished.Hashed(accounts.Caller{Account: "b"}, ""), costly, lost},
	} {
		statetest.ExpectCode(t, name, in.checkCost(t.Context(), cid, 90, row.idem), row.upload)
		err := s.Retention().checkNotLost(t.Context(), ann, cid, row.idem)
		statetest.ExpectCode(t, name, err, row.extension)
	}
}
