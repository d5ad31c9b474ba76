package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"

	"ringbin/node/datadir"
	"ringbin/node/internal/disk"
	"ringbin/node/resume"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
)

// restoreContent copies the live blobs that the data directory and the drives lack.
func (r *restore) restoreContent(ctx context.Context, fsm *meta.FSM) error {
	if r.dir.IsResumed() && len(r.o.Drives) > 0 { // an earlier run may have filled the data directory for lack of drives
		err := r.withStore(ctx, fsm, func(c *contentRestore) error { return c.store.MoveAllToDrives(ctx) })
		if err != nil && storage.KindOf(err) != storage.KindFull { // checkSpace has the figures
			return err
		}
	}
	return r.withStore(ctx, fsm, func(c *contentRestore) error { return c.checkSpaceAndCopy(ctx) })
}

// withStore opens the blob store with its drives, and calls `work`.
func (r *restore) withStore(ctx context.Context, fsm *meta.FSM, work func(*contentRestore) error) (err error) {
	// As in a node, the ballast lets the database finish its writes if the disk fills up.
	memTable := r.memTableBytes()
	ballast, err := disk.OpenBallast(r.fs, filepath.Join(r.work, datadir.Ballast), ballastMemTables*memTable, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	store, err := blob.Open(r.dir.Path(datadir.Blobs), blob.Options{ // a store outlives the call that opens it
		FS: watchFull(ctx, ballast.WrapFS(), r.fullError), DriveFS: r.fs, Logger: r.logger, MemTableBytes: uint64(memTable), FreeFloorBytes: restoreFloorBytes, KeepPartial: true,
		MediumToDrives: true, Node: r.report.Node, Drives: r.o.Drives, DataDir: datadir.PathForMarkers(r.fs, r.o.DataDir),
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	ballast.AttachStore(store.SetFull)

	c := &contentRestore{restore: r, store: store, fsm: fsm, memTable: memTable}
	if err := c.attachDrives(ctx); err != nil {
		return err
	}
	return work(c)
}

func (c *contentRestore) checkSpaceAndCopy(ctx context.Context) error {
	lacking, err := c.findLacking(ctx)
	if err != nil {
		return err
	}
	err = c.checkSpace(ctx, lacking)
	if c.mayCompress && storage.KindOf(err) == storage.KindFull {
		c.meter.notify("%s. Trying anyway, because the file system may compress the content", ErrorMessage(err))
	} else if err != nil {
		return err
	}

	c.hasWork = true
	return c.copyLacking(ctx)
}

// contentRestore is the part of a restore during which the blob store is open.
type contentRestore struct {
	*restore

	store    *blob.Store
	fsm      *meta.FSM
	memTable int64 // its size in the store
}

func (c *contentRestore) copyLacking(ctx context.Context) error {
	c.meter.begin(stageCopyContent, c.report.ReusedBytes, c.manifest.BlobBytes)
	err := forEachLiveBlobParallel(ctx, c.fsm, c.restoreBlob)
	slices.SortFunc(c.report.Lost, storage.CID.Compare)
	if err != nil {
		return err
	}
	if err := requireDrivesOK(c.store); err != nil {
		return err
	}

	if lost := c.report.Lost; len(lost) > 0 && !c.o.AllowLost {
		return &storage.Error{
			Op: "backup.copyLacking", Kind: storage.KindCorrupt,
			Text: fmt.Sprintf("%d blobs of the backup are missing or corrupt, starting with %s: use --allow-lost to restore the rest, or select an earlier moment with --at", len(lost), lost[0]),
		}
	}
	_, err = c.store.PrunePartials(func(storage.CID) bool { return false })
	return err
}

func (c *contentRestore) restoreBlob(ctx context.Context, cid storage.CID) error {
	if info, held, err := c.store.Stat(cid); err != nil || held && !info.Corrupt {
		return err // findLacking has counted it
	}
	meter := &blobMeter{total: &c.meter}
	err := c.downloadPatiently(ctx, cid, meter)
	if err != nil && !isMissingOrCorrupt(err) { // a failure of the backup's storage does not mean that the blob is lost
		return err
	}
	meter.moveTo(cid.Size())

	inShards := err != nil && hasIntactShards(ctx, c.store, c.fsm, cid)
	c.mu.Lock()
	defer c.mu.Unlock()
	if inShards {
		c.report.Reused++
		c.report.ReusedBytes += cid.Size()
	} else if err != nil {
		c.logger.Warn("content is missing or corrupt in the backup", "blob", cid, "err", err)
		c.report.Lost = append(c.report.Lost, cid)
		return nil
	}
	c.report.Blobs++
	c.report.BlobBytes += cid.Size()
	return nil
}

// disappearancesMax limits how often the download of one blob waits for the whole backup to return.
const disappearancesMax = 10

// downloadPatiently reports a blob as missing or damaged only if it is so twice while the backup itself is there. An
// unmounted disk lacks every file, and so does a proxy whose store is restarting.
func (c *contentRestore) downloadPatiently(ctx context.Context, cid storage.CID, meter *blobMeter) error {
	suspected := false
	for range disappearancesMax {
		fault := c.download(ctx, cid, meter)
		if !isMissingOrCorrupt(fault) || errors.Is(fault, errOtherBytes) {
			return fault
		}
		wasAway, err := c.awaitBackup(ctx)
		if err != nil {
			return err
		}
		if suspected && !wasAway {
			return fault
		}
		suspected = !wasAway
	}
	return c.disappearedError()
}

// awaitBackup returns once the target is present, and reports whether it had to wait.
func (c *contentRestore) awaitBackup(ctx context.Context) (wasAway bool, _ error) {
	policy := resume.Policy{IsTemporary: isMissingOrCorrupt, Patience: c.o.OutageWait, OnRetry: func(cause error) {
		wasAway = true
		c.meter.announceOutage(cause)
	}}
	err := policy.Do(ctx, func() error {
		f, err := c.openStoredRange(ctx, manifestFile, 0, 1)
		if err == nil {
			return f.Close()
		}
		if isMissingOrCorrupt(err) { // a backup is usable without that file
			_, err = c.latestManifest(ctx)
		}
		return err
	})
	if isMissingOrCorrupt(err) {
		return true, c.disappearedError()
	}
	return wasAway, err
}

func (c *contentRestore) disappearedError() error {
	text := c.address + " has disappeared during the restore: mount it again, or check its store"
	return &storage.Error{Op: "backup.Restore", Kind: storage.KindUnavailable, Text: text}
}

// download copies a blob into the store. Its errors have the kinds of [target.readFile].
func (c *contentRestore) download(ctx context.Context, cid storage.CID, meter *blobMeter) error {
	var file *openedFile
	open := func(offset int64) (_ io.ReadCloser, err error) {
		meter.moveTo(offset)
		if file, err = c.openFileAt(ctx, c.blobName(cid), offset, cid.Size()); err != nil {
			return nil, err
		}
		if err := file.fault(); err != nil {
			return nil, errors.Join(err, file.body.Close())
		}
		return readCloser{io.TeeReader(file.plain, meter), file.body}, nil
	}

	// The lowest generation suits any moment that a later run may select. With one above the new cluster's index, the
	// node would ignore the commands to erase the copy.
	mark := blob.Mark{Generation: 1, Time: c.fsm.Times().Running}
	_, err := c.store.PutResumable(ctx, cid, open, mark)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case file != nil && file.fault() != nil:
		return file.fault()
	case storage.KindOf(err) == storage.KindInvalid:
		return storage.E("backup.download", storage.KindCorrupt, errOtherBytes)
	}
	return err
}

type readCloser struct {
	io.Reader
	io.Closer
}
