package blob

import (
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// thriftyFS keeps new WALs from reserving space on a volume that is nearly full. Pebble reserves a memtable's size for
// each, and keeps several for reuse. Erasures start new WALs, so they could otherwise take more space than they free.
type thriftyFS struct {
	vfs.FS

	space *spaceWatch
}

// Create implements vfs.FS.
func (fs thriftyFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return f, err // unwrapped, because Pebble checks the kind of error
	}
	return thriftyWAL{f, fs.space}, nil
}

// ReuseForWrite implements vfs.FS. Pebble calls it only for WALs.
func (fs thriftyFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.ReuseForWrite(from, to, category)
	if err != nil {
		return nil, err
	}
	return thriftyWAL{f, fs.space}, nil
}

// Unwrap implements vfs.FS.
func (fs thriftyFS) Unwrap() vfs.FS { return fs.FS }

type thriftyWAL struct {
	vfs.File

	space *spaceWatch
}

// Preallocate implements vfs.File. Pebble continues if it fails.
func (w thriftyWAL) Preallocate(offset, length int64) error {
	if err := w.space.checkSpaceFor(nearlyFull + length); err != nil {
		return err
	}
	return w.File.Preallocate(offset, length)
}
