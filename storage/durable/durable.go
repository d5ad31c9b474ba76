// Package durable writes and renames files and creates directories so that they survive power loss.
package durable

import (
	"errors"
	"fmt"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// WriteFile replaces a file atomically. After power loss the file has either the old or the
// new content. Once the call has returned, it has the new one.
func WriteFile(fs vfs.FS, path string, b []byte) error {
	tmp := path + ".tmp"
	f, err := fs.Create(tmp, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("create %s: %w", tmp, err)
	}
	_, err = f.Write(b)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", tmp, err)
	}
	return Rename(fs, tmp, path)
}

// Rename renames a complete file or directory. It returns once the rename
// survives power loss.
func Rename(fs vfs.FS, from, to string) error {
	if err := SyncDir(fs, fs.PathDir(from)); err != nil {
		return err
	}
	if err := fs.Rename(from, to); err != nil {
		return fmt.Errorf("rename %s: %w", from, err)
	}
	return SyncDir(fs, fs.PathDir(to))
}

// MkdirAll creates a directory and its missing parents. It returns once
// all of them survive power loss.
func MkdirAll(fs vfs.FS, dir string) error {
	// Sync the parent directory even if dir exists: the process that created dir may have ended
	// before it synced the parent.
	parents := []string{fs.PathDir(dir)}
	for {
		last := parents[len(parents)-1]
		_, err := fs.Stat(last)
		above := fs.PathDir(last)
		if err == nil || above == last {
			break
		}
		if !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("look for %s: %w", last, err)
		}
		parents = append(parents, above)
	}
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("make %s: %w", dir, err)
	}
	for _, parent := range parents {
		if err := SyncDir(fs, parent); err != nil {
			return err
		}
	}
	return nil
}

// SyncDir makes the entries of a directory durable.
func SyncDir(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return fmt.Errorf("open %s: %w", dir, err)
	}
	if err := errors.Join(d.Sync(), d.Close()); err != nil {
		return fmt.Errorf("sync %s: %w", dir, err)
	}
	return nil
}
