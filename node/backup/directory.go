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

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/durable"
)

// directory keeps the files of a backup on this machine.
type directory struct {
	path string

	mu      sync.Mutex      // protects touched
	touched map[string]bool // folders with entries that are not synced yet
}

func newDirectory(root string) *directory {
	// Without Clean, listings would resolve "link/.." through the link, and the paths of files would not.
	return &directory{path: filepath.Clean(root), touched: map[string]bool{}}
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
	file, tmp := d.localPath(name), d.localPath(archiveTmp+"/"+rand.Text())
	err := os.MkdirAll(filepath.Dir(file), 0o700)
	if err == nil {
		_, err = writeFile(tmp, body)
	}
	if err == nil {
		err = os.Rename(tmp, file)
	}
	if err != nil {
		_ = os.Remove(tmp) // hold removes the whole folder later
		return blob.DiskError("backup.put", err)
	}
	d.touch(name)
	return nil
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
		return 0, blob.DiskError("backup.size", err)
	}
	d.touch(name)
	return info.Size(), nil
}

func (d *directory) sync() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for folder := range d.touched {
		if err := durable.SyncDir(vfs.Default, folder); err != nil {
			return blob.DiskError("backup.sync", err)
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

func (d *directory) removeAll(ctx context.Context, folder string, unneeded func(name string) (bool, error)) (removed int64, err error) {
	err = d.list(ctx, folder, func(name string, _ int64) error {
		if goes, err := unneeded(name); err != nil || !goes {
			return err
		}
		if err := os.Remove(d.localPath(name)); err != nil {
			return storage.E("backup.removeAll", storage.KindInternal, err)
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
