package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/gofrs/flock"

	"ringbin/node/datadir"
	"ringbin/storage"
)

// One process at a time adds to a directory, and holds its file LOCK. Readers exclude only pruning, through the file
// READERS. Only writers create that file, so that it never belongs to a user whose files they cannot open.
//
// A follower never releases LOCK, so a repair adds its files under the lock of a reader.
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
	case freeing:
		return d.withWriteLock(func() error { return d.withLock(ctx, pruning, work) })
	case joining:
		return d.withPruningPostponed(ctx, work)
	case adding:
	}
	if err := d.makeFolders(""); err != nil {
		return err
	}
	return d.withWriteLock(func() error {
		if err := d.makeFolders(snapshotsDir, blobsDir, tmpDir); err != nil {
			return err
		}
		return work(ctx)
	})
}

func (d *directory) withWriteLock(work func() error) error {
	const op = "backup.withLock"
	lock, err := d.fs.Lock(d.localPath(datadir.LockFile))
	if _, notOpened := errors.AsType[*fs.PathError](err); notOpened {
		return d.writeError(op, err)
	}
	if err != nil {
		return inUseError(d.path, err)
	}

	removeAbandonedWorkDirs(d.path)
	if err := d.removeUnfinishedFiles(); err != nil {
		return errors.Join(err, lock.Close())
	}
	_ = d.createReadersFile() // pruning reports a failure

	return errors.Join(work(), d.removeUnfinishedFiles(), lock.Close())
}

const codeInUse = "backup_in_use"

func inUseError(path string, cause error) error {
	text := fmt.Sprintf("backup %s is in use by another process (beside a continuous backup, add --check to take a snapshot now)", path)
	return &storage.Error{Op: "backup.withLock", Kind: storage.KindConflict, Code: codeInUse, Text: text, Err: cause}
}

// removeUnfinishedFiles leaves them for a later run while there are readers, because a repair may be writing them.
func (d *directory) removeUnfinishedFiles() error {
	readers := flock.New(d.localPath(readersFile), flock.SetFlag(os.O_RDWR))
	if alone, err := readers.TryLock(); err == nil && !alone {
		return nil
	}
	err := d.removeScratchFiles()
	return errors.Join(d.writeError("backup.removeUnfinishedFiles", err), readers.Close())
}

// removeScratchFiles removes tmpDir, except for what a user has put there.
func (d *directory) removeScratchFiles() error {
	names, err := d.fs.List(d.localPath(tmpDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	hasForeignFiles := false
	for _, name := range names {
		path := tmpDir + "/" + name
		if !scratchName.MatchString(path) {
			hasForeignFiles = true
			continue
		}
		if err := d.fs.RemoveAll(d.localPath(path)); err != nil {
			return err
		}
	}

	if hasForeignFiles {
		return nil
	}
	return d.fs.RemoveAll(d.localPath(tmpDir))
}

// withPruningPostponed is withReadLock for a process that must not continue without the lock.
func (d *directory) withPruningPostponed(ctx context.Context, work func(ctx context.Context) error) error {
	lock := flock.New(d.localPath(readersFile), flock.SetFlag(os.O_RDONLY))
	if _, err := lock.TryRLockContext(ctx, readerLockPoll); err != nil {
		return inUseError(d.path, err)
	}
	if err := d.makeFolders(tmpDir); err != nil {
		return errors.Join(err, lock.Close())
	}
	return errors.Join(work(ctx), lock.Close())
}

func (d *directory) createReadersFile() error {
	f, err := os.OpenFile(d.localPath(readersFile), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err == nil {
		err = errors.Join(f.Close(), datadir.InheritOwner(f.Name()))
	}
	return d.writeError("backup.createReadersFile", err)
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
	switch err := d.createReadersFile(); {
	case isTargetFull(err): // the file does not exist, so no reader holds it
		return work()
	case err != nil:
		return err
	}

	lock := flock.New(d.localPath(readersFile), flock.SetFlag(os.O_RDWR))
	switch locked, err := lock.TryLock(); {
	case err != nil:
		return d.writeError(op, err)
	case !locked:
		return &storage.Error{Op: op, Kind: storage.KindConflict, Text: fmt.Sprintf("another process is restoring or verifying %s: the next backup tries again", d.path)}
	}
	return errors.Join(work(), lock.Close())
}
