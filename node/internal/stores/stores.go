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
	return OpenMetaOn(datadir.InheritingFS(vfs.Default), dir, logger)
}

// OpenMetaOn is like [OpenMeta] for another file system.
func OpenMetaOn(fs vfs.FS, dir string, logger *slog.Logger) (*meta.FSM, error) {
	return meta.Open(dir, meta.Options{
		FS: fs, Logger: logger, CacheBytes: metaCacheBytes, MemTableBytes: metaCacheBytes / 4,
		OnHalt: func(err error) { logger.Error("metadata can't be applied", "err", err) },
	})
}

// OpenBlobs opens the blob store in dir, which is in a node's data directory. The store also reads the
// drives that it remembers, so `drives` is needed only to write to them.
func OpenBlobs(dir string, node storage.NodeID, drives []string, logger *slog.Logger) (*blob.Store, error) {
	if err := blob.CheckFiles(vfs.Default, dir); err != nil {
		return nil, err
	}
	return blob.Open(dir, blob.Options{
		FS: datadir.InheritingFS(vfs.Default), Logger: logger, FreeFloorBytes: -1, Node: node, Drives: drives, DataDir: datadir.PathForMarkers(vfs.Default, filepath.Dir(dir)),
	})
}

// blobsPage is the number of blobs that the metadata lists at a time.
const blobsPage = 1000

// ForEachLiveBlob calls `each` for all stored content that has an unexpired reference, whatever its form. It judges
// expiry by a clock that ignores recent jumps ([clock.Times].Settled), so a wrong clock can't make it skip blobs.
func ForEachLiveBlob(ctx context.Context, fsm *meta.FSM, each func(meta.Blob) error) error {
	list := func(after *storage.CID) ([]meta.Blob, error) { return fsm.Blobs(after, blobsPage, fsm.Times().Settled) }
	return forEachListed(ctx, list, func(b meta.Blob) storage.CID { return b.CID }, each)
}

// ForEachStoredBlob is like [ForEachLiveBlob], but lists the shards of coded content instead of the content itself.
func ForEachStoredBlob(ctx context.Context, fsm *meta.FSM, each func(storage.CID) error) error {
	list := func(after *storage.CID) ([]storage.CID, error) {
		return fsm.StoredBlobs(after, blobsPage, fsm.Times().Settled)
	}
	return forEachListed(ctx, list, func(name storage.CID) storage.CID { return name }, each)
}

func forEachListed[T any](ctx context.Context, list func(after *storage.CID) ([]T, error), name func(T) storage.CID, each func(T) error) error {
	var after *storage.CID
	for ctx.Err() == nil {
		page, err := list(after)
		for i := 0; err == nil && i < len(page); i++ {
			err = each(page[i])
		}
		if err != nil || len(page) < blobsPage {
			return err
		}
		after = new(name(page[len(page)-1]))
	}
	return ctx.Err()
}

// HasEnoughShards reports whether the shards for which `has` is true reproduce the content. They need not be its form,
// because reads and repair fall back on the most recent shards.
func HasEnoughShards(form storage.Form, has func(shard storage.CID) bool) bool {
	found := 0
	for _, shard := range form.Shards {
		if has(shard) {
			found++
		}
		if found == shard.Scheme().Data() {
			return true
		}
	}
	return false
}
