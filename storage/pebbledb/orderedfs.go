package pebbledb

import (
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
)

// OrderedFS wraps a file system for Pebble. Pebble creates a new manifest and
// then the marker that names it, and makes both durable with one sync of their
// directory. POSIX promises no order between two entries of a directory. After
// power loss the marker could exist without the manifest, and the database would
// never open again. OrderedFS therefore makes a manifest's entry durable as soon
// as it is created.
func OrderedFS(fs vfs.FS) vfs.FS { return orderedFS{fs} }

type orderedFS struct{ vfs.FS }

// Create implements vfs.FS.
func (o orderedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := o.FS.Create(name, category)
	if err != nil || !strings.HasPrefix(o.PathBase(name), "MANIFEST-") {
		return f, err // unwrapped, because Pebble checks the kind of error
	}
	if err := durable.SyncDir(o.FS, o.PathDir(name)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Unwrap implements vfs.FS.
func (o orderedFS) Unwrap() vfs.FS { return o.FS }
