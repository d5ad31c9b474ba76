package disk

import "github.com/cockroachdb/pebble/v2/vfs"

// WatchFull returns a file system that calls onFull when a Pebble database finds the disk or the quota full, before the
// database sees that error. Pebble panics if it cannot write its log. It retries a flush or a compaction without limit,
// and stalls all writes meanwhile. So a command that cannot wait for free space must exit in onFull.
func WatchFull(fs vfs.FS, onFull func()) vfs.FS { return &fullWatchFS{fs, onFull} }

// fullWatchFS is used as a pointer, because Pebble compares file systems.
type fullWatchFS struct {
	vfs.FS

	onFull func()
}

// Create implements vfs.FS.
func (fs *fullWatchFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return fs.create(name, category, func() (vfs.File, error) { return fs.FS.Create(name, category) })
}

// ReuseForWrite implements vfs.FS.
func (fs *fullWatchFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return fs.create(to, category, func() (vfs.File, error) { return fs.FS.ReuseForWrite(from, to, category) })
}

// Unwrap implements vfs.FS.
func (fs *fullWatchFS) Unwrap() vfs.FS { return fs.FS }

func (fs *fullWatchFS) create(name string, category vfs.DiskWriteCategory, open func() (vfs.File, error)) (vfs.File, error) {
	f, err := open()
	if !isEssential(fs.PathBase(name), category) && category != "pebble-compaction" {
		return f, err // the writer of any other file returns the error to its caller
	}
	if err != nil {
		return nil, fs.check(err)
	}
	return fullWatchFile{f, fs}, nil
}

func (fs *fullWatchFS) check(err error) error {
	if isDiskFull(err) {
		fs.onFull()
	}
	return err
}

type fullWatchFile struct {
	vfs.File

	fs *fullWatchFS
}

// Write implements vfs.File.
func (f fullWatchFile) Write(p []byte) (int, error) {
	n, err := f.File.Write(p)
	return n, f.fs.check(err)
}

// Sync implements vfs.File.
func (f fullWatchFile) Sync() error { return f.fs.check(f.File.Sync()) }

// SyncData implements vfs.File.
func (f fullWatchFile) SyncData() error { return f.fs.check(f.File.SyncData()) }

// SyncTo implements vfs.File.
func (f fullWatchFile) SyncTo(length int64) (bool, error) {
	full, err := f.File.SyncTo(length)
	return full, f.fs.check(err)
}
