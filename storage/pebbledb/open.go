// Package pebbledb creates and opens Pebble databases safely across power loss, detects corrupt
// ones, and passes Pebble's log messages and fatal errors on to the node.
package pebbledb

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
	"ringbin/storage/pebbledb/manifest"
	"ringbin/storage/pebbledb/quickopen"
)

// TempSuffix ends the name of a database that is still being created.
const TempSuffix = ".new"

// Create creates the database at path if there is none. It creates it under a temporary name
// and renames it when it is complete. Otherwise power loss during Pebble's first open could leave a
// database that never opens again.
func Create(fs vfs.FS, path string, o *pebble.Options) error {
	if _, err := fs.Stat(path); err == nil {
		return nil
	}
	tmp := path + TempSuffix
	if err := fs.RemoveAll(tmp); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("clear %s: %w", tmp, err)
	}
	db, err := pebble.Open(tmp, o)
	if err != nil {
		return fmt.Errorf("make database: %w", err)
	}
	if err := db.Close(); err != nil {
		return fmt.Errorf("make database: %w", err)
	}
	if err := durable.SyncDir(fs, tmp); err != nil {
		return err
	}
	return durable.Rename(fs, tmp, path)
}

// Open opens an existing database, and never creates one. If the database's files are corrupt
// or missing, the error is a [*CorruptError].
func Open(fs vfs.FS, path string, o *pebble.Options) (*pebble.DB, error) {
	o.ErrorIfNotExists = true
	err := manifest.Check(fs, path)
	if err == nil {
		var db *pebble.DB
		if db, err = quickopen.Open(path, o); err == nil {
			return db, nil
		}
	}
	if IsCorrupt(err) {
		return nil, &CorruptError{Path: path, Err: err}
	}
	return nil, fmt.Errorf("open %s: %w", path, err)
}

// CorruptError reports that a database can't be opened because its files are corrupt or
// missing. A retry would fail in the same way.
type CorruptError struct {
	Path string // of the database
	Err  error
}

// Error implements error.
func (e *CorruptError) Error() string {
	return fmt.Sprintf("database %s is corrupt: %v", e.Path, e.Err)
}

// Unwrap returns the error that opening failed with.
func (e *CorruptError) Unwrap() error { return e.Err }

// IsCorrupt reports whether err means that a database's files are corrupt or missing, so
// that a retry can't help. It is false for temporary causes, such as a lack of memory or file
// handles, and for missing permissions.
func IsCorrupt(err error) bool {
	isTruncated := err != nil && strings.Contains(err.Error(), "object size mismatch") // Pebble has no value for it
	return isTruncated || pebble.IsCorruptionError(err) || errors.Is(err, pebble.ErrDBDoesNotExist) || errors.Is(err, os.ErrNotExist) || errors.Is(err, manifest.ErrCorrupt)
}
