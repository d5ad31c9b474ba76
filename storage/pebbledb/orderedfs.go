package pebbledb

import (
	"errors"
	"os"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
	"ringbin/storage/pebbledb/manifest"
)

// OrderedFS wraps a file system for Pebble. Pebble creates a new manifest and
// then the marker that names it, and makes both durable with one sync of their
// directory. POSIX promises no order between two entries of a directory. After
// power loss the marker could exist without the manifest, and the database would
// never open again. OrderedFS therefore makes a manifest's entry durable as soon
// as it is created. It also records how much of the manifest is synced, see [manifest.Create].
func OrderedFS(fs vfs.FS) vfs.FS { return orderedFS{fs} }

type orderedFS struct{ vfs.FS }

// Create implements vfs.FS.
func (o orderedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if !strings.HasPrefix(o.PathBase(name), "MANIFEST-") {
		return o.FS.Create(name, category) // unwrapped, because Pebble checks the kind of error
	}
	f, err := manifest.Create(o.FS, name, category)
	if err != nil {
		return nil, err
	}
	if err := durable.SyncDir(o.FS, o.PathDir(name)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// ReuseForWrite implements vfs.FS. Pebble keeps obsolete WALs for reuse, and would end the process if one was deleted.
// That would lose the writes that it still has in memory, if their WAL was deleted too.
func (o orderedFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := o.FS.ReuseForWrite(from, to, category)
	if errors.Is(err, os.ErrNotExist) {
		return o.FS.Create(to, category)
	}
	return f, err
}

// Unwrap implements vfs.FS.
func (o orderedFS) Unwrap() vfs.FS { return o.FS }
