package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// keepSlack delays pruning until the oldest snapshot's age exceeds the retention period by 25 % (1/keepSlack).
// Pruning lists every file of the target, which is too expensive to do after each backup.
const keepSlack = 4

// pruningPlan is what a target has, and what of it stays.
type pruningPlan struct {
	all, kept catalog
	logs      logs
	due       bool
	dropsLogs bool // also the expired segments after a kept snapshot go; see mustDropLogs
}

func (b *backup) planPruning(ctx context.Context) (p pruningPlan, err error) {
	if p.all, err = b.rereadCatalog(ctx); err != nil { // another process may have finished a backup after this one
		return p, err
	}
	for _, l := range b.earlier {
		if !p.all.has(l.number) {
			return p, unsteadyError(l.number)
		}
	}
	return b.planFor(ctx, p.all)
}

func (b *backup) planFor(ctx context.Context, all catalog) (p pruningPlan, err error) {
	p.all = all
	if p.logs, err = b.listLogs(ctx); err != nil {
		return p, err
	}
	if len(p.logs) > 0 && b.o.Keep == 0 {
		return p, badOptionError("prune", "it would remove the whole history of a continuous backup: set a retention period with --keep instead")
	}
	p.kept, p.due = b.backupsToKeep(p.all, p.logs)
	return p, nil
}

func (b *backup) checkNoOtherManifest(ctx context.Context, known catalog) error {
	return b.files.list(ctx, snapshotsDir, func(name string, _ int64) error {
		if number, isManifest, ours := b.parseSnapshotName(name); ours && isManifest && !known.has(number) {
			return unsteadyError(number)
		}
		return nil
	})
}

// unsteadyError is for a manifest that only some listings have. Its absence must not cost the files that it names.
func unsteadyError(number uint64) error {
	return &storage.Error{Op: "backup.prune", Kind: storage.KindUnavailable, Text: fmt.Sprintf("backup %d has appeared or vanished during this run: the next one tries again", number)}
}

// pruneUnderLock is prune. A follower takes the lock only if there is work, because its successor would have to wait for it.
func (b *backup) pruneUnderLock(ctx context.Context) error {
	if b.joined {
		return inUseError(b.address, nil)
	}
	if b.shipper != nil {
		if p, err := b.planPruning(ctx); err != nil || !p.due {
			return err
		}
	}
	return b.files.withLock(ctx, pruning, b.prune)
}

// prune removes the backups that have expired, and then all files that no other backup needs.
func (b *backup) prune(ctx context.Context) error {
	needed, err := b.newInventory()
	if err != nil {
		return err
	}
	defer func() { _ = needed.close() }() // it is thrown away
	var tail segmentFile
	if b.shipper != nil { // before the listing, so that every segment is either listed or spared
		defer b.shipper.stopSparing()
		if tail, err = b.shipper.startSparing(ctx, needed); err != nil {
			return err
		}
	}
	p, err := b.planPruning(ctx)
	if err != nil || !p.due {
		return err
	}
	if err := b.markKeptBackups(ctx, p, needed); err != nil {
		return err
	}
	if err := b.markNeededLogs(ctx, p.kept, p.logs, tail, needed); err != nil {
		return err
	}
	if err := b.checkNoOtherManifest(ctx, p.all); err != nil {
		return err
	}
	if err := b.writeLatestManifest(ctx, p.all); err != nil { // an overlapping run may have left the name of an expired backup there
		return err
	}
	return b.removeUnneeded(ctx, p, needed)
}

func (b *backup) markKeptBackups(ctx context.Context, p pruningPlan, needed inventory) error {
	for _, l := range p.kept {
		if err := b.markNeededFiles(ctx, l, needed); err != nil {
			return b.blockedBy(l, err)
		}
		if err := b.checkNewOldestBase(ctx, p, l); err != nil {
			return b.blockedBy(l, err)
		}
	}
	return nil
}

// blockedBy explains that it is unknown which files a backup needs.
func (b *backup) blockedBy(l Listed, err error) error {
	text := fmt.Sprintf("backup %s: %s", l.Name, ErrorMessage(err))
	if isMissingOrCorrupt(err) && !l.Default {
		text += fmt.Sprintf(". Pruning resumes when that backup expires, or when you delete %s, which gives up the moments and the content that only it has", b.storedName(manifestName(l.Name)))
	}
	return &storage.Error{Op: "backup.prune", Kind: storage.KindOf(err), Text: text}
}

// removeUnneeded removes each kind of file before those that it names, so that an interruption leaves no backup with
// missing files.
func (b *backup) removeUnneeded(ctx context.Context, p pruningPlan, needed inventory) error {
	bases := p.kept
	if p.dropsLogs {
		bases = nil
	}
	for _, step := range []struct {
		folder string
		takes  func(name string) bool
	}{
		{snapshotsDir, func(name string) bool { _, isManifest, ours := b.parseSnapshotName(name); return ours && isManifest }},
		{snapshotsDir, func(name string) bool { _, _, ours := b.parseSnapshotName(name); return ours }},
		{logsDir, func(name string) bool { f, ours := b.parseSegmentName(name); return ours && b.hasExpired(f, bases) }},
		{chunksDir, isContentFile},
		{archiveBlobs, isContentFile},
	} {
		remove := b.files.removeAll
		if step.folder == archiveBlobs && b.shipper != nil {
			remove = b.shipper.removeBetweenRounds
		}
		removed, err := remove(ctx, step.folder, func(name string) (bool, error) {
			file, err := needed.get(name)
			return file.size < 0 && step.takes(name), err
		})
		if step.folder != chunksDir { // a snapshot counts as one file
			b.report.Pruned += removed
		}
		// Without the sync, a power loss could bring back a manifest whose files the next step has removed.
		if err = cmp.Or(err, b.files.sync()); err != nil {
			return err
		}
	}
	return nil
}

// age returns the age of something with two dates. A single wrong clock must not delete backups, so it is the lower one
// by this machine's clock, and by the cluster's clock that ignores recent jumps.
func (b *backup) age(own, cluster time.Time) time.Duration {
	return min(b.report.Created.Sub(own), b.settled.Sub(cluster))
}

func isContentFile(name string) bool {
	is, _ := classifyBlobFile(name)
	return is
}

// backupsToKeep returns the backups that stay, and whether it is time to prune. Only a backup that was finished before
// this run took its snapshot can expire, so a run never removes the result of a run that overlapped it.
func (b *backup) backupsToKeep(c catalog, all logs) (kept catalog, due bool) {
	earlier := map[string]bool{}
	for _, l := range b.earlier {
		earlier[l.Name] = true
	}
	spared := b.recentRivals(c, all)
	// A manifest of a newer format stays, and stops the pruning: it is unknown which files it needs.
	removable := func(l Listed) bool {
		mayBeNewest := l.Default || l.Name == b.report.Name || spared.has(l.number)
		return earlier[l.Name] && !mayBeNewest && (l.err == nil || isMissingOrCorrupt(l.err))
	}
	age := func(l Listed) time.Duration { return b.ageOfLastMoment(l, c, all) }
	var oldest time.Duration
	var lastExpired uint64 // a damaged manifest has no date, so it expires with the first backup after it
	for _, l := range c {
		if removable(l) && l.err == nil && age(l) > b.o.Keep {
			oldest, lastExpired = max(oldest, age(l)), max(lastExpired, l.number)
		}
	}
	for _, l := range c {
		expired := b.o.Keep == 0 || l.err == nil && age(l) > b.o.Keep || l.err != nil && l.number < lastExpired
		if !expired || !removable(l) {
			kept = append(kept, l)
		}
	}
	return kept, b.o.Keep == 0 || oldest > b.o.Keep+b.o.Keep/keepSlack
}

// rivalKeptFor is how long the operator has to notice that a copy of a node, and not a rollback, has made the newest backup.
const rivalKeptFor = 7 * 24 * time.Hour

// recentRivals returns the backups that the run of a stale clone must not remove, whatever the retention period.
func (b *backup) recentRivals(c catalog, all logs) catalog {
	if c.defaultIndex() < 0 {
		return nil
	}
	rivals := pruningPlan{all: c, logs: all}.rivalsOfNewest()
	rivals = slices.DeleteFunc(rivals, func(l Listed) bool {
		return l.Cluster != c.cluster() || b.ageOfLastMoment(l, c, all) > rivalKeptFor
	})
	return append(rivals, b.recentlyDisplaced(c, all)...)
}

// recentlyDisplaced returns the ends of the histories behind which the newest one has begun, however old they are and
// however far it has come since. It adds that history's first snapshot, the evidence for the next run, unless that would
// keep a whole log.
func (b *backup) recentlyDisplaced(c catalog, all logs) (displaced catalog) {
	t := newTimeline(c, all)
	own, others := t.historyOf(c[c.defaultIndex()])
	first := t.backups[slices.IndexFunc(t.backups, own.has)]
	if b.age(first.Created, first.Time) > rivalKeptFor {
		return nil
	}

	for _, h := range others {
		end := h.end.base
		isSameEpoch := end.Cluster == first.Cluster && end.Epoch == first.Epoch
		if isSameEpoch && h.end.index > first.Index {
			displaced = append(displaced, end)
		}
	}
	if len(displaced) > 0 && first.Log == "" {
		displaced = append(displaced, first)
	}
	return displaced
}

// markNeededFiles adds the names of all files that a backup needs to an inventory.
func (b *backup) markNeededFiles(ctx context.Context, l Listed, to inventory) error {
	if l.err != nil {
		return l.err
	}
	add := func(name string) error { return to.set(b.storedName(name), fileInfo{}) }
	if err := errors.Join(add(manifestName(l.Name)), add(l.snapshotName())); err != nil {
		return err
	}
	if l.Format >= formatChunked {
		return b.markChunkedSnapshot(ctx, l.Manifest, to)
	}
	if err := b.copySnapshot(ctx, l.Manifest); err != nil {
		return err
	}
	fsm, err := b.openLocalSnapshot()
	if err != nil {
		return err
	}
	err = stores.ForEachLiveBlob(ctx, fsm, func(blob meta.Blob) error { return add(b.blobName(blob.CID)) })
	return errors.Join(err, fsm.Close())
}

// markChunkedSnapshot adds a snapshot's chunks and blobs to an inventory. It reads only those chunks of the list of blobs
// that no earlier call has read.
func (a *archive) markChunkedSnapshot(ctx context.Context, m Manifest, to inventory) error {
	state, lists, err := a.readChunkIndex(ctx, m)
	if err != nil {
		return err
	}
	var unread []storage.CID
	for _, cid := range lists {
		name := a.storedName(a.contentName(chunksDir, cid))
		file, err := to.get(name)
		if err = cmp.Or(err, to.set(name, fileInfo{state: fileChecked})); err != nil {
			return err
		}
		if file.state != fileChecked {
			unread = append(unread, cid)
		}
	}
	return cmp.Or(a.markContent(to, chunksDir, state), readInOrder(ctx, unread, fetchersMax, a.readChunk, func(list []byte) error {
		blobs, err := packedCIDs(list).unpack()
		return cmp.Or(err, a.markContent(to, archiveBlobs, blobs))
	}))
}

func (a *archive) markContent(to inventory, folder string, cids []storage.CID) error {
	for _, cid := range cids {
		if err := to.set(a.storedName(a.contentName(folder, cid)), fileInfo{}); err != nil {
			return err
		}
	}
	return nil
}
