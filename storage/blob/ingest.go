package blob

import (
	"context"
	"errors"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

// A large blob is in the database once the manifest names its table. The pending index row and the table's content
// are durable before Pebble gets the table. Pebble then syncs the directory that links it, and the manifest.

// ingestStagedTable ingests a staged table. The pending row keeps naming the previous place until the table is durable.
func (s *Store) ingestStagedTable(ctx context.Context, t *stagedTable, m Mark, old copyState, held bool) error {
	indexed, done := s.index.beginWrite()
	defer done()
	if indexed {
		t.pending = &indexRow{Mark: old.mark(), place: old.place, pending: true}
	}

	newMark := held || old.marked
	err := s.ingest(ctx, t, newMark)
	switch {
	case errors.Is(err, errCommitPanicked): // the manifest may name the table, so the row must stay pending
	case err != nil && indexed:
		return errors.Join(err, s.resolvePendingIndexRow(ctx, t.cid))
	case err != nil:
	case indexed && (newMark || old.place != inDatabase):
		err = s.writeIndexRow(t.cid, indexRow{Mark: m}, newMark, s.sync)
	case indexed:
		err = s.writeIndexRow(t.cid, indexRow{Mark: m}, false, pebble.NoSync)
	case newMark:
		err = s.writeMark(storage.BlobInfo{CID: t.cid, Generation: m.Generation, Time: m.Time})
	}
	if err != nil {
		return err
	}

	s.recountAndRemoveOldCopy(old, held, inDatabase)
	if s.usesDrives() { // a drive was attached during the upload
		s.scheduleMaintenance()
	}
	return nil
}

// ingest adds a large blob's table to the database, and returns once that is durable.
//
// If `replace` is true, the same step removes (excises) the table of an earlier, corrupt copy. Otherwise every
// compaction would still read that table. The removal is skipped while countBlobsAtStartup is counting the
// blobs at startup, because the table would also vanish from countBlobsAtStartup's snapshot.
func (s *Store) ingest(ctx context.Context, t *stagedTable, replace bool) error {
	if replace && s.counts.counted.Load() {
		return s.ingestAndExcise(ctx, t)
	}
	return s.commitGroups.commit(t, func(group []*tableCommit) { s.ingestTogether(context.WithoutCancel(ctx), group) })
}

func (s *Store) ingestAndExcise(ctx context.Context, t *stagedTable) error {
	alone := &tableCommit{item: t}
	paths := s.syncTablesAndRows([]*tableCommit{alone})
	if alone.err != nil {
		return alone.err
	}

	defer s.lockTables(tablesExclusive)()
	start, end := s.lay.keyRange(t.cid)
	_, err := pebbledb.Unwrap(s.db).IngestAndExcise(ctx, paths, nil, nil, pebble.KeyRange{Start: start, End: end})
	return s.noteStraysAfter(err)
}

// ingestTogether ingests the tables of a group that could be synced. A failed ingest is not repeated: that would retry
// the sync of the directory, and leave second links to the tables, which erasing their blobs would not remove.
func (s *Store) ingestTogether(ctx context.Context, group []*tableCommit) {
	if paths := s.syncTablesAndRows(group); len(paths) > 0 {
		setResult(group, s.noteStraysAfter(s.db.Ingest(ctx, paths)))
	}
}

// syncTablesAndRows makes tables and their pending rows durable, concurrently so that they share the disk's flushes. It
// sets the errors of the tables for which that fails, and returns the paths of the others.
func (s *Store) syncTablesAndRows(group []*tableCommit) (paths []string) {
	var syncs sync.WaitGroup
	defer syncs.Wait() // also if Pebble panics, because the uploads then close their tables
	syncs.Go(func() { runStep(group, (*stagedTable).syncAndClose) })
	err := s.writePendingRows(group)
	syncs.Wait()
	setResult(group, err)

	for _, t := range group {
		if t.err == nil {
			paths = append(paths, t.item.path)
		}
	}
	return paths
}

// writePendingRows flags the index rows of tables as pending, and returns after the fsync. The goroutines that wait for
// these tables hold the locks of their CIDs.
func (s *Store) writePendingRows(group []*tableCommit) error {
	b := s.db.NewBatch()
	defer func() { _ = b.Close() }()
	for _, t := range group {
		if t.item.pending == nil {
			continue
		}
		if err := s.addIndexRow(b, t.item.cid, *t.item.pending); err != nil {
			return err
		}
	}
	return b.Commit(s.sync)
}
