package content

import (
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/storage/meta"
)

func TestCostLimitOutlastsAPriceChange(t *testing.T) {
	t.Parallel()
	for price, want := range map[int64]string{0: "", 3: "max_cost_exceeded"} {
		s, cid := newService(t), blobOf(1)
		setPrice := func(cents int64) {
			statetest.MustRun(t, s.state, meta.SetSettings{Patch: meta.SettingsPatch{PriceCentsPerGiB: &cents}})
		}
		setPrice(0)
		in, err := s.Begin(t.Context(), ann, Upload{CID: &cid, ContentLength: -1, Days: 36_480, CostMax: new(int64)})
		if err != nil {
			t.Fatal(err)
		}
		in.stored = &storedContent{CID: cid, receipts: s.CollectReceipts(t.Context(), cid)}

		setPrice(price)
		statetest.ExpectCode(t, "commit", statetest.ErrorOf3(in.Commit(t.Context(), 36_480, "text/plain")), want)
		in.Close()
	}
}
