package backup

import (
	"context"
	"errors"
	"slices"

	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Pruning usually follows a new backup, for which a full target has no room. Such a target is pruned first, without
// a write. The retention period is the same, and more is kept: the newest complete backup, all later ones, and all
// content that the cluster still refers to, because the target may have its last copy.

// pruneFullTarget removes what has expired, and returns the number of files.
func pruneFullTarget(ctx context.Context, o CreateOptions) (int64, error) {
	tg, err := openTarget(o.Dir, o.Access, o.Logger)
	if err != nil {
		return 0, err
	}
	defer tg.files.close()

	b := &backup{target: tg, o: o}
	err = tg.withLockAndWorkDir(ctx, freeing, o.WorkDir, b.pruneWithoutNewBackup)
	return b.report.Pruned, err
}

// explainStillFull adds to the error of a full target why pruning has failed, if it has.
func explainStillFull(full, notPruned error) error {
	if notPruned == nil {
		return full
	}
	return fullError(ErrorMessage(full) + ". Pruning has failed: " + ErrorMessage(notPruned))
}

func (b *backup) pruneWithoutNewBackup(ctx context.Context) (err error) {
	if _, err := b.checkEncryptionKey(ctx); err != nil {
		return err
	}
	b.earlier, err = b.readCatalog(ctx)
	if err != nil {
		return err
	}

	at := b.earlier.defaultIndex()
	if at < 0 || b.earlier[at].IncompleteReason() != "" {
		return nil
	}
	newest := b.earlier[at]
	if err := b.checkHasAllFiles(ctx, newest.Manifest); err != nil { // it may become the only one
		return b.blockedBy(newest, err)
	}

	needed, err := b.newInventory()
	if err != nil {
		return err
	}
	defer func() { _ = needed.close() }() // it is thrown away

	if err := b.markLiveContent(ctx, needed); err != nil {
		return err
	}
	lacking, err := b.estimateNextBackup(ctx, needed)
	if err != nil {
		return err
	}

	p, err := b.planForFullTarget(ctx)
	if err != nil {
		return err
	}
	if err := b.markKeptBackups(ctx, p, needed); err != nil {
		return err
	}

	p.dropsLogs, err = b.mustDropLogs(ctx, p, needed, lacking)
	if err != nil {
		return err
	}
	if !p.dropsLogs {
		if err := b.markNeededLogs(ctx, p.kept, p.logs, segmentFile{}, needed); err != nil {
			return err
		}
	}

	if err := b.checkNoOtherManifest(ctx, p.all); err != nil {
		return err
	}
	return b.removeUnneeded(ctx, p, needed)
}

// checkHasAllFiles reads a snapshot's metadata, and looks for its blobs. An operator may have deleted some to make room.
func (b *backup) checkHasAllFiles(ctx context.Context, m Manifest) error {
	if err := b.copySnapshot(ctx, m); err != nil {
		return err
	}
	stored, err := b.listBlobFiles(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = stored.close() }() // it is thrown away

	fsm, err := b.openLocalSnapshot()
	if err != nil {
		return err
	}
	err = stores.ForEachLiveBlob(ctx, fsm, func(blob meta.Blob) error {
		name := b.storedName(b.blobName(blob.CID))
		file, err := stored.get(name)
		if err != nil {
			return err
		}

		isStored := file.size == b.storedSize(blob.CID.Size())
		if isStored || slices.Contains(m.Burned, blob.CID) {
			return nil
		}
		const text = "some of its content is missing, so the older backups are kept"
		return &storage.Error{Op: "backup.checkHasAllFiles", Kind: storage.KindCorrupt, Text: text}
	})
	return errors.Join(err, fsm.Close())
}

// markLiveContent adds the cluster's present blobs to an inventory. Its snapshot also proves that the target belongs to the
// cluster, and provides the clock by which backups expire.
func (b *backup) markLiveContent(ctx context.Context, to inventory) error {
	fsm, err := b.takeSnapshot(ctx)
	if err != nil {
		return err
	}
	err = stores.ForEachLiveBlob(ctx, fsm, func(blob meta.Blob) error {
		return to.set(b.storedName(b.blobName(blob.CID)), fileInfo{size: blob.CID.Size()})
	})
	return errors.Join(err, fsm.Close())
}

// estimateNextBackup returns how many bytes a backup would add. `live` has only the result of markLiveContent.
func (b *backup) estimateNextBackup(ctx context.Context, live inventory) (int64, error) {
	lacking := b.report.SnapshotBytes + b.report.BlobBytes
	err := b.files.list(ctx, blobsDir, func(name string, _ int64) error {
		file, err := live.get(name)
		lacking -= max(file.size, 0)
		return err
	})
	return lacking, err
}

func (b *backup) planForFullTarget(ctx context.Context) (pruningPlan, error) {
	p, err := b.planFor(ctx, b.earlier)
	if err != nil {
		return p, err
	}
	head, err := b.readManifest(ctx, manifestFile)
	if err != nil && !isMissingOrCorrupt(err) {
		return p, err
	}

	p.kept = p.keptAtFullTarget(head.Name)
	return p, nil
}

// keptAtFullTarget returns p.kept and the expired backups that stay because no new one takes their place. `head` is the
// backup in manifest.json, which cannot be replaced now.
func (p pruningPlan) keptAtFullTarget(head string) (kept catalog) {
	newest := p.all.defaultIndex()
	rivals := p.rivalsOfNewest()
	for i, l := range p.all {
		mayBeNewest := i >= newest || rivals.has(l.number)
		if p.kept.has(l.number) || mayBeNewest || l.Name == head {
			kept = append(kept, l)
		}
	}
	return kept
}

// rivalsOfNewest returns the backups that have the best state if the newest one was made by a stale clone.
func (p pruningPlan) rivalsOfNewest() (rivals catalog) {
	for _, end := range newTimeline(p.all, p.logs).rivals() {
		rivals = append(rivals, end.base)
	}

	furthest := p.all[p.all.defaultIndex()]
	for _, l := range p.all {
		isComplete := l.IncompleteReason() == ""
		if isComplete && compareLogPositions(l.Manifest, furthest.Manifest) > 0 {
			furthest = l
		}
	}
	return append(rivals, furthest)
}

// mustDropLogs reports whether the log after the newest snapshot has to go, because the content that only it names fills
// the target. The `lacking` bytes of a new backup must fit into its place.
func (b *backup) mustDropLogs(ctx context.Context, p pruningPlan, needed inventory, lacking int64) (bool, error) {
	if !b.mayDropLogs(p) {
		return false, nil
	}

	room := b.usableFreeBytes(lacking)
	addIfUnneeded := func(name string, size int64) error {
		isNeeded, err := needed.has(name)
		if !isNeeded {
			room += size
		}
		return err
	}
	for _, folder := range []string{logsDir, blobsDir} {
		if err := b.files.list(ctx, folder, addIfUnneeded); err != nil {
			return false, err
		}
	}
	return room >= lacking, nil
}

// mayDropLogs makes the log the last resort, because it has the newest restorable state: no other backup may be left,
// and all of it must have expired.
func (b *backup) mayDropLogs(p pruningPlan) bool {
	if len(p.all) > 1 || len(p.logs) == 0 {
		return false
	}
	for _, log := range p.logs {
		if slices.ContainsFunc(log, b.isRetained) {
			return false
		}
	}

	in, remote := b.files.(*bucket)
	freesNothing := remote && in.versionsKept != ""
	return !freesNothing
}

// usableFreeBytes returns the free space of a full target. If that seems to suffice, a quota or the inodes are the limit.
func (b *backup) usableFreeBytes(lacking int64) int64 {
	d, local := b.files.(*directory)
	if !local {
		return 0
	}
	free, _ := freeBytesIn(d.path) // 0 if it is unknown
	if free >= lacking {
		return 0
	}
	return free
}
