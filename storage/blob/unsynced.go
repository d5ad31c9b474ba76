package blob

import (
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/errgroup"
)

// unsyncedTables are the tables of the ingest in progress. Pebble expects tables that are durable already. It links them
// into its directory, syncs that, and then names them in the manifest. Syncing the tables first would commit the file
// system's journal twice, so they are synced concurrently with the directory instead.
//
// Pebble does not write the manifest before a sync of the directory, begun after the links, has succeeded. That need not be
// the ingest's own sync, which Pebble skips if that of a flush or compaction has covered the links. So every sync of
// the directory includes the tables, and fails if one of them has failed. A link that no manifest names is deleted at the next start.
type unsyncedTables struct {
	mu     sync.RWMutex // read-locked while the tables are synced; protects tables
	tables []*stagedTable
}

// syncWithDirectory makes the tables part of each sync of the database's directory, until the caller calls `end`. No sync uses
// them after that.
func (u *unsyncedTables) syncWithDirectory(tables []*stagedTable) (end func()) {
	u.set(tables)
	return func() { u.set(nil) }
}

func (u *unsyncedTables) set(tables []*stagedTable) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.tables = tables
}

// syncAll syncs the tables concurrently.
func (u *unsyncedTables) syncAll() error {
	u.mu.RLock()
	defer u.mu.RUnlock()
	var syncs errgroup.Group // at most groupTablesMax
	for _, t := range u.tables {
		syncs.Go(t.syncAndClose)
	}
	return syncs.Wait()
}

// OpenDir implements vfs.FS.
func (fs blobFS) OpenDir(name string) (vfs.File, error) {
	dir, err := fs.FS.OpenDir(name)
	if err != nil {
		return nil, err // unwrapped, because Pebble checks the kind of error
	}
	return databaseDir{File: dir, unsynced: fs.unsynced}, nil
}

// databaseDir is a directory that Pebble has opened in order to sync it.
type databaseDir struct {
	vfs.File
	unsynced *unsyncedTables
}

// Sync implements vfs.File.
func (d databaseDir) Sync() error {
	var syncs errgroup.Group
	syncs.Go(d.unsynced.syncAll)
	syncs.Go(d.File.Sync)
	return syncs.Wait()
}
