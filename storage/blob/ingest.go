package blob

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

// A large blob is in the database once the manifest names its table. Three things must be durable before that, in any
// order: the pending index row, the table's content, and its link in the database's directory.

// ingestStagedTable ingests a staged table. The pending row keeps naming the previous place until the table is durable.
func (s *Store) ingestStagedTable(ctx context.Context, t *stagedTable, m Mark, old copyState, held bool) error {
	indexed, done := s.index.beginWrite()
	defer done()
	table := &tableCommit{table: t}
	if indexed {
		table.pending = &indexRow{Mark: old.mark(), place: old.place, pending: true}
	}

	newMark := held || old.marked
	err := s.ingest(ctx, table, newMark)
	switch {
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
func (s *Store) ingest(ctx context.Context, t *tableCommit, replace bool) error {
	if replace && s.counts.counted.Load() {
		return s.ingestAndExcise(ctx, t)
	}
	return s.commitGroups.commit(t, func(group []*tableCommit) { s.ingestGroup(context.WithoutCancel(ctx), group) })
}

// ingestGroup ingests a group of tables. If that fails, it ingests each table alone, so that one bad table does not fail
// the others.
func (s *Store) ingestGroup(ctx context.Context, group []*tableCommit) {
	err := s.ingestTogether(ctx, group)
	if err == nil || len(group) == 1 {
		group[0].err = err
		return
	}
	for _, t := range group {
		t.err = s.ingestTogether(ctx, []*tableCommit{t})
	}
}

func (s *Store) ingestAndExcise(ctx context.Context, t *tableCommit) error {
	if err := t.table.syncAndClose(); err != nil {
		return err
	}
	if err := s.writePendingRows([]*tableCommit{t}); err != nil {
		return err
	}

	defer s.lockTables(tablesExclusive)()
	start, end := s.lay.keyRange(t.table.cid)
	_, err := pebbledb.Unwrap(s.db).IngestAndExcise(ctx, []string{t.table.path}, nil, nil, pebble.KeyRange{Start: start, End: end})
	return err
}

// ingestTogether ingests tables with three rounds of fsyncs: of their pending rows, of the tables and their directory, and
// of the manifest. Calls must not overlap.
func (s *Store) ingestTogether(ctx context.Context, group []*tableCommit) error {
	if err := s.writePendingRows(group); err != nil {
		return err
	}

	tables, paths := make([]*stagedTable, len(group)), make([]string, len(group))
	for i, t := range group {
		tables[i], paths[i] = t.table, t.table.path
	}
	defer s.unsynced.syncWithDirectory(tables)()
	return s.db.Ingest(ctx, paths)
}

// writePendingRows flags the index rows of tables as pending, and returns after the fsync. The goroutines that wait for
// these tables hold the locks of their CIDs.
func (s *Store) writePendingRows(group []*tableCommit) error {
	b := s.db.NewBatch()
	defer func() { _ = b.Close() }()
	for _, t := range group {
		if t.pending == nil {
			continue
		}
		if err := s.addIndexRow(b, t.table.cid, *t.pending); err != nil {
			return err
		}
	}
	return b.Commit(s.sync)
}
