package blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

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

// drainDrive moves all blobs off a drive that is being removed, and finishes the removal if none is left.
func (s *Store) drainDrive(ctx context.Context, d *drive.Drive) error {
	// Without writers and unadopted files, no blob can arrive behind the listing.
	quiet := !d.HasReservations() && slices.Contains(s.drives.activeDrivesMatching(isScanned), d)
	err := s.moveBlobsFrom(ctx, d.ID())
	s.drives.mu.Lock()
	if slot := s.drives.slotOf(d.ID()); slot != nil && err != nil && ctx.Err() == nil {
		slot.reason = err.Error()
	}
	s.drives.mu.Unlock()
	if err != nil {
		return err
	}
	if !quiet {
		return errBusy
	}
	// The marker comes first: a drive that is unknown but not marked as removed would be adopted again.
	if err := s.setDriveRemovalStage(d, drive.RemovalFinished, storage.DriveRemoved); err != nil {
		return err
	}
	return s.editKnownDrives(func(known []knownDrive) []knownDrive {
		return slices.DeleteFunc(known, func(k knownDrive) bool { return k.ID == d.ID() })
	})
}

// errBusy means that maintenance must wait for other work, and should be repeated soon.
var errBusy = errors.New("other work is in progress")

// moveBlobsFrom moves the large blobs at a place to where new blobs go. It skips those that are corrupt or do
// not fit, and then returns an error.
func (s *Store) moveBlobsFrom(ctx context.Context, from drive.ID) error {
	corrupt := 0
	err := s.forEachLargeBlobOnDrives(ctx, func(place drive.ID) bool { return place == from }, func(l listed) error {
		if from == inDatabase && !s.usesDrives() {
			return nil // the last drive is being removed
		}
		err := s.moveBlob(ctx, l.CID, from)
		switch {
		case err == nil:
		case storage.KindOf(err) == storage.KindCorrupt:
			corrupt++
			return nil
		case storage.KindOf(err) == storage.KindNotFound && s.drives.isPlaceInService(from): // erased
			return nil
		}
		return err // listings are sorted by size, so if this blob does not fit, no later one does
	})
	if err == nil && corrupt > 0 {
		return fmt.Errorf("%d corrupt blobs cannot be moved until repair replaces them", corrupt)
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
	if from == inDatabase {
		t = s.stageHardLink(ctx, cid)
	}
	linked := t != nil
	if !linked {
		if t, err = s.stageTable(cid); err != nil {
			return err
		}
	}
	defer func() { err = errors.Join(err, s.releaseStagedTable(t)) }()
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
	if storage.CodeOf(err) == "hash_mismatch" {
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
			if !d.MayLink() {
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

// dropRowsOfForgottenDrives deletes the index rows that name a drive which was replaced or removed. If
// such a drive returns, its files are adopted.
func (s *Store) dropRowsOfForgottenDrives(ctx context.Context) error {
	forgotten := func(place drive.ID) bool {
		_, known := s.drives.lookUpKnown(place)
		return place != inDatabase && !known
	}
	_, large := s.counts.copyOfCounters()
	if !slices.ContainsFunc(slices.Collect(maps.Keys(large)), forgotten) {
		return nil
	}
	return s.forEachLargeBlobOnDrives(ctx, forgotten, func(l listed) error {
		defer s.locks.lock(l.CID)()
		c, _, err := s.readCopyState(l.CID)
		if err != nil || !forgotten(c.place) {
			return err
		}
		if err := errors.Join(s.resolvePendingIndexRow(ctx, l.CID), s.deleteIndexRow(l.CID, pebble.NoSync)); err != nil {
			return err
		}
		s.counts.add(l.CID, c.place, -1)
		return nil
	})
}
