package content

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestCommitWaitsForLaggingOwner commits content whose owner gives outdated receipts until it has got the newest
// entries of the log. The commit outlasts the lag of a member that gets them in batches, but it does not try for ever.
func TestCommitWaitsForLaggingOwner(t *testing.T) {
	t.Parallel()
	for lag, want := range map[time.Duration]string{0: "", 200 * time.Millisecond: "", time.Hour: "not_enough_replicas"} {
		synctest.Test(t, func(t *testing.T) {
			st, _ := statetest.New(t)
			ring := storage.Ring{Version: 1, R: 1, W: 1, Nodes: []storage.RingNode{{ID: "owner", Incarnation: 1, Capacity: 1}}}
			for range storage.Partitions {
				ring.Owners = append(ring.Owners, []uint16{0})
			}
			statetest.MustRun(t, st, meta.PutNode{Node: meta.Node{ID: "owner", Name: "owner", Incarnation: 1, Capacity: 1}})
			statetest.MustRun(t, st, meta.SetRing{Ring: ring})
			statetest.MustRun(t, st, meta.CreateAccount{ID: "a", Email: "a@example.com", Name: "A"})
			statetest.MustRun(t, st, meta.Deposit{EntryID: "deposit", Account: "a", AmountCents: 100, Reference: "r"})

			began := time.Now()
			s := New(st, nil, nil, nil, func(_ context.Context, id storage.NodeID, cid storage.CID) (storage.Receipt, bool, error) {
				r := storage.Receipt{Node: id, Incarnation: 1, CID: cid, Time: st.Applied.Times().Running}
				if time.Since(began) >= lag {
					r.Generation = st.Applied.AppliedIndex()
				}
				return r, true, nil
			}, Resources{UploadSlots: 256, RecordBytes: 64 << 20})
			stored := &storedContent{CID: storage.SumCID(make([]byte, 1000))}
			_, _, err := proposeForStoredContent[meta.UploadResult](t.Context(), s, accounts.Caller{Operator: true}, stored, nil, func(r []storage.Receipt) meta.Command {
				return meta.CommitUpload{Account: "a", CID: stored.CID, Days: 30, ContentType: "text/plain", EntryID: "upload", Receipts: r}
			})
			if (err == nil) != (want == "") || err != nil && storage.CodeOf(err) != want {
				t.Errorf("an owner that lags by %v: %v, want %q", lag, err, want)
			}
			if took := time.Since(began); lag == 0 && took > 0 {
				t.Errorf("waited %v for an owner that does not lag", took)
			}
		})
	}
}
