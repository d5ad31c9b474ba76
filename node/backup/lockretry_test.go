package backup

import (
	"context"
	"errors"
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
			err := RetryWhileInUse(t.Context(), func(context.Context) error {
				if time.Since(began) < held {
					return &storage.Error{Kind: storage.KindConflict, Code: codeInUse}
				}
				return nil
			})
			if (err == nil) != succeeds {
				t.Errorf("a lock that is held for %v: %v", held, err)
			}
		}
	})
}

func TestAdoptionWaitsForTheSchedulesAttempt(t *testing.T) {
	t.Parallel()
	o := CreateOptions{Dir: t.TempDir(), Source: sourceAt(t, 10, 0), Adopt: true}
	synctest.Test(t, func(t *testing.T) {
		adopted := make(chan error, 1)
		err := newDirectory(o.Dir).withLock(t.Context(), adding, func(context.Context) error {
			go func() {
				_, err := Create(t.Context(), o)
				adopted <- err
			}()
			synctest.Wait()
			return nil
		})
		if err := errors.Join(err, <-adopted); err != nil {
			t.Error(err)
		}
	})
}
