package blob

import (
	"sync"

	"ringbin/storage/drive"
	"ringbin/storage/gather"
)

// Limits of the tables that share their fsyncs.
const (
	groupTablesMax = 64

	// A table with more chunks is synced before it joins a group. Without direct I/O that takes long, and the whole
	// group would wait.
	sharedSyncChunksMax = 64
)

// commitGroups collects the staged tables of concurrent writes into groups, which take each step of their commit together
// and so share its flushes. The database and each drive commit one group at a time.
type commitGroups struct {
	mu    sync.Mutex // protects gates; held only briefly
	gates map[drive.ID]*gather.Gate[*tableCommit]
}

// tableCommit is a complete, staged table that waits for its commit.
type tableCommit = sharedCommit[*stagedTable]

// commit returns once a table is committed. One call in each group runs commitAll, which sets the tables' errors.
func (g *commitGroups) commit(t *stagedTable, commitAll func([]*tableCommit)) error {
	return commitInGroup(g.gateOf(t.drive), groupTablesMax, t, commitAll)
}

// gateOf returns the gate of a drive, or that of the database for nil.
func (g *commitGroups) gateOf(d *drive.Drive) *gather.Gate[*tableCommit] {
	place := inDatabase
	if d != nil {
		place = d.ID()
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.gates == nil {
		g.gates = map[drive.ID]*gather.Gate[*tableCommit]{}
	}
	if g.gates[place] == nil {
		g.gates[place] = gather.New[*tableCommit](gather.Files)
	}
	return g.gates[place]
}

// prepareSync does the part of a complete table's fsync that its group cannot share.
func (s *Store) prepareSync(t *stagedTable) error {
	if s.lay.chunkCount(t.cid.Size()) > sharedSyncChunksMax {
		return t.syncAndClose()
	}
	return t.writer.out.WriteBack()
}

// commitToDrive gives staged files the names of their blobs, durably. A scan adopts a file by its name and size, so the
// content must be durable before the rename. All renames precede the first sync of a directory, so that one commit of
// the file system's journal covers them.
func commitToDrive(group []*tableCommit) {
	runStep(group, (*stagedTable).syncAndClose)
	runStep(group, func(t *stagedTable) error { return t.drive.RenameStaged(t.path, t.cid) })
	runStep(group, func(t *stagedTable) error { return t.drive.SyncName(t.cid) })
}

// runStep runs a step concurrently for the tables that have not failed, and waits for all.
func runStep(group []*tableCommit, step func(*stagedTable) error) {
	var wg sync.WaitGroup
	for _, t := range group {
		if t.err == nil {
			wg.Go(func() { t.err = step(t.item) })
		}
	}
	wg.Wait()
}
