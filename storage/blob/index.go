package blob

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/pebbledb"
)

// The index has one small row for each blob, in a key range without content, so that a listing
// opens no blob. For a blob on a drive, that row is all that the database has.
//
// A small blob and its row are written in one batch. The table of a large blob can't be added or
// removed atomically with a row, so the row is first flagged as pending, durably. A pending row
// without a drive means that the blob exists if its table does. A pending row with a drive means
// that any table is a leftover. [Store.resolvePendingIndexRow] removes the flag.

// inDatabase is the place of a blob that is on no drive.
const inDatabase drive.ID = 0

// indexRow is the value of a blob's row in the index.
type indexRow struct {
	Mark
	place   drive.ID
	pending bool
}

// An index row consists of version, generation, time, drive id and flags.
const (
	indexVersion  = 1
	indexRowBytes = 1 + 8 + 8 + 8 + 1
	flagPending   = 1
)

func indexKey(cid storage.CID) []byte { return classKey(classIndex, cid) }

// addIndexRow adds a blob's index row to a batch.
func (s *Store) addIndexRow(b pebbledb.Batch, cid storage.CID, row indexRow) error {
	s.rows.Add(blobRowHash(cid))
	value := append(make([]byte, 0, indexRowBytes+checksumBytes), indexVersion)
	value = binary.BigEndian.AppendUint64(value, row.Generation)
	value = binary.BigEndian.AppendUint64(value, uint64(row.Time))
	value = binary.BigEndian.AppendUint64(value, uint64(row.place))
	var flags byte
	if row.pending {
		flags = flagPending
	}
	key := indexKey(cid)
	return b.Set(key, appendChecksum(key, append(value, flags)), nil)
}

func parseIndexRow(key, framed []byte) (indexRow, error) {
	b, err := verifyAndStripChecksum(key, framed)
	if err != nil {
		return indexRow{}, err
	}
	if len(b) != indexRowBytes || b[0] != indexVersion {
		return indexRow{}, errors.New("index row is malformed")
	}
	return indexRow{
		Mark:  Mark{Generation: binary.BigEndian.Uint64(b[1:]), Time: int64(binary.BigEndian.Uint64(b[9:]))},
		place: drive.ID(binary.BigEndian.Uint64(b[17:])), pending: b[25]&flagPending != 0,
	}, nil
}

// readIndexRow returns a blob's index row. The error is pebble.ErrNotFound if there is none.
func (s *Store) readIndexRow(cid storage.CID) (row indexRow, err error) {
	key := indexKey(cid)
	err = s.readRow(cid, key, func(v []byte) (err error) {
		row, err = parseIndexRow(key, v)
		return err
	})
	s.opts.betweenReads()
	return row, err
}

// writeIndexRow writes a blob's index row. If newMark is true, the same batch replaces the blob's
// mark, which ends a quarantine. The caller holds the CID's lock.
func (s *Store) writeIndexRow(cid storage.CID, row indexRow, newMark bool, o *pebble.WriteOptions) error {
	b := s.db.NewBatch()
	defer func() { _ = b.Close() }()
	if err := s.addIndexRowAndMark(b, cid, row, newMark); err != nil {
		return err
	}
	return b.Commit(o)
}

func (s *Store) addIndexRowAndMark(b pebbledb.Batch, cid storage.CID, row indexRow, newMark bool) error {
	if err := s.addIndexRow(b, cid, row); err != nil || !newMark {
		return err
	}
	key, value := s.encodeMarkRow(storage.BlobInfo{CID: cid, Generation: row.Generation, Time: row.Time})
	return b.Set(key, value, nil)
}

// deleteIndexRow deletes a blob's index row and its mark. The caller holds the CID's lock.
func (s *Store) deleteIndexRow(cid storage.CID, o *pebble.WriteOptions) error {
	b := pebbledb.Unwrap(s.db).NewBatch() // keeps the keys on the stack
	defer func() { _ = b.Close() }()
	if err := errors.Join(b.Delete(indexKey(cid), nil), b.Delete(markKey(cid), nil)); err != nil {
		return err
	}
	return b.Commit(o)
}

// resolvePendingIndexRow resolves a blob's index row if it is pending. It needs no fsync, because a row that is
// pending again after power loss means the same. The caller holds the CID's lock.
func (s *Store) resolvePendingIndexRow(ctx context.Context, cid storage.CID) error {
	c, ok, err := s.readCopyState(cid)
	switch {
	case err != nil || !c.pending:
		return err
	case c.place != inDatabase:
		unlock := s.lockTables(tablesExclusive)
		err := s.removeTable(ctx, cid)
		unlock()
		if err != nil {
			return err
		}
	case !ok:
		return s.deleteIndexRow(cid, pebble.NoSync)
	case c.fault != nil:
		if err := s.writeMark(c.BlobInfo); err != nil {
			return err
		}
	}
	return s.writeIndexRow(cid, indexRow{Mark: c.mark(), place: c.place}, false, pebble.NoSync)
}

// indexState says how far the index has been built.
type indexState struct {
	// writers is read-locked by writes that skip the index. EnableIndex waits for them, so that
	// buildIndex sees their blobs.
	writers  sync.RWMutex
	enabled  atomic.Bool // every write maintains the index
	complete atomic.Bool // older blobs have their rows, too
}

// beginWrite reports whether a write must maintain the index. The caller calls `done` after the write.
func (x *indexState) beginWrite() (enabled bool, done func()) {
	if x.enabled.Load() {
		return true, func() {}
	}
	x.writers.RLock()
	return x.enabled.Load(), x.writers.RUnlock
}

// indexProgress is the saved value with the name savedIndex. It exists once the index is enabled.
type indexProgress struct {
	After    *storage.CID `json:"after,omitempty"` // all blobs up to this one have their rows
	Complete bool         `json:"complete,omitempty"`
}

const savedIndex = "index"

// readIndexProgress returns the saved progress. The bool is false if the index was never enabled.
// If the value is corrupt, the index counts as enabled and is checked from its start.
func (s *Store) readIndexProgress() (indexProgress, bool, error) {
	var p indexProgress
	err := s.readSavedValue(savedIndex, func(b []byte) error { return json.Unmarshal(b, &p) })
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		return p, false, nil
	case err != nil && storage.KindOf(err) == storage.KindCorrupt:
		return indexProgress{}, true, nil
	}
	return p, err == nil, err
}

func (s *Store) saveIndexProgress(p indexProgress, o *pebble.WriteOptions) error {
	b, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return s.writeSavedValue(savedIndex, b, o)
}

func (s *Store) loadIndexState() error {
	p, enabled, err := s.readIndexProgress()
	s.index.enabled.Store(enabled)
	s.index.complete.Store(p.Complete)
	return err
}

// EnableIndex makes the store keep an index from now on, and index its existing blobs in the
// background. It can't be undone. The stores of versions up to 1.0.0 have no index, and those versions would not
// maintain one, so a node must not call it while its upgrade can still be rolled back.
func (s *Store) EnableIndex() error {
	if s.index.enabled.Load() {
		return nil
	}
	s.index.writers.Lock()
	defer s.index.writers.Unlock()
	if s.index.enabled.Load() {
		return nil
	}
	if err := s.saveIndexProgress(indexProgress{}, s.sync); err != nil {
		return storage.E("blob.EnableIndex", storage.KindInternal, err)
	}
	s.index.enabled.Store(true)
	s.scheduleMaintenance()
	return nil
}

// IndexStatus describes the index, and the blobs that are on no drive.
type IndexStatus struct {
	Enabled, Complete      bool
	LargeBlobs, LargeBytes int64
	// SmallBytes is the size of all other blobs in the data directory, and MediumBytes the part that could move to drives.
	SmallBytes, MediumBytes int64
}

// IndexStatus returns the state of the index. It only reads counters.
func (s *Store) IndexStatus() IndexStatus {
	large := s.counts.largeBlobTally(inDatabase)
	small, medium := s.counts.smallBlobTallies()
	return IndexStatus{
		Enabled: s.index.enabled.Load(), Complete: s.index.complete.Load(),
		LargeBlobs: large.blobs, LargeBytes: large.bytes, SmallBytes: small.bytes, MediumBytes: medium.bytes,
	}
}

// buildIndex adds the rows of the blobs that are older than the index. Only the last write is
// synced: the database's log keeps the order of writes, so saved progress never outlives its rows.
func (s *Store) buildIndex(ctx context.Context) error {
	p, _, err := s.readIndexProgress()
	if err != nil {
		return err
	}
	for after := p.After; !p.Complete; {
		snapshot := s.db.NewSnapshot()
		page, err := s.listHeaders(snapshot, after, s.opts.pageSize)
		_ = snapshot.Close() // never fails
		if err != nil {
			return err
		}
		for i := range page {
			if err := errors.Join(ctx.Err(), s.indexBlob(page[i].CID)); err != nil {
				return err
			}
			after = &page[i].CID
			if !after.IsShard() { // JSON has no shards. They sort last, and are newer than the index.
				p.After = after
			}
		}
		o := pebble.NoSync
		if len(page) < s.opts.pageSize {
			p, o = indexProgress{Complete: true}, s.sync
		}
		if err := s.saveIndexProgress(p, o); err != nil {
			return err
		}
	}
	s.index.complete.Store(true)
	return nil
}

// indexBlob adds a blob's index row, unless it has one or was erased.
func (s *Store) indexBlob(cid storage.CID) error {
	defer s.locks.lock(cid)()
	switch _, err := s.readIndexRow(cid); {
	case errors.Is(err, pebble.ErrNotFound):
	case err != nil && storage.KindOf(err) != storage.KindCorrupt:
		return err
	default:
		return nil
	}
	c, ok, err := s.readCopyState(cid)
	if err == nil && ok && c.fault != nil { // listings will no longer read the corrupt header
		err = s.writeMark(c.BlobInfo)
	}
	if err != nil || !ok {
		return err
	}
	return s.writeIndexRow(cid, indexRow{Mark: c.mark()}, false, pebble.NoSync)
}
