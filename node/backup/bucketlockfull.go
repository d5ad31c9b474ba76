package backup

import (
	"context"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
)

// A full store refuses even a lock. It refuses the locks of all other processes too, so none of them can begin to add
// until a deletion has made room. Pruning therefore begins if there is no lock, and tries to write its own, and looks for
// others, before each deletion.

// signatureSkewMax is how far the clock of a store that accepts a signature can be from this machine's.
const signatureSkewMax = 15 * time.Minute

// withLateLock prunes a full store. `write` stores the lock with that name.
func (b *bucket) withLateLock(ctx context.Context, name string, write, work func(context.Context) error) error {
	if err := b.checkNoOtherLock(ctx, name); err != nil {
		return err
	}

	var mu sync.Mutex // protects taken
	var taken time.Time
	b.retryLock = func(ctx context.Context) error {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(taken) < b.lease/lockRenewals {
			return nil
		}
		switch err := write(ctx); {
		case isTargetFull(err):
			return b.checkNoOtherLock(ctx, name)
		case err != nil:
			return err
		}
		if err := b.checkLocks(ctx, name, pruning); err != nil {
			return err
		}
		taken = time.Now()
		return nil
	}
	defer func() { b.retryLock = nil }()

	b.detectVersioning(ctx)
	b.removeOldVersions(ctx)
	return work(ctx)
}

// checkNoOtherLock is checkLocks without a lock of this process, whose date would show the store's clock.
func (b *bucket) checkNoOtherLock(ctx context.Context, own string) error {
	return b.forEachObject(ctx, locksDir, func(o minio.ObjectInfo) error {
		left := b.lease + signatureSkewMax - time.Since(o.LastModified)
		if o.Key == own || left < 0 {
			return nil
		}
		return lockedError(o.Key, left)
	})
}
