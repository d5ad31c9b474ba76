package disk

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ProbeSpace writes and removes a file of the given size. Unlike the volume's free space, that considers quotas and
// root's reserve. Call it before opening a database, because Pebble panics if it cannot write its first files.
func ProbeSpace(fs vfs.FS, path string, size int) error {
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, size))
	return errors.Join(err, f.Close(), fs.Remove(path))
}
