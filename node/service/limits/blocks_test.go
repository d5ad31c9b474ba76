package limits

import (
	"testing"
	"testing/synctest"

	"ringbin/node/internal/accountstest"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

func TestMonthlyQuotaCountsEachRequestOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // so that the month cannot change
		_, st := accountstest.New(t)
		const quota = blocksPerNode + 1 // a block has two requests, and the last has one
		patch := meta.JSONBinPatch{RequestsPerMonth: new(int64(quota)), RequestsPerMinute: new(int64)}
		statetest.MustRun(t, st, meta.SetSettings{Patch: meta.SettingsPatch{JSONBin: &patch}})
		s := New(st, nil, nil)

		for range quota {
			statetest.ExpectCode(t, "within the quota", s.AdmitBins(t.Context(), accounts.Caller{Account: "a"}), "")
		}
		statetest.ExpectCode(t, "above it", s.AdmitBins(t.Context(), accounts.Caller{Account: "a"}), "quota_exhausted")
		statetest.ExpectCode(t, "another account", s.AdmitBins(t.Context(), accounts.Caller{Account: "b"}), "")
	})
}
