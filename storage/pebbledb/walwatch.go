package pebbledb

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble names its write-ahead logs (WALs) *.log, so operators mistake them for log files and delete them. Pebble does
// not notice that: it goes on writing to a deleted file, and opens a database without its WALs.

// WALWatch knows the WALs that a database has created and not given up. Several of them can have writes that are in no
// table yet. A flush saves those from memory, and starts a new WAL.
type WALWatch struct {
	fs     vfs.FS
	dir    string
	logger *slog.Logger

	// Limits at which Pebble stalls writes.
	memTableBytesMax uint64
	sublevelsMax     int

	mu     sync.Mutex // protects the fields below
	paths  map[string]bool
	folder os.FileInfo // dir, when the first WAL was created; nil on a simulated file system
}

// WatchWALs changes the options with which the database in dir is about to be opened.
func WatchWALs(dir string, o *pebble.Options, logger *slog.Logger) *WALWatch {
	limits := o.Clone()
	limits.EnsureDefaults()
	w := &WALWatch{
		fs: o.FS, dir: dir, logger: logger, paths: map[string]bool{},
		memTableBytesMax: uint64(limits.MemTableStopWritesThreshold) * limits.MemTableSize,
		sublevelsMax:     limits.L0StopWritesThreshold,
	}
	o.FS = watchedFS{o.FS, w}
	return w
}

// FlushIfDeleted begins to save the newest writes again if a WAL was deleted. It is cheap otherwise.
func (w *WALWatch) FlushIfDeleted(db DB) {
	deleted := w.listDeleted()
	if len(deleted) == 0 || !w.CanStartFlush(db) {
		return
	}

	w.logger.Error("a write-ahead log was deleted, so its content is saved again from memory: "+
		"never delete *.log files in the data directory", "path", w.dir)
	if _, err := Unwrap(db).AsyncFlush(); err != nil {
		w.logger.Error("the content of the deleted write-ahead log can't be saved", "path", w.dir, "err", err)
		return
	}
	w.forget(deleted...)
}

// CanStartFlush reports false if Pebble would panic or block instead of starting a new WAL.
func (w *WALWatch) CanStartFlush(db DB) bool {
	if w.CheckFolder() != nil {
		return false
	}
	m := Unwrap(db).Metrics()
	return m.MemTable.Size < w.memTableBytesMax && int(m.Levels[0].Sublevels) < w.sublevelsMax
}

// ErrDisplaced means that a database's path no longer leads to the directory with its open files.
var ErrDisplaced = errors.New("the directory was moved, deleted or replaced while the node was running")

// CheckFolder returns an error unless the database's path leads to the directory with its open files. A flush needs that:
// without a directory Pebble panics, and with another one, such as a copy or a disk that was mounted over it, the table
// would go to the new directory and its name to the old one's manifest.
func (w *WALWatch) CheckFolder() error {
	_, err := w.fs.Stat(w.dir)
	if errors.Is(err, os.ErrNotExist) || w.isFolderReplaced() {
		return fmt.Errorf("%s: %w", w.dir, ErrDisplaced)
	}
	return err
}

func (w *WALWatch) isFolderReplaced() bool {
	w.mu.Lock()
	opened := w.folder
	w.mu.Unlock()

	now, err := os.Stat(w.dir)
	return opened != nil && err == nil && !os.SameFile(opened, now)
}

// IsAnyDeleted reports whether something other than Pebble has deleted a WAL.
func (w *WALWatch) IsAnyDeleted() bool { return len(w.listDeleted()) > 0 }

func (w *WALWatch) listDeleted() []string {
	w.mu.Lock()
	paths := slices.Collect(maps.Keys(w.paths))
	w.mu.Unlock()

	return slices.DeleteFunc(paths, func(path string) bool {
		_, err := w.fs.Stat(path)
		isDeleted := errors.Is(err, os.ErrNotExist) && w.has(path) // Pebble may just have given it up
		return !isDeleted
	})
}

func (w *WALWatch) forget(paths ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, path := range paths {
		delete(w.paths, path)
	}
}

func (w *WALWatch) has(path string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.paths[path]
}

func (w *WALWatch) add(path string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.paths[path] = true
	if w.folder == nil {
		w.folder, _ = os.Stat(w.dir)
	}
}

// IsWAL reports whether a file of a database is a WAL.
func IsWAL(name string) bool { return strings.HasSuffix(name, ".log") }

// watchedFS adds a WAL to its watch after it exists, and forgets it before it goes.
type watchedFS struct {
	vfs.FS

	watch *WALWatch
}

// Create implements vfs.FS.
func (fs watchedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, category)
	if err == nil && IsWAL(name) {
		fs.watch.add(name)
	}
	return f, err // unwrapped, because Pebble checks the kind of error
}

// ReuseForWrite implements vfs.FS. Pebble calls it only for WALs.
func (fs watchedFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	fs.watch.forget(from)
	f, err := fs.FS.ReuseForWrite(from, to, category)
	if err == nil {
		fs.watch.add(to)
	}
	return f, err
}

// Remove implements vfs.FS.
func (fs watchedFS) Remove(name string) error {
	fs.watch.forget(name)
	return fs.FS.Remove(name)
}

// Unwrap implements vfs.FS.
func (fs watchedFS) Unwrap() vfs.FS { return fs.FS }
