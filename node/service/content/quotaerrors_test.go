package content

import (
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestUploadsInProgressAreNoFullQuota(t *testing.T) {
	t.Parallel()
	st, _ := statetest.New(t)
	statetest.MustRun(t, st, meta.SetSettings{Patch: meta.SettingsPatch{AnonymousQuotaBytes: new(int64(5000))}})
	for size, full := range map[int64]bool{5000: false, 5001: true} {
		err := (&Service{state: st}).predictQuotaError(meta.Claim{Size: size, Pending: 1000, Free: true})
		if storage.KindOf(err) != storage.KindFull || storage.IsQuotaFull(err) != full {
			t.Errorf("%d bytes: %#v", size, err)
		}
	}
}
