package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/gofrs/flock"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/durable"
)

// One process at a time adds to a directory, and holds its file LOCK. Readers exclude only pruning, through the file
// READERS. Only writers create that file, so that it never belongs to a user whose files they cannot open.
const (
	readersFile    = "READERS"
	readerLockPoll = 100 * time.Millisecond
)

func (d *directory) withLock(ctx context.Context, u use, work func(ctx context.Context) error) error {
	switch u {
	case reading:
		return d.withReadLock(ctx, work)
	case pruning:
		return d.withoutReaders(func() error { return work(ctx) })
	case adding:
	}
	for _, folder := range []string{"", snapshotsDir, archiveBlobs} {
		if err := durable.MkdirAll(vfs.Default, d.localPath(folder)); err != nil {
			return storage.E("backup.withLock", storage.KindInternal, err)
		}
	}
	return d.withWriteLock(ctx, func(ctx context.Context) error {
		_ = d.withoutReaders(func() error { return nil }) // it creates READERS
		removeAbandonedWorkDirs(d.path)
		return work(ctx)
	})
}

func (d *directory) withWriteLock(ctx context.Context, work func(ctx context.Context) error) error {
	const op = "backup.withLock"
	lock, err := vfs.Default.Lock(d.localPath(datadir.LockFile))
	if err != nil {
		return &storage.Error{Op: op, Kind: storage.KindConflict, Text: fmt.Sprintf("backup %s is in use by another process", d.path), Err: err}
	}
	tmp := d.localPath(archiveTmp)
	if err = storage.Wrap(op, storage.KindInternal, errors.Join(os.RemoveAll(tmp), os.MkdirAll(tmp, 0o700))); err == nil {
		err = work(ctx)
	}
	return errors.Join(err, os.RemoveAll(tmp), lock.Close())
}

// withReadLock waits while another process prunes. A backup must be readable on any medium, so it continues without the
// lock if READERS is missing or cannot be locked. As in a bucket, the reader then notices a file that was pruned.
func (d *directory) withReadLock(ctx context.Context, work func(ctx context.Context) error) error {
	lock := flock.New(d.localPath(readersFile), flock.SetFlag(os.O_RDONLY))
	_, _ = lock.TryRLockContext(ctx, readerLockPoll)
	if ctx.Err() != nil {
		return errors.Join(context.Cause(ctx), lock.Close())
	}
	return errors.Join(work(ctx), lock.Close())
}

func (d *directory) withoutReaders(work func() error) error {
	const op = "backup.withoutReaders"
	lock := flock.New(d.localPath(readersFile), flock.SetFlag(os.O_CREATE|os.O_RDWR))
	switch locked, err := lock.TryLock(); {
	case err != nil:
		return storage.E(op, storage.KindInternal, err)
	case !locked:
		return &storage.Error{Op: op, Kind: storage.KindConflict, Text: fmt.Sprintf("another process is restoring or verifying %s: the next backup tries again", d.path)}
	}
	return errors.Join(work(), lock.Close())
}
