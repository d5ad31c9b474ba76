package quickopen

import (
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// withoutOptionsFS makes Pebble's OPTIONS files seem empty. Pebble would refuse a whole database if it could not parse
// that file, although it has no data, and all options are set in code. The manifest names the comparer too.
type withoutOptionsFS struct{ vfs.FS }

// Open implements vfs.FS.
func (fs withoutOptionsFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, o...)
	if err != nil || !strings.HasPrefix(fs.PathBase(name), "OPTIONS-") {
		return f, err
	}
	return emptyFile{f}, nil
}

// Unwrap implements vfs.FS.
func (fs withoutOptionsFS) Unwrap() vfs.FS { return fs.FS }

type emptyFile struct{ vfs.File }

// Read implements vfs.File.
func (emptyFile) Read([]byte) (int, error) { return 0, io.EOF }
