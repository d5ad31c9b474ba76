package datadir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Owner is the user and group of a file. The zero value stands for root, and for an owner that is not known.
type Owner struct{ UID, GID int }

// IsRoot reports whether there is no other user to whom root could give a file.
func (o Owner) IsRoot() bool { return o.UID == 0 }

// OwnerOf returns the owner of the file that a path leads to.
func OwnerOf(path string) Owner {
	info, err := os.Stat(path)
	if err != nil {
		return Owner{}
	}
	return ownerIn(info)
}

// GiveOpenFile makes o the owner of a file that root has just created, where the file system allows that.
func (o Owner) GiveOpenFile(f *os.File) error {
	if o.IsRoot() {
		return nil
	}
	if err := f.Chown(o.UID, o.GID); !isChownUnavailable(err) {
		return err
	}
	return nil
}

// give makes o the owner of a directory entry that `seen` describes. The directory's user may replace the entry at any
// time, so give changes only the file that it has opened, and only if that file has no other name.
func (o Owner) give(dir *os.Root, name string, seen fs.FileInfo) error {
	if !hasOneName(seen) {
		return nil
	}
	f, err := dir.OpenFile(name, openForChown, 0)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // nothing was written

	opened, err := f.Stat()
	if err != nil {
		return err
	}
	named, err := dir.Lstat(name)
	if err != nil {
		return err
	}
	if !os.SameFile(opened, named) || !hasOneName(named) {
		return nil
	}
	return f.Chown(o.UID, o.GID)
}

// hasOneName reports whether a file is a directory, or a regular file without further hard links.
func hasOneName(info fs.FileInfo) bool {
	return info.IsDir() || info.Mode().IsRegular() && linkCount(info) == 1
}

// InheritOwner gives a file or directory that root has created to the owner of the directory that contains it. It does
// nothing in a process of another user, to a link, or where the file system does not let root change owners.
func InheritOwner(path string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	path = filepath.Clean(path)
	if OwnerOf(filepath.Dir(path)).IsRoot() {
		return nil
	}
	dir, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }() // nothing was written

	parent, err := dir.Stat(".") // the path may lead elsewhere by now
	if err != nil {
		return err
	}
	info, err := dir.Lstat(filepath.Base(path))
	if err != nil {
		return err
	}
	owner := ownerIn(parent)
	if owner.IsRoot() || !ownerIn(info).IsRoot() {
		return nil
	}
	if err := owner.give(dir, info.Name(), info); !isChownUnavailable(err) {
		return err
	}
	return nil
}

// InheritingFS returns a file system that calls [InheritOwner] for all that it creates, so that even a killed process
// leaves usable files. That applies only to root, but every user gets [SparingDrives].
func InheritingFS(base vfs.FS) vfs.FS {
	base = SparingDrives(base)
	if os.Geteuid() != 0 || vfs.Root(base) != vfs.Default {
		return base
	}
	return &inheritingFS{FS: base}
}

type inheritingFS struct {
	vfs.FS

	making sync.Mutex // keeps a caller of MkdirAll from using a new directory that still belongs to root
}

// Unwrap implements vfs.FS.
func (i *inheritingFS) Unwrap() vfs.FS { return i.FS }

// Create implements vfs.FS.
func (i *inheritingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := i.FS.Create(name, category)
	if err != nil {
		return nil, err
	}
	return inheritOrClose(name, f)
}

// OpenReadWrite implements vfs.FS.
func (i *inheritingFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := i.FS.OpenReadWrite(name, category, opts...)
	if err != nil {
		return nil, err
	}
	return inheritOrClose(name, f)
}

func inheritOrClose(name string, f vfs.File) (vfs.File, error) {
	if err := InheritOwner(name); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Lock implements vfs.FS. The file gets its owner first, because closing any descriptor of it would release the lock.
func (i *inheritingFS) Lock(name string) (io.Closer, error) {
	if f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600); err == nil {
		if err := errors.Join(f.Close(), InheritOwner(name)); err != nil {
			return nil, err
		}
	}
	return i.FS.Lock(name)
}

// MkdirAll implements vfs.FS.
func (i *inheritingFS) MkdirAll(dir string, perm os.FileMode) error {
	i.making.Lock()
	defer i.making.Unlock()

	var missing []string
	for at := filepath.Clean(dir); at != filepath.Dir(at); at = filepath.Dir(at) {
		if _, err := os.Lstat(at); !isNotExist(err) {
			break
		}
		missing = append(missing, at)
	}
	if err := i.FS.MkdirAll(dir, perm); err != nil {
		return err
	}
	for _, made := range slices.Backward(missing) {
		if err := InheritOwner(made); err != nil {
			return err
		}
	}
	return nil
}
