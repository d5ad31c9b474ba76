package backup

import (
	"context"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/internal/disk"
)

type onFatalKey struct{}

// WithOnFatal returns a context whose operations call onFatal if one of their databases finds its volume full. If it
// returns, or without it, the database waits for free space even after a cancellation, or panics. So a command should
// exit in it, which is as safe as a crash. Calls may overlap.
func WithOnFatal(ctx context.Context, onFatal func(error)) context.Context {
	return context.WithValue(ctx, onFatalKey{}, onFatal)
}

// watchFull returns a file system for databases. If it is full, the function of [WithOnFatal] gets the result of onFull.
func watchFull(ctx context.Context, fs vfs.FS, onFull func() error) vfs.FS {
	onFatal, given := ctx.Value(onFatalKey{}).(func(error))
	if !given {
		return fs
	}
	return disk.WatchFull(fs, func() { onFatal(onFull()) })
}
