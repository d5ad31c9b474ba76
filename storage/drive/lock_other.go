//go:build !unix

package drive

import (
	"errors"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func flockDirectory(vfs.FS, string) (io.Closer, error) { return nil, errors.ErrUnsupported }
