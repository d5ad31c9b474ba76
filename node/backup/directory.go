package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/node/pathcheck"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/durable"
)

// directory keeps the files of a backup on this machine.
type directory struct {
	path string
	fs   vfs.FS // gives what root creates to the owner of the target

	mu      sync.Mutex      // protects touched
	touched map[string]bool // folders with entries that are not synced yet
}

func newDirectory(root string) *directory {
	// Without Clean, listings would resolve "link/.." through the link, and the paths of files would not.
	return &directory{path: filepath.Clean(root), fs: datadir.InheritingFS(vfs.Default), touched: map[string]bool{}}
}

func (d *directory) localPath(name string) string {
	return filepath.Join(d.path, filepath.FromSlash(name))
}

func (d *directory) open(_ context.Context, name string) (io.ReadCloser, error) {
	const op = "backup.open"
	f, err := os.Open(d.localPath(name))
	switch {
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR):
		return nil, storage.E(op, storage.KindNotFound, err)
	case errors.Is(err, fs.ErrPermission):
		return nil, &storage.Error{Op: op, Kind: storage.KindForbidden, Text: err.Error()}
	case err != nil:
		return nil, storage.E(op, storage.KindCorrupt, err)
	}
	return f, nil
}

func (d *directory) put(_ context.Context, name string, body io.Reader, _ int64) error {
	tmp := d.localPath(tmpDir + "/" + rand.Text())
	if err := d.writeAndRename(tmp, d.localPath(name), body); err != nil {
		_ = os.Remove(tmp) // withWriteLock tries again later
		return d.writeError("backup.put", err)
	}
	d.touch(name)
	return nil
}

// writeAndRename writes the temporary file first, so that it creates no folder below a mount point whose disk has gone.
func (d *directory) writeAndRename(tmp, file string, body io.Reader) error {
	if _, err := writeFile(tmp, body); err != nil {
		return err
	}
	if err := datadir.InheritOwner(tmp); err != nil {
		return err
	}
	if err := d.fs.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return os.Rename(tmp, file)
}

// makeFolders runs once for each lock that permits new files. It refuses an unmounted target, so that they do not fill
// the disk underneath.
func (d *directory) makeFolders(names ...string) error {
	if err := pathcheck.Mounted(d.path); err != nil {
		return &storage.Error{Op: "backup.makeFolders", Kind: storage.KindConflict, Text: err.Error()}
	}
	for _, name := range names {
		err := durable.MkdirAll(d.fs, d.localPath(name))
		if err != nil && !isSyncUnsupported(err) {
			return d.writeError("backup.makeFolders", err)
		}
	}
	return nil
}

// isSyncUnsupported recognizes a file system that cannot sync directories, such as some SMB and FUSE mounts.
func isSyncUnsupported(err error) bool {
	return errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTTY) || errors.Is(err, errors.ErrUnsupported)
}

// writeError adds the next step to an error of the file system. It returns nil for nil.
func (d *directory) writeError(op string, err error) error {
	e := &storage.Error{Op: op, Kind: storage.KindForbidden}
	switch {
	case err == nil:
		return nil
	case storage.KindOf(err) == storage.KindConflict: // a drive is in the way
		return err
	case drive.IsFull(err):
		errno, _ := errors.AsType[syscall.Errno](err)
		return targetFullError(d.path, errno)
	case errors.Is(err, fs.ErrPermission):
		e.Text = fmt.Sprintf(`%v: run the command as the owner of %s or as root. If files in it belong to another user, correct that with "chown -R"`, err, d.path)
	case errors.Is(err, syscall.EROFS):
		e.Text = fmt.Sprintf("%v: mount %s for writing, or choose another target", err, d.path)
	default:
		e.Kind, e.Text = storage.KindInternal, fmt.Sprintf("cannot write to %s (%v): check the path and its disk", d.path, err)
	}
	return e
}

// touch marks the folders above a file for the next sync. Any of them may be new.
func (d *directory) touch(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name != "." {
		name = path.Dir(name)
		d.touched[d.localPath(name)] = true
	}
}

func (d *directory) size(_ context.Context, name string) (int64, error) {
	info, err := os.Stat(d.localPath(name))
	if errors.Is(err, fs.ErrNotExist) {
		return -1, nil
	} else if err != nil {
		return 0, d.writeError("backup.size", err)
	}
	d.touch(name)
	return info.Size(), nil
}

func (d *directory) sync() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for folder := range d.touched {
		if err := durable.SyncDir(d.fs, folder); err != nil && !isSyncUnsupported(err) {
			return d.writeError("backup.sync", err)
		}
	}
	clear(d.touched)
	return nil
}

func (d *directory) list(ctx context.Context, folder string, each func(name string, size int64) error) error {
	err := fs.WalkDir(os.DirFS(d.path), folder, func(name string, e fs.DirEntry, err error) error {
		if name == folder && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)) {
			return nil
		}
		if errors.Is(err, fs.ErrPermission) {
			return &storage.Error{Op: "backup.list", Kind: storage.KindForbidden, Text: d.path + ": " + err.Error()}
		}
		if err == nil && datadir.BelongsToDrive(d.localPath(name)) { // it is not the backup's to prune
			return skipEntry(e)
		}
		if err != nil || ctx.Err() != nil || e.IsDir() {
			return errors.Join(err, ctx.Err())
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) { // another process is pruning
			return nil
		} else if err != nil {
			return err
		}
		return each(name, info.Size())
	})
	if err != nil {
		return fmt.Errorf("scan %s: %w", d.localPath(folder), err)
	}
	return nil
}

// skipEntry makes a walk omit a file or a folder. For a file, SkipDir would omit its siblings too.
func skipEntry(e fs.DirEntry) error {
	if e.IsDir() {
		return fs.SkipDir
	}
	return nil
}

func (d *directory) removeAll(ctx context.Context, folder string, unneeded func(name string) (bool, error)) (removed int64, err error) {
	err = d.list(ctx, folder, func(name string, _ int64) error {
		if goes, err := unneeded(name); err != nil || !goes {
			return err
		}
		if err := os.Remove(d.localPath(name)); err != nil {
			return d.writeError("backup.removeAll", err)
		}
		d.touch(name)
		removed++
		return nil
	})
	return removed, err
}

func (*directory) close() {}

// writeFile writes a file, syncs it and returns its size in bytes.
func writeFile(name string, from io.Reader) (int64, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return 0, err
	}
	n, err := io.Copy(f, from)
	if err == nil {
		err = f.Sync()
	}
	return n, errors.Join(err, f.Close())
}
