package backup

import (
	"context"
	"os"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/internal/disk"
)

type onFatalKey struct{}

// fatalWatch is the value of onFatalKey.
type fatalWatch struct {
	onFatal func(error)

	mu       sync.RWMutex // read-locked while a database opens or renames a file; protects workDirs
	workDirs map[string]bool
}

// WithOnFatal returns a context whose operations call onFatal if one of their databases finds its volume full. If it
// returns, or without it, the database waits for free space even after a cancellation, or panics. So a command should
// call [PrepareExit] and exit in it, which is as safe as a crash. Calls may overlap.
func WithOnFatal(ctx context.Context, onFatal func(error)) context.Context {
	return context.WithValue(ctx, onFatalKey{}, &fatalWatch{onFatal: onFatal, workDirs: map[string]bool{}})
}

// PrepareExit removes the work directories of a context from [WithOnFatal]. It stops their databases permanently, because
// they would panic without their files. A second call never returns.
func PrepareExit(ctx context.Context) {
	w, given := ctx.Value(onFatalKey{}).(*fatalWatch)
	if !given {
		return
	}

	w.mu.Lock()
	for dir := range w.workDirs {
		_ = os.RemoveAll(dir) // the next command tries again
	}
}

// removeAtExit makes [PrepareExit] remove a work directory, until forget is called.
func removeAtExit(ctx context.Context, dir string) (forget func()) {
	w, given := ctx.Value(onFatalKey{}).(*fatalWatch)
	if !given {
		return func() {}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.workDirs[dir] = true
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.workDirs, dir)
	}
}

// watchFull returns a file system for databases. If it is full, the function of [WithOnFatal] gets the result of onFull.
func watchFull(ctx context.Context, fs vfs.FS, onFull func() error) vfs.FS {
	w, given := ctx.Value(onFatalKey{}).(*fatalWatch)
	if !given {
		return fs
	}
	return disk.WatchFull(&stoppableFS{fs, w}, func() { w.onFatal(onFull()) })
}

// stoppableFS blocks after [PrepareExit].
type stoppableFS struct {
	vfs.FS

	watch *fatalWatch
}

func (fs *stoppableFS) hold() (release func()) {
	fs.watch.mu.RLock()
	return fs.watch.mu.RUnlock
}

// Create implements vfs.FS.
func (fs *stoppableFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	defer fs.hold()()
	return fs.FS.Create(name, category)
}

// ReuseForWrite implements vfs.FS.
func (fs *stoppableFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	defer fs.hold()()
	return fs.FS.ReuseForWrite(from, to, category)
}

// Open implements vfs.FS.
func (fs *stoppableFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	defer fs.hold()()
	return fs.FS.Open(name, options...)
}

// Rename implements vfs.FS.
func (fs *stoppableFS) Rename(from, to string) error {
	defer fs.hold()()
	return fs.FS.Rename(from, to)
}

// Unwrap implements vfs.FS.
func (fs *stoppableFS) Unwrap() vfs.FS { return fs.FS }
