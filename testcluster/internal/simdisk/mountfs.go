package simdisk

import (
	"io"
	"os"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// mountFS sends each operation to the volume that has its path.
type mountFS struct {
	vfs.FS // the disk with the data directory

	mounts  *Mounts
	process *process
}

// onVolume runs an operation on the volume that has a path.
func onVolume[T any](f mountFS, needs access, name string, op func(fs vfs.FS, name string) (T, error)) (result T, err error) {
	v, within := f.mounts.resolve(f.process, name)
	if v == nil {
		return op(f.FS, name)
	}
	err = v.runOnPath(needs, within, func(mem Memory) (err error) {
		result, err = op(mem, within)
		return err
	})
	return result, err
}

// open runs an operation that opens a file.
func (f mountFS) open(needs access, name string, op func(fs vfs.FS, name string) (vfs.File, error)) (vfs.File, error) {
	v, within := f.mounts.resolve(f.process, name)
	if v == nil {
		return op(f.FS, name)
	}
	var file vfs.File
	err := v.runOnPath(needs, within, func(mem Memory) (err error) {
		file, err = op(mem.MemFS, within) // mem itself would sync a table when it is closed, and so hide a missing sync
		return err
	})
	if err != nil {
		return nil, err
	}
	return driveFile{file, v}, nil
}

// runOnPath runs an operation without a result.
func (f mountFS) runOnPath(needs access, name string, op func(fs vfs.FS, name string) error) error {
	_, err := onVolume(f, needs, name, func(fs vfs.FS, name string) (struct{}, error) { return struct{}{}, op(fs, name) })
	return err
}

// runOnTwoPaths runs an operation on two paths, which must be on one volume.
func (f mountFS) runOnTwoPaths(what, from, to string, op func(fs vfs.FS, from, to string) error) error {
	a, withinA := f.mounts.resolve(f.process, from)
	b, withinB := f.mounts.resolve(f.process, to)
	switch {
	case a == nil && b == nil:
		return op(f.FS, from, to)
	case a == nil || b == nil || a.drive != b.drive:
		return &os.LinkError{Op: what, Old: from, New: to, Err: syscall.EXDEV}
	}
	return a.runOnPath(accessUnlink, withinA, func(mem Memory) error {
		err := a.drive.checkAccess(mem, accessUnlink, withinB)
		if err == nil {
			err = op(mem, withinA, withinB)
		}
		if err == nil {
			a.drive.forgetOwner(withinB)
		}
		return err
	})
}

// Create implements vfs.FS.
func (f mountFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return f.open(accessWrite, name, func(fs vfs.FS, name string) (vfs.File, error) { return fs.Create(name, c) })
}

// Open implements vfs.FS.
func (f mountFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	return f.open(accessRead, name, func(fs vfs.FS, name string) (vfs.File, error) { return fs.Open(name, o...) })
}

// OpenReadWrite implements vfs.FS.
func (f mountFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return f.open(accessWrite, name, func(fs vfs.FS, name string) (vfs.File, error) { return fs.OpenReadWrite(name, c, o...) })
}

// OpenDir implements vfs.FS.
func (f mountFS) OpenDir(name string) (vfs.File, error) {
	return f.open(accessRead, name, vfs.FS.OpenDir)
}

// Link implements vfs.FS.
func (f mountFS) Link(from, to string) error { return f.runOnTwoPaths("link", from, to, vfs.FS.Link) }

// Rename implements vfs.FS.
func (f mountFS) Rename(from, to string) error {
	return f.runOnTwoPaths("rename", from, to, vfs.FS.Rename)
}

// Remove implements vfs.FS.
func (f mountFS) Remove(name string) error { return f.runOnPath(accessUnlink, name, vfs.FS.Remove) }

// RemoveAll implements vfs.FS.
func (f mountFS) RemoveAll(name string) error {
	return f.runOnPath(accessUnlink, name, vfs.FS.RemoveAll)
}

// MkdirAll implements vfs.FS.
func (f mountFS) MkdirAll(dir string, perm os.FileMode) error {
	return f.runOnPath(accessMkdir, dir, func(fs vfs.FS, dir string) error { return fs.MkdirAll(dir, perm) })
}

// Lock implements vfs.FS.
func (f mountFS) Lock(name string) (io.Closer, error) {
	lock, err := onVolume(f, accessWrite, name, vfs.FS.Lock)
	if v, _ := f.mounts.resolve(f.process, name); err == nil && v != nil {
		lock = v.drive.track(lock)
	}
	return lock, err
}

// List implements vfs.FS.
func (f mountFS) List(dir string) ([]string, error) { return onVolume(f, accessRead, dir, vfs.FS.List) }

// Stat implements vfs.FS.
func (f mountFS) Stat(name string) (vfs.FileInfo, error) {
	return onVolume(f, accessStat, name, vfs.FS.Stat)
}

// GetDiskUsage implements vfs.FS.
func (f mountFS) GetDiskUsage(name string) (usage vfs.DiskUsage, err error) {
	v, within := f.mounts.resolve(f.process, name)
	if v == nil {
		return f.FS.GetDiskUsage(name)
	}
	err = v.runOnPath(accessStat, within, func(mem Memory) error {
		usage = v.drive.Usage()
		_, err := mem.Stat(within)
		return err
	})
	return usage, err
}

// Unwrap implements vfs.FS.
func (f mountFS) Unwrap() vfs.FS { return f.FS }

// driveFile is an open file on a drive.
type driveFile struct {
	vfs.File

	volume *volume
}

// runReadOrWrite runs a read or a write, for which the drive must have the given space in bytes.
func (f driveFile) runReadOrWrite(space int, op func() (int, error)) (n int, err error) {
	err = f.volume.runWithFaults(func(Memory) (err error) {
		if space > 0 {
			err = f.volume.drive.allocate(space)
		}
		if err == nil {
			n, err = op()
		}
		return err
	})
	return n, err
}

// Read implements vfs.File.
func (f driveFile) Read(p []byte) (int, error) {
	return f.runReadOrWrite(0, func() (int, error) { return f.File.Read(p) })
}

// ReadAt implements vfs.File.
func (f driveFile) ReadAt(p []byte, at int64) (int, error) {
	return f.runReadOrWrite(0, func() (int, error) { return f.File.ReadAt(p, at) })
}

// Write implements vfs.File.
func (f driveFile) Write(p []byte) (int, error) {
	return f.runReadOrWrite(len(p), func() (int, error) { return f.File.Write(p) })
}

// WriteAt implements vfs.File.
func (f driveFile) WriteAt(p []byte, at int64) (int, error) {
	return f.runReadOrWrite(len(p), func() (int, error) { return f.File.WriteAt(p, at) })
}

// Sync implements vfs.File.
func (f driveFile) Sync() error {
	f.volume.countWrite()
	return f.volume.runWithFaults(func(Memory) error { return f.File.Sync() })
}

// SyncData implements vfs.File.
func (f driveFile) SyncData() error { return f.Sync() }
