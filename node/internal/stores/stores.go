// Package stores opens and changes the metadata and the blob store outside a running node, for
// backups and for the offline tools.
package stores

import (
	"context"
	"log/slog"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
)

// metaCacheBytes is small because a scheduled backup opens its snapshot inside a node that may have little memory.
const metaCacheBytes = 16 << 20

// OpenMeta opens the metadata database in a directory. Fatal errors, which would halt a running node, are only logged
// here and returned by the database call that hit them.
func OpenMeta(dir string, logger *slog.Logger) (*meta.FSM, error) {
	return meta.Open(dir, meta.Options{
		FS: vfs.Default, Logger: logger, CacheBytes: metaCacheBytes, MemTableBytes: metaCacheBytes / 4,
		OnHalt: func(err error) { logger.Error("metadata can't be applied", "err", err) },
	})
}

// OpenBlobs opens the blob store in dir, which is in a node's data directory. The store also reads the
// drives that it remembers, so `drives` is needed only to write to them.
func OpenBlobs(dir string, node storage.NodeID, drives []string, logger *slog.Logger) (*blob.Store, error) {
	return blob.Open(dir, blob.Options{
		FS: vfs.Default, Logger: logger, FreeFloorBytes: -1, Node: node, Drives: drives, DataDir: datadir.PathForMarkers(vfs.Default, filepath.Dir(dir)),
	})
}

// blobsPage is the number of blob records that ForEachLiveBlob reads at a time.
const blobsPage = 1000

// ForEachLiveBlob calls `each` for every stored blob that has an unexpired reference. It judges expiry by a clock that
// ignores recent jumps ([clock.Times].Settled), so a wrong clock can't make it skip blobs.
func ForEachLiveBlob(ctx context.Context, fsm *meta.FSM, each func(meta.Blob) error) error {
	var after *storage.CID
	for ctx.Err() == nil {
		blobs, err := fsm.Blobs(after, blobsPage, fsm.Times().Settled)
		if err != nil {
			return err
		}
		for i := range blobs {
			if err := each(blobs[i]); err != nil {
				return err
			}
		}
		if len(blobs) < blobsPage {
			return nil
		}
		after = &blobs[len(blobs)-1].CID
	}
	return ctx.Err()
}
