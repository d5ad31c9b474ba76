package blob

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

// Erase removes a blob if the copy's generation is less than the argument `below`. The generation
// is the Raft index that this node had applied when it last received or confirmed the copy. Erase
// reports whether it removed the blob.
func (s *Store) Erase(cid storage.CID, below uint64) (bool, error) {
	return s.EraseIf(context.Background(), cid, func(held storage.BlobInfo) (bool, error) { return held.Generation < below, nil })
}

// EraseIf removes a blob if the callback `may` returns true for the stored copy's BlobInfo. It
// reports whether it removed the blob.
//
// EraseIf holds the CID's lock from before the callback until the blob is gone. Put and Confirm
// take the same lock. So this node can't confirm to another node in between that it stores the
// blob. The callback gets the generation and time of the last confirmation. It must not call the
// Store about this CID, or it deadlocks.
//
// EraseIf returns after the fsync. Safety does not need the fsync, since a blob that reappears
// after a crash is erased again. EraseIf waits for it nevertheless, because callers count the blob
// as erased. On a drive whose files must stay, it only forgets the blob, and reports false.
func (s *Store) EraseIf(ctx context.Context, cid storage.CID, may func(held storage.BlobInfo) (bool, error)) (bool, error) {
	unlock := s.locks.lock(cid)
	defer unlock()
	held, ok, err := s.readCopyState(cid)
	if err != nil || !ok {
		return false, err
	}
	if ok, err := may(held.BlobInfo); err != nil || !ok {
		return false, err
	}
	small := s.IsSmall(cid) && held.place == inDatabase
	indexed, done := s.index.beginWrite()
	defer done()
	if small {
		err = s.eraseSmall(held, indexed)
	} else {
		err = s.eraseLarge(ctx, held, indexed)
	}
	if err != nil {
		return false, storage.E("blob.EraseIf", storage.KindInternal, err)
	}
	s.damage.dropCachedErrors(cid)
	s.counts.add(cid, held.place, -1)
	if small {
		s.garbage.erased.Store(true)
	} else if cid.IsShard() {
		s.recordShardErasure()
	}
	d := s.drives.activeDrive(held.place)
	return d == nil || s.drives.mayDeleteFile(d, cid), nil
}

func (s *Store) eraseSmall(c copyState, indexed bool) error {
	cid, b := c.CID, s.db.NewBatch()
	defer func() { _ = b.Close() }()
	err := b.Delete(markKey(cid), nil)
	if indexed {
		err = errors.Join(err, b.Delete(indexKey(cid), nil))
	}
	if err := errors.Join(err, s.deleteSmallRows(b, c)); err != nil {
		return err
	}
	return b.Commit(s.sync)
}

// deleteSmallRows adds the deletion of a small blob's header and chunks to a batch.
//
// After each range deletion, Pebble's next read sorts all those of the memtable again, so a series of them takes
// quadratic time. Only a corrupt copy gets one, because that keeps reads away from its blocks.
func (s *Store) deleteSmallRows(b pebbledb.Batch, c copyState) error {
	if c.Corrupt {
		start, end := s.lay.keyRange(c.CID)
		return b.DeleteRange(start, end, nil)
	}

	for i := range s.lay.chunkCount(c.CID.Size()) {
		if err := b.Delete(s.lay.chunkKey(c.CID, i), nil); err != nil {
			return err
		}
	}
	return b.Delete(s.lay.chunkKey(c.CID, headerChunk), nil)
}

// eraseLarge removes a blob with a file of its own. On a drive, the row goes before the file, so power loss may leave a
// file to adopt, but never a row without its file. Without the index, power loss may leave the mark
// behind, and the next Put overwrites it.
func (s *Store) eraseLarge(ctx context.Context, c copyState, indexed bool) error {
	if c.place != inDatabase {
		err := s.resolvePendingIndexRow(ctx, c.CID)
		if err == nil {
			err = s.deleteIndexRow(c.CID, s.sync)
		}
		if err == nil {
			s.removeFile(c.CID, c.place)
		}
		return err
	}
	if indexed {
		if err := s.writeIndexRow(c.CID, indexRow{Mark: c.mark(), pending: true}, false, s.sync); err != nil {
			return err
		}
	}
	if err := s.removeTable(ctx, c.CID); err != nil {
		return err
	}
	if indexed && !c.Corrupt {
		return s.deleteIndexRow(c.CID, pebble.NoSync) // a pending row without a table is no blob
	}
	return s.deleteIndexRow(c.CID, s.sync)
}

// removeTable removes a large blob's SSTable with Pebble's Excise, which frees the disk space immediately. A range
// deletion would instead make a compaction rewrite the neighboring large blobs.
func (s *Store) removeTable(ctx context.Context, cid storage.CID) error {
	s.files.unregister(cid) // readers now go through Pebble, and find no blob
	start, end := s.lay.keyRange(cid)
	var err error
	// Do not excise while countBlobsAtStartup is still counting the blobs at startup. An excise would also
	// remove the table from the snapshot that countBlobsAtStartup reads.
	counted := s.counts.counted.Load()
	if counted {
		err = s.db.Excise(ctx, pebble.KeyRange{Start: start, End: end})
	}
	// Fall back to a range deletion if Excise was skipped or hit corruption. Excise fails if the blob
	// shares a corrupt table with other blobs.
	if !counted || err != nil && pebble.IsCorruptionError(err) {
		err = s.db.DeleteRange(start, end, s.sync)
	}
	return err
}
