package blob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// moveToDrives moves the large blobs in the database to the drives.
func (s *Store) moveToDrives(ctx context.Context) error {
	if s.counts.largeBlobTally(inDatabase).blobs == 0 || len(s.drives.activeDrivesMatching(acceptsNewBlobs)) == 0 {
		return nil
	}
	return s.moveBlobsFrom(ctx, inDatabase)
}

// errBusy means that maintenance must wait for other work, and should be repeated soon.
var errBusy = errors.New("other work is in progress")

// corruptBlobsError is the number of blobs that could not be moved because they fail their checks. All others were moved.
type corruptBlobsError int

func (n corruptBlobsError) Error() string {
	return fmt.Sprintf("%d corrupt blobs cannot be moved until repair replaces them", int(n))
}

// moveBlobsFrom moves the large blobs at a place to where new blobs go. It skips those that are corrupt or do
// not fit, and then returns an error.
func (s *Store) moveBlobsFrom(ctx context.Context, from drive.ID) error {
	corrupt := 0
	var skipped error
	tooLarge := int64(math.MaxInt64)
	err := s.forEachLargeBlobOnDrives(ctx, func(place drive.ID) bool { return place == from }, func(l listed) error {
		if from == inDatabase && !s.usesDrives() {
			return nil // the last drive is being removed
		}
		if l.CID.Size() >= tooLarge {
			return nil
		}
		if l.Corrupt {
			s.Recheck(ctx, l.CID)
		}
		err := s.moveBlob(ctx, l.CID, from)
		switch {
		case err == nil:
		case storage.KindOf(err) == storage.KindCorrupt:
			corrupt++
			return nil
		case storage.KindOf(err) == storage.KindUnavailable: // only this blob's directory may be unusable
			skipped = err
			return nil
		case storage.KindOf(err) == storage.KindNotFound && s.drives.isPlaceInService(from): // erased
			return nil
		case storage.KindOf(err) == storage.KindFull: // smaller blobs follow, because shards are listed last
			skipped, tooLarge = err, l.CID.Size()
			return nil
		}
		return err
	})
	if err = cmp.Or(err, skipped); err == nil && corrupt > 0 {
		return corruptBlobsError(corrupt)
	}
	return err
}

// moveBlob moves one blob. Reads and writes continue during the move: the CID is locked only for the switch.
func (s *Store) moveBlob(ctx context.Context, cid storage.CID, from drive.ID) (err error) {
	held, ok, err := s.readCopyState(cid)
	switch {
	case err != nil:
		return err
	case !ok:
		return storage.E("blob.moveBlob", storage.KindNotFound, nil)
	case held.place != from:
		return nil
	case held.Corrupt:
		return storage.E("blob.moveBlob", storage.KindCorrupt, held.fault)
	}
	var t *stagedTable
	if from == inDatabase && !cid.IsShard() { // the drive of a shard depends on its siblings
		t = s.stageHardLink(ctx, cid)
	}
	linked := t != nil
	if t == nil {
		if t, err = s.stageTable(cid); err != nil {
			return err
		}
	}
	defer func() { err = errors.Join(err, s.releaseStagedTable(t)) }()
	if t.drive != nil && t.drive.ID() == from { // no better drive had room for a shard
		return nil
	}
	if !linked {
		if err := s.copyToStagedTable(ctx, t, held.mark()); err != nil {
			return err
		}
	}
	defer s.locks.lock(cid)()
	if held, ok, err = s.readCopyState(cid); err != nil || held.place != from {
		return err
	}
	if !ok {
		return storage.E("blob.moveBlob", storage.KindNotFound, nil)
	}
	return s.commitStagedTable(ctx, t, held.mark(), held, true)
}

// copyToStagedTable copies a blob into a staged table, and hashes it on the way.
func (s *Store) copyToStagedTable(ctx context.Context, t *stagedTable, m Mark) error {
	r, err := s.openCopy(ctx, t.cid, 0, -1)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	err = s.writeChunks(ctx, t, newVerifier(t.cid, r), m, nil)
	if storage.CodeOf(err) == storage.CodeHashMismatch {
		return s.quarantineCorrupt(t.cid, err)
	}
	return err
}

// stageHardLink stages a hard link to a blob's table, which needs no space. It returns nil if no drive is on
// the data directory's volume, or if the table is not as blobTable writes it: a compaction may have
// rewritten it. So it checks every chunk through the link.
func (s *Store) stageHardLink(ctx context.Context, cid storage.CID) *stagedTable {
	for {
		d := s.drives.reserveByWeight(0, func(d *drive.Drive) int64 {
			if !d.MayLink() || d.HasBadDirectory(cid) {
				return 0
			}
			return max(d.AvailableBytes(), 1)
		})
		if d == nil {
			return nil
		}
		t := &stagedTable{cid: cid, drive: d}
		table, ok := s.openLargeBlobTable(cid)
		var err error
		if ok {
			t.path, err = d.LinkStaged(table)
		}
		if !ok || err != nil {
			d.Release(0)
			if d.MayLink() {
				return nil
			}
			continue
		}
		if s.verifyStagedChunks(ctx, t) != nil {
			_ = s.releaseStagedTable(t) // never fails on a drive
			return nil
		}
		return t
	}
}

func (s *Store) verifyStagedChunks(ctx context.Context, t *stagedTable) error {
	buf := readBuffers.get(s.lay)
	for at := int64(0); at < t.cid.Size(); {
		i := at / s.lay.chunk
		b, err := t.drive.Read(t.path, func(f io.ReaderAt) ([]byte, error) { return s.lay.readChunks(f, t.cid, i, t.cid.Size(), buf) })
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err // without returning the buffer, which a hanging read may still use
		}
		at += int64(len(b))
	}
	readBuffers.put(buf)
	return nil
}

// dropRowsOfForgottenDrives deletes the index rows that name a drive which was removed. If
// such a drive returns, its files are adopted.
func (s *Store) dropRowsOfForgottenDrives(ctx context.Context) error {
	_, large := s.counts.copyOfCounters()
	if !slices.ContainsFunc(slices.Collect(maps.Keys(large)), s.drives.isForgotten) {
		return nil
	}
	return s.forEachLargeBlobOnDrives(ctx, s.drives.isForgotten, func(l listed) error {
		return s.ForgetAbsentCopy(ctx, l.CID)
	})
}
