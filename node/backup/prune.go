package backup

import (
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

func (b *backup) planPruning(ctx context.Context) (pruningPlan, error) {
	all, err := b.rereadCatalog(ctx) // another process may have finished a backup after this one
	if err != nil {
		return pruningPlan{}, err
	}

	for _, l := range b.earlier {
		if !all.has(l.number) {
			return pruningPlan{}, unsteadyError(l.number)
		}
	}
	return b.planFor(ctx, all)
}

func (b *backup) planFor(ctx context.Context, all catalog) (pruningPlan, error) {
	stored, err := b.listLogs(ctx)
	if err != nil {
		return pruningPlan{}, err
	}
	if len(stored) > 0 && b.o.Keep == 0 {
		return pruningPlan{}, badOptionError("prune",
			"it would remove the whole history of a continuous backup: set a retention period with --keep instead")
	}

	kept, due := b.backupsToKeep(all, stored)
	return pruningPlan{all: all, kept: kept, logs: stored, due: due}, nil
}

func (b *backup) checkNoOtherManifest(ctx context.Context, known catalog) error {
	return b.files.list(ctx, snapshotsDir, func(name string, _ int64) error {
		number, isManifest, ours := b.parseSnapshotName(name)
		if ours && isManifest && !known.has(number) {
			return unsteadyError(number)
		}
		return nil
	})
}

// unsteadyError is for a manifest that only some listings have. Its absence must not cost the files that it names.
func unsteadyError(number uint64) error {
	text := fmt.Sprintf("backup %d has appeared or vanished during this run: the next one tries again", number)
	return &storage.Error{Op: "backup.prune", Kind: storage.KindUnavailable, Text: text}
}

// mayPrune is false after an incomplete backup, because an older one may have the missing blobs.
func (b *backup) mayPrune() bool { return b.o.Prune && len(b.report.Missing) == 0 }

// pruneUnderLock is prune. A follower takes the lock only if there is work, because its successor would have to wait for it.
func (b *backup) pruneUnderLock(ctx context.Context) error {
	if b.joined {
		return inUseError(b.address, nil)
	}

	if b.shipper != nil {
		p, err := b.planPruning(ctx)
		if err != nil {
			return err
		}
		if !p.due {
			return nil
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
		tail, err = b.shipper.startSparing(ctx, needed)
		if err != nil {
			return err
		}
	}

	p, err := b.planPruning(ctx)
	if err != nil {
		return err
	}
	if !p.due {
		return nil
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

	// An overlapping run may have left the name of an expired backup in manifest.json.
	if err := b.writeLatestManifest(ctx, p.all); err != nil {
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
		text += fmt.Sprintf(". Pruning resumes when that backup expires, or when you delete %s, "+
			"which gives up the moments and the content that only it has", b.storedName(manifestName(l.Name)))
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
	isExpiredSegment := func(name string) bool {
		f, ours := b.parseSegmentName(name)
		return ours && b.hasExpired(f, bases)
	}

	steps := []pruningStep{
		{snapshotsDir, b.isManifestFile},
		{snapshotsDir, b.isSnapshotFile},
		{logsDir, isExpiredSegment},
		{chunksDir, isContentFile},
		{blobsDir, isContentFile},
	}
	for _, step := range steps {
		removeErr := b.removeFiles(ctx, step, needed)
		// Without the sync, a power loss could bring back a manifest whose files the next step has removed.
		syncErr := b.files.sync()
		if removeErr != nil {
			return removeErr
		}
		if syncErr != nil {
			return syncErr
		}
	}
	return nil
}

// pruningStep selects one kind of file. Files that no backup has written are of no kind, and stay.
type pruningStep struct {
	folder string
	takes  func(name string) bool
}

func (b *backup) removeFiles(ctx context.Context, step pruningStep, needed inventory) error {
	remove := b.files.removeAll
	if step.folder == blobsDir && b.shipper != nil {
		remove = b.shipper.removeBetweenRounds
	}

	removed, err := remove(ctx, step.folder, func(name string) (bool, error) {
		isNeeded, err := needed.has(name)
		if err != nil {
			return false, err
		}
		return !isNeeded && step.takes(name), nil
	})
	if step.folder != chunksDir { // a snapshot counts as one file
		b.report.Pruned += removed
	}
	return err
}

func (tg *target) isManifestFile(name string) bool {
	_, isManifest, ours := tg.parseSnapshotName(name)
	return ours && isManifest
}

func (tg *target) isSnapshotFile(name string) bool {
	_, _, ours := tg.parseSnapshotName(name)
	return ours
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

// backupsToKeep returns the backups that stay, and whether it is time to prune.
func (b *backup) backupsToKeep(c catalog, all logs) (kept catalog, due bool) {
	r := retention{keep: b.o.Keep, own: b.report.Name, earlier: map[string]bool{}, rivals: b.recentRivals(c, all)}
	for _, l := range b.earlier {
		r.earlier[l.Name] = true
	}

	ages := make([]time.Duration, len(c))
	var oldest time.Duration
	for i, l := range c {
		if l.err != nil || !r.mayRemove(l) {
			continue
		}
		ages[i] = b.ageOfLastMoment(l, c, all)
		if ages[i] > r.keep {
			oldest = max(oldest, ages[i])
			r.lastExpired = max(r.lastExpired, l.number)
		}
	}

	for i, l := range c {
		goes := r.mayRemove(l) && r.hasExpired(l, ages[i])
		if !goes {
			kept = append(kept, l)
		}
	}
	return kept, r.isDue(oldest)
}

// retention is what decides whether a backup stays.
type retention struct {
	keep        time.Duration   // 0: every backup has expired
	own         string          // the name of this run's backup
	earlier     map[string]bool // the backups that were finished before this run took its snapshot
	rivals      catalog
	lastExpired uint64 // the highest number of a readable backup that goes
}

// mayRemove reports whether a backup may go once it has expired.
func (r retention) mayRemove(l Listed) bool {
	if !r.earlier[l.Name] { // its run has overlapped this one
		return false
	}

	mayBeNewest := l.Default || l.Name == r.own || r.rivals.has(l.number)
	if mayBeNewest {
		return false
	}

	// A manifest of a newer format stays, and stops the pruning: it is unknown which files it needs.
	return l.err == nil || isMissingOrCorrupt(l.err)
}

func (r retention) hasExpired(l Listed, age time.Duration) bool {
	if r.keep == 0 {
		return true
	}
	if l.err != nil { // a damaged manifest has no date, so it expires with the first backup after it
		return l.number < r.lastExpired
	}
	return age > r.keep
}

// isDue reports whether it is time to prune. `oldest` is the highest age of a backup that would go.
func (r retention) isDue(oldest time.Duration) bool {
	return r.keep == 0 || oldest > r.keep+r.keep/keepSlack
}

// rivalKeptFor is how long the operator has to notice that a copy of a node, and not a rollback, has made the newest backup,
// or that a recovery has left out writes.
const rivalKeptFor = 7 * 24 * time.Hour

// recentRivals returns the backups that the run of a stale clone must not remove, whatever the retention period.
func (b *backup) recentRivals(c catalog, all logs) catalog {
	if c.defaultIndex() < 0 {
		return nil
	}

	var recent catalog
	plan := pruningPlan{all: c, logs: all}
	for _, l := range plan.rivalsOfNewest() {
		isOwnCluster := l.Cluster == c.cluster()
		if isOwnCluster && b.ageOfLastMoment(l, c, all) <= rivalKeptFor {
			recent = append(recent, l)
		}
	}
	return append(recent, b.recentlyDisplaced(c, all)...)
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
		if end.Cluster == first.Cluster && h.end.index > first.Index {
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
	if err := add(manifestName(l.Name)); err != nil {
		return err
	}
	if err := add(l.snapshotName()); err != nil {
		return err
	}

	if l.Format >= formatChunked {
		return b.markChunkedSnapshot(ctx, l.Manifest, to)
	}

	// The backup of a cluster below Level6 has no list of its blobs.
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
func (tg *target) markChunkedSnapshot(ctx context.Context, m Manifest, to inventory) error {
	state, lists, err := tg.readChunkIndex(ctx, m)
	if err != nil {
		return err
	}

	var unread []storage.CID
	for _, cid := range lists {
		name := tg.storedName(tg.contentName(chunksDir, cid))
		file, err := to.get(name)
		if err != nil {
			return err
		}
		if err := to.set(name, fileInfo{state: fileChecked}); err != nil {
			return err
		}
		if file.state != fileChecked {
			unread = append(unread, cid)
		}
	}

	if err := tg.markContent(to, chunksDir, state); err != nil {
		return err
	}

	return readInOrder(ctx, unread, fetchersMax, tg.readChunk, func(list []byte) error {
		blobs, err := packedCIDs(list).unpack()
		if err != nil {
			return err
		}
		return tg.markContent(to, blobsDir, blobs)
	})
}

func (tg *target) markContent(to inventory, folder string, cids []storage.CID) error {
	for _, cid := range cids {
		if err := to.set(tg.storedName(tg.contentName(folder, cid)), fileInfo{}); err != nil {
			return err
		}
	}
	return nil
}
