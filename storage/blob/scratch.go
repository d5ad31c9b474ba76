package blob

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Scratch is a temporary file beside the store. It is never synced, and the next start removes what a crash has left.
type Scratch struct {
	s    *Store
	path string
	file vfs.File
}

// NewScratch creates an empty Scratch.
func (s *Store) NewScratch() (*Scratch, error) {
	path := s.fs.PathJoin(s.staging, fmt.Sprintf("%d.scratch", s.staged.Add(1)))
	file, err := s.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, DiskError("blob.NewScratch", err)
	}
	return &Scratch{s: s, path: path, file: file}, nil
}

// Append adds bytes to the end, and may change them. Like a blob, they must leave the minimum free space.
func (f *Scratch) Append(b []byte) error {
	if err := f.s.space.checkSpaceFor(int64(len(b))); err != nil {
		return err
	}
	if _, err := f.file.Write(b); err != nil {
		return DiskError("blob.Scratch.Append", err)
	}
	return nil
}

// ReadAt implements io.ReaderAt.
func (f *Scratch) ReadAt(b []byte, offset int64) (int, error) { return f.file.ReadAt(b, offset) }

// Close removes the file.
func (f *Scratch) Close() error { return errors.Join(f.file.Close(), f.s.fs.Remove(f.path)) }
