package dashboard

import (
	"testing"

	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

func TestOnlyUnlockedOldVersionsAreErasable(t *testing.T) {
	t.Parallel()
	const now = 1000
	for name, c := range map[string]struct {
		isLatest bool
		lock     meta.ObjectLock
		want     bool
	}{
		"old":            {want: true},
		"lock has ended": {lock: meta.ObjectLock{Mode: meta.LockCompliance, Until: now}, want: true},
		"newest":         {isLatest: true},
		"locked":         {lock: meta.ObjectLock{Mode: meta.LockGovernance, Until: now + 1}},
		"legal hold":     {lock: meta.ObjectLock{Hold: true}},
	} {
		o := objects.Version{Latest: c.isLatest}
		o.Properties.Lock = c.lock
		if got := isErasable(o, now); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
