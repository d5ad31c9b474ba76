package node

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
)

func TestBackupWaitsForItsPredecessorsLock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for held, succeeds := range map[time.Duration]bool{12 * time.Second: true, time.Hour: false} {
			began := time.Now()
			err := retryWhileInUse(t.Context(), func(context.Context) error {
				if time.Since(began) < held {
					return &storage.Error{Kind: storage.KindConflict, Code: "backup_in_use"}
				}
				return nil
			})
			if (err == nil) != succeeds {
				t.Errorf("a lock that is held for %v: %v", held, err)
			}
		}
	})
}
