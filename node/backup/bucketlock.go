package backup

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/storage"
)

// Several processes may add to a backup in a bucket at once, because they all write the same
// content under a given file name. So a new leader need not wait for a dead leader's lock. Pruning
// needs exclusive access, because it could remove blobs that another process relies on.
//
// A process writes its lock first, and then lists all locks. So if two processes start at once, at least
// one sees the other's lock. The age of a lock is measured by the S3 store's clock.
//
// A lock stays behind if the store fails while it is removed. Its name begins with its owner
// ([Access].Owner), so that the owner can remove it later.
const (
	locksDir    = "locks"
	pruneSuffix = ".prune"

	lockLease     = 10 * time.Minute // a lock not renewed for this long belongs to a dead process
	lockRenewals  = 10               // renewals per lease
	locksMax      = 1000             // most locks that checkLocks reads
	unlockTimeout = 3 * time.Second
)

func (b *bucket) withLock(ctx context.Context, u use, work func(ctx context.Context) error) error {
	if u == reading { // readers take no lock, so read-only credentials are enough for a restore
		return work(ctx)
	}
	mayBeFull := u == freeing
	if mayBeFull {
		u = pruning
	}
	id := rand.Text() // new for each lock, so that a delayed request can't remove a later one
	name := b.ownLockPrefix() + id
	if u == pruning {
		name += pruneSuffix
	}
	text := "ringbin writes to this backup, and removes this object when it is done: " + id + "\n"
	write := func(ctx context.Context) error {
		began := time.Now().Round(0) // without the monotonic clock, which stands still while the machine sleeps
		err := b.put(ctx, name, strings.NewReader(text), int64(len(text)))
		if err == nil {
			b.renewed.Store(&began)
		}
		return err
	}
	defer func() { // also after a failed write, which the store may have carried out all the same
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockTimeout)
		defer cancel()
		_ = b.remove(ctx, name) // if this fails, the lock expires with its lease
	}()
	switch err := b.writeOrCreateBucket(ctx, write); {
	case mayBeFull && isTargetFull(err):
		return b.withLateLock(ctx, name, write, work)
	case err != nil:
		return err
	}
	if u == adding {
		b.ownName, b.ownLock = name, storage.SumCID([]byte(text))
	}
	if err := b.checkLocks(ctx, name, u); err != nil {
		return err
	}
	return b.whileRenewing(ctx, u, write, work)
}

// whileRenewing calls work, and meanwhile renews a lock with `write`.
func (b *bucket) whileRenewing(ctx context.Context, u use, write, work func(context.Context) error) error {
	held, cancel := context.WithCancelCause(ctx)
	// If the lock can't be renewed, cancel the work well before other processes consider the lock expired.
	lost := time.AfterFunc(b.lease/2, func() { cancel(b.leaseExpiredError()) })
	defer lost.Stop()
	var renewing sync.WaitGroup
	defer renewing.Wait()
	defer cancel(nil)
	renewing.Go(func() {
		for {
			select {
			case <-held.Done():
				return
			case <-time.After(b.lease / lockRenewals):
				if write(held) == nil {
					lost.Reset(b.lease / 2)
				}
			}
		}
	})
	if u == pruning {
		b.detectVersioning(held)
		b.removeOldVersions(held)
	}
	err := work(held)
	if err != nil && held.Err() != nil {
		return context.Cause(held)
	}
	return err
}

// checkLockLease returns KindUnavailable if other processes may soon consider this one's locks expired. Each change of
// the backup asks first, because the timers of hold don't notice that the machine has slept.
func (b *bucket) checkLockLease() error {
	if at := b.renewed.Load(); at != nil && time.Since(*at) > b.lease/2 {
		return b.leaseExpiredError()
	}
	return nil
}

func (b *bucket) leaseExpiredError() error {
	return &storage.Error{
		Op: "backup.withLock", Kind: storage.KindUnavailable,
		Text: fmt.Sprintf("the lock of this backup was not renewed in time, because the store at %s failed or this machine slept: try again", b.host),
	}
}

// RemoveLocks removes the locks that runs of access.Owner have left at an address, so that nobody has to wait until
// they expire. None of these runs may be under way. A directory needs nothing, since its lock ends with the run.
func RemoveLocks(ctx context.Context, address string, access Access) error {
	if IsDirectory(address) {
		return nil
	}
	b, err := openBucket(address, access)
	if err != nil {
		return err
	}
	defer b.close()
	return b.list(ctx, locksDir, func(name string, _ int64) error {
		if !strings.HasPrefix(name, b.ownLockPrefix()) {
			return nil
		}
		return b.remove(ctx, name)
	})
}

// ownLockPrefix returns how the names of this owner's locks begin.
func (b *bucket) ownLockPrefix() string { return locksDir + "/" + b.owner + "-" }

// writeOrCreateBucket runs the callback `write`. If the bucket does not exist, it makes the bucket and runs `write`
// again.
func (b *bucket) writeOrCreateBucket(ctx context.Context, write func(context.Context) error) error {
	err := b.retries().Do(ctx, func() error { return write(ctx) })
	if storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	err = b.client.MakeBucket(ctx, b.name, minio.MakeBucketOptions{})
	if err != nil && minio.ToErrorResponse(err).Code != minio.BucketAlreadyOwnedByYou {
		return b.wrapS3Error(ctx, "backup.writeOrCreateBucket", err)
	}
	return write(ctx)
}

// checkLocks returns KindConflict if another process holds a lock that conflicts with the operation u. Pruning
// conflicts with every other lock. checkLocks also removes the locks of dead processes.
func (b *bucket) checkLocks(ctx context.Context, own string, u use) error {
	const op = "backup.checkLocks"
	written := map[string]time.Time{}
	err := b.forEachObject(ctx, locksDir, func(o minio.ObjectInfo) error {
		written[o.Key] = o.LastModified
		if len(written) > locksMax {
			return &storage.Error{Op: op, Kind: storage.KindConflict, Text: fmt.Sprintf("the backup has more than %d locks: stop all backups to it, and delete only its folder %s", locksMax, locksDir)}
		}
		return nil
	})
	if err != nil {
		return err
	}

	now, listed := written[own]
	if !listed {
		return &storage.Error{Op: op, Kind: storage.KindUnavailable, Text: fmt.Sprintf("the store at %s does not list an object that was just written", b.host)}
	}

	for name, at := range written {
		left := b.lease - now.Sub(at)
		switch b.judgeLock(name, own, left, u) {
		case lockHarmless:
		case lockExpired:
			_ = b.remove(ctx, name) // if this fails, the expired lock is still ignored
		case lockConflicts:
			return lockedError(name, left)
		}
	}
	return nil
}

// lockVerdict is what a listed lock means for an operation.
type lockVerdict int

const (
	lockHarmless lockVerdict = iota
	lockExpired
	lockConflicts
)

// judgeLock examines a lock that has `left` of its lease. `own` is the lock that this process has written for u.
func (b *bucket) judgeLock(name, own string, left time.Duration, u use) lockVerdict {
	switch {
	case name == own || name == b.ownName:
		return lockHarmless
	case left < 0:
		return lockExpired
	case u == pruning || strings.HasSuffix(name, pruneSuffix):
		return lockConflicts
	}
	return lockHarmless
}

func lockedError(lock string, left time.Duration) error {
	return &storage.Error{
		Op: "backup.checkLocks", Kind: storage.KindConflict,
		Text: fmt.Sprintf("another process is using the backup: try again later. If it has crashed, its lock %s expires in %s", lock, left.Round(time.Second)),
	}
}
