package backup

import (
	"context"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/storage"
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

	known, err := b.listSnapshotFiles(ctx)
	if err != nil {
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

		err := write(ctx)
		locked := err == nil
		if locked {
			err = b.checkLocks(ctx, name, pruning)
		} else if isTargetFull(err) {
			err = b.checkNoOtherLock(ctx, name)
		}
		if err != nil {
			return err
		}

		if err := b.checkNoNewSnapshot(ctx, known); err != nil {
			return err
		}
		if locked {
			taken = time.Now()
		}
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

func (b *bucket) listSnapshotFiles(ctx context.Context) (map[string]bool, error) {
	names := map[string]bool{}
	err := b.list(ctx, snapshotsDir, func(name string, _ int64) error {
		names[name] = true
		return nil
	})
	return names, err
}

// checkNoNewSnapshot notices a run that began and finished between two looks at the locks.
func (b *bucket) checkNoNewSnapshot(ctx context.Context, known map[string]bool) error {
	return b.list(ctx, snapshotsDir, func(name string, _ int64) error {
		if known[name] {
			return nil
		}
		return &storage.Error{Op: "backup.withLateLock", Kind: storage.KindConflict, Text: "another process has added " + name + " meanwhile: the next backup tries again"}
	})
}
