// Package offline works on a node's data directory while no node runs on it, and on
// backups in directories and buckets. It makes and verifies backups, restores them,
// recovers a cluster that lost its majority, and checks directories. A function that opens a data
// directory or changes a backup locks it.
package offline

import (
	"log/slog"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/blob"
	"ringbin/storage/meta"
)

// openMeta opens the metadata database in a directory. Fatal errors, which would halt a running node, are only logged
// here and returned by the database call that hit them.
func openMeta(dir string, logger *slog.Logger) (*meta.FSM, error) {
	return meta.Open(dir, meta.Options{FS: vfs.Default, Logger: logger, OnHalt: func(err error) {
		logger.Error("metadata can't be applied", "err", err)
	}})
}

// openStore opens the blob store in a directory.
func openStore(dir string, logger *slog.Logger) (*blob.Store, error) {
	return blob.Open(dir, blob.Options{FS: vfs.Default, Logger: logger, FreeFloorBytes: -1})
}
