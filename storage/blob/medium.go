package blob

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// A medium blob is a small one that is worth a file of its own. It is always written to the database, so an upload needs
// one fsync and no drive, and it then moves to a drive in the background. Its index row says where it is. That row and
// the blob's other rows change in one batch, so it is never pending.

// Limits of the moves.
const (
	mediumMoveRate = 32 << 20 // bytes per second, for the blobs that are not new
	mediumBatchMax = 128      // blobs that are taken at a time

	// After a sweep that has left blobs behind, the next one waits for this long, and for sweepPauseFactor times its duration.
	sweepRetry       = time.Minute
	sweepPauseFactor = 20
)

// MoveMediumBlobs sets whether blobs above 64 KiB move to the store's drives. Those that have moved stay there.
func (s *Store) MoveMediumBlobs(on bool) { s.medium.setEnabled(on && s.drives.hasDrives()) }

// BelongsOnDrive reports whether a blob is written or moved to a drive, if the store has any.
func (s *Store) BelongsOnDrive(cid storage.CID) bool {
	return s.IsLarge(cid) || s.lay.isMedium(cid) && s.medium.isEnabled()
}

// CheckRepairRoom returns an error for a medium blob whose copy is on an absent drive, unless another drive would take
// it. The copies of a whole drive would fill the data directory, and then all uploads would fail.
func (s *Store) CheckRepairRoom(cid storage.CID) error {
	if !s.lay.isMedium(cid) || s.drives.isPlaceInService(s.DriveIDOf(cid)) || !s.usesDrives() {
		return nil
	}
	if s.drives.hasRoomFor(cid.Size()) {
		return nil
	}
	return s.noDriveError(cid)
}

func (s *Store) putMedium(ctx context.Context, cid storage.CID, body io.Reader, m Mark) (storage.BlobInfo, error) {
	if s.opts.MediumToDrives && s.medium.isEnabled() && s.usesDrives() {
		return s.putMediumOnDrive(ctx, cid, body, m)
	}
	if _, isUpload := body.(verifiedBody); !isUpload {
		if err := s.CheckRepairRoom(cid); err != nil {
			return storage.BlobInfo{}, err
		}
	}
	return s.putSmall(ctx, cid, body, m)
}

func (s *Store) putMediumOnDrive(ctx context.Context, cid storage.CID, body io.Reader, m Mark) (storage.BlobInfo, error) {
	if err := s.space.checkNotFull(); err != nil { // for its index row
		return storage.BlobInfo{}, err
	}
	return s.putLarge(ctx, cid, body, m)
}

// MoveAllToDrives moves the blobs that belong on the drives out of the database, without the pauses of the background
// work, and frees their space. The files that it frees are gone once the store is closed.
func (s *Store) MoveAllToDrives(ctx context.Context) error {
	p := s.newMovePass(ctx, inDatabase)
	err := s.forEachBlobAt(ctx, s.lay.mediumMin, func(place drive.ID) bool { return place == inDatabase }, func(l listed) error {
		if !s.BelongsOnDrive(l.CID) {
			return nil
		}
		return p.move(l.CID)
	})
	if err := p.finish(err); err != nil && !isCorruptOnly(err) {
		return err
	}

	select {
	case <-s.countEnded: // Reclaim needs the count
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if err := s.flush(ctx); err != nil {
		return err
	}
	_, err = s.Reclaim(ctx)
	return err
}

// replaceRowsWithFile makes a durable file the copy of a medium blob that was in the database. It needs no fsync: after
// power loss the rows are back, and the drive's scan finds the file to be a duplicate. The caller holds the CID's lock.
func (s *Store) replaceRowsWithFile(id drive.ID, m Mark, old copyState) error {
	b := s.db.NewBatch()
	defer func() { _ = b.Close() }()
	if err := s.addIndexRowAndMark(b, old.CID, indexRow{Mark: m, place: id}, old.marked); err != nil {
		return err
	}
	if err := s.deleteSmallRows(b, old); err != nil {
		return err
	}
	if err := b.Commit(pebble.NoSync); err != nil {
		return err
	}

	s.recountAndRemoveOldCopy(old, true, id)
	s.garbage.erased.Store(true)
	return nil
}

// moveIntoDatabase moves a medium blob off a drive, when the store has no other.
func (s *Store) moveIntoDatabase(ctx context.Context, cid storage.CID, from drive.ID) error {
	if from == inDatabase {
		return nil
	}
	if err := s.space.checkSpaceFor(cid.Size()); err != nil {
		return err
	}
	content, err := s.ReadSmall(ctx, cid)
	if err != nil {
		return err
	}
	if _, err := storage.VerifyBlob(cid, content); err != nil {
		return s.quarantineCorrupt(cid, err)
	}

	defer s.locks.lock(cid)()
	held, ok, err := s.readCopyState(cid)
	if err != nil || held.place != from {
		return err
	}
	if !ok {
		return storage.E("blob.moveIntoDatabase", storage.KindNotFound, nil)
	}

	b := s.db.NewBatchWithSize(smallBatchBytes(content))
	defer func() { _ = b.Close() }()
	if err := s.addIndexRow(b, cid, indexRow{Mark: held.mark()}); err != nil {
		return err
	}
	if err := s.addSmallBlobToBatch(b, cid, content, held.mark(), held); err != nil {
		return err
	}
	if err := b.Commit(s.sync); err != nil { // before the file is deleted
		return DiskError("blob.moveIntoDatabase", err)
	}
	s.recountAndRemoveOldCopy(held, true, inDatabase)
	return nil
}

// mediumMover moves medium blobs to the drives. New ones come first, because the database never writes those to a table
// that leave while they are in its memtable. A sweep through the index finds all others.
type mediumMover struct {
	s *Store

	after *storage.CID // position of the sweep; nil: none is under way
	spent time.Duration
	left  error // why the sweep has left blobs behind
	retry <-chan time.Time
}

// runMediumMover returns when ctx ends.
func (s *Store) runMediumMover(ctx context.Context) {
	m := mediumMover{s: s}
	for ctx.Err() == nil {
		if m.moveNew(ctx) {
			continue
		}

		var pause <-chan time.Time
		if bytes, underWay := m.sweepOn(ctx); underWay {
			pause = time.After(time.Duration(bytes) * time.Second / mediumMoveRate)
		}
		m.await(ctx, pause)
	}
}

// await moves new blobs until the pause is over, or until a sweep is due if there is no pause.
func (m *mediumMover) await(ctx context.Context, pause <-chan time.Time) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-pause:
			return
		case <-m.retry:
			m.retry = nil
			m.s.medium.requestSweep()
		case <-m.s.medium.wake:
			if pause == nil {
				return
			}
			m.moveNew(ctx)
		}
	}
}

// moveNew moves the next queued blobs, and reports whether there were any.
func (m *mediumMover) moveNew(ctx context.Context) bool {
	cids := m.s.medium.peek(mediumBatchMax)
	if len(cids) == 0 {
		return false
	}
	if !m.s.usesDrives() {
		m.s.medium.clear()
		return true
	}

	if err := m.moveAll(ctx, cids); err != nil && !isCorruptOnly(err) {
		m.s.medium.clear() // uploads must not wait for drives that take nothing
		m.scheduleRetry(0)
		return true
	}
	m.s.medium.remove(len(cids))
	return true
}

// isCorruptOnly reports whether a pass has left only corrupt blobs. Those are queued again when repair replaces them.
func isCorruptOnly(err error) bool {
	_, only := errors.AsType[corruptBlobsError](err)
	return only
}

func (m *mediumMover) moveAll(ctx context.Context, cids []storage.CID) (err error) {
	p := m.s.newMovePass(ctx, inDatabase)
	for i := 0; i < len(cids) && err == nil; i++ {
		err = p.move(cids[i])
	}
	return p.finish(err)
}

func (m *mediumMover) scheduleRetry(spent time.Duration) {
	if m.retry == nil {
		m.retry = time.After(min(max(sweepRetry, sweepPauseFactor*spent), maintenancePauseMax))
	}
}

// sweepOn moves the next blobs of a sweep, which it begins if one is due. It returns their size.
func (m *mediumMover) sweepOn(ctx context.Context) (bytes int64, underWay bool) {
	s := m.s
	if m.after == nil && s.medium.takeSweepRequest() {
		m.after, m.spent, m.left = beforeSize(s.lay.mediumMin), 0, nil
	}
	if m.after == nil {
		return 0, false
	}

	// Without room, the sweep must not even ask the drives, because it would keep them from spinning down.
	isWanted := s.medium.isEnabled() && s.index.complete.Load() && s.usesDrives() && s.IndexStatus().MediumBytes > 0
	if !isWanted || !s.drives.hasRoomFor(m.after.Size()+1) {
		m.after = nil
		if isWanted {
			m.scheduleRetry(0)
		}
		return 0, false
	}

	began := time.Now()
	bytes, err := m.sweepPage(ctx)
	m.spent += time.Since(began)
	if err != nil && !isCorruptOnly(err) {
		m.left = err
	}
	if m.after == nil && m.left != nil && ctx.Err() == nil {
		s.logger.Warn("some blobs have not moved to the drives yet, and will be retried", "err", m.left)
		m.scheduleRetry(m.spent)
	}
	return bytes, true
}

// sweepPage moves the medium blobs among the next rows of the index, and ends the sweep after the last one.
func (m *mediumMover) sweepPage(ctx context.Context) (bytes int64, err error) {
	s := m.s
	page, err := s.listPage(m.after, s.opts.pageSize, func(listed) bool { return true })
	m.after = nil
	if end := slices.IndexFunc(page, func(l listed) bool { return !s.lay.isMedium(l.CID) }); end >= 0 {
		page = page[:end]
	}
	if err != nil {
		return 0, err
	}

	var cids []storage.CID
	for _, l := range page {
		m.after = &l.CID
		if l.place == inDatabase && !l.absent {
			cids = append(cids, l.CID)
			bytes += l.CID.Size()
		}
		if len(cids) == mediumBatchMax {
			break
		}
	}
	return bytes, m.moveAll(ctx, cids)
}
