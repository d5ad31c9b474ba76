package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"ringbin/storage/durable"
)

// dropDeleted compacts the entries. Pebble reuses its write-ahead logs, so their old bytes can last until it is opened again.
func (p *pebbleLog) dropDeleted(ctx context.Context) error {
	return p.db.Compact(ctx, []byte{tagEntry}, []byte{tagEntry + 1}, false)
}

// Purge removes from this node's files the entries up to the index `through`, and all snapshots that were taken before
// the call. A follower that lacks those entries then gets a snapshot.
//
// The FSM must have applied a later command, which stays in the log for [Raft.ReadIndex].
func (r *Raft) Purge(ctx context.Context, through uint64) error {
	return r.compactor.inTurn(ctx, "cluster.Purge", func(ctx context.Context) error {
		for range snapshotsKept {
			if !r.sleep(time.Millisecond) { // snapshots of the same index are named by their time
				return errClosing
			}
			if err := r.compactor.takeSnapshot(ctx); err != nil {
				return err
			}
		}
		snapshot, err := r.log.newestSnapshot()
		if err != nil {
			return err
		}
		if needed := max(through+1, r.log.archive.lastIndex()); snapshot.index < needed {
			return fmt.Errorf("the newest snapshot ends at index %d, before %d", snapshot.index, needed)
		}
		if err := r.log.archive.remove(func(s segment) bool { return s.first <= through }); err != nil {
			return err
		}
		if err := durable.SyncDir(r.log.archive.fs, r.log.archive.dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := r.log.deleteThrough(through); err != nil {
			return err
		}
		if err := r.log.journal.stop(); err != nil { // obsolete records keep their bytes
			return err
		}
		if err := r.log.journal.removeDamagedCopies(); err != nil {
			return err
		}
		return r.log.db.dropDeleted(ctx)
	})
}
