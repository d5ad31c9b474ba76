// Package directfile writes large files with direct I/O, which bypasses the page cache.
package directfile

import (
	"errors"
	"fmt"
	"sync"
	"unsafe"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Sizes of writes, in bytes. Direct I/O can only write whole pages. Writes are 1 MiB each, because writing
// a file that way costs a third as much as with writes of 256 KiB.
const (
	directAlign = 4 << 10
	directWrite = 1 << 20
	cachedEnd   = directAlign // at least so much of a file's end is written through the page cache
)

// File is a file that is written once, from start to end. It bypasses the page cache if the file
// system allows that, because copying every byte into the cache costs several times more than the
// disk write. The first page and the end still go through the cache. Pebble reads them when it
// ingests a table, and would otherwise wait for the disk. Callers can build data directly in the
// file's buffer, which saves a copy; see Reserve.
type File struct {
	f      vfs.File
	buf    []byte // aligned to a page
	n      int    // bytes of buf that are not written yet
	begun  bool   // the first page is written
	direct bool
	failed bool // a write has failed; if it timed out, it may still use buf
}

// Create creates a file. The argument `reserve` is the maximum number of bytes for one call of Reserve.
func Create(fs vfs.FS, path string, reserve int) (*File, error) {
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", path, err)
	}
	return New(f, reserve), nil
}

// New is like Create for a new, empty file that is already open.
func New(f vfs.File, reserve int) *File {
	size := directWrite + directAlign + reserve
	buf, ok := directBuffers.Get().(*[]byte)
	if !ok || len(*buf) < size {
		b := allocPageAligned(size)
		buf = &b
	}
	return &File{f: f, buf: *buf}
}

var directBuffers sync.Pool

// allocPageAligned returns memory whose start is aligned to a page.
func allocPageAligned(size int) []byte {
	b := make([]byte, size+directAlign)
	skip := -int(uintptr(unsafe.Pointer(unsafe.SliceData(b)))) & (directAlign - 1) //nolint:gosec // the address is only used to compute the alignment
	return b[skip : skip+size]
}

// Reserve returns a buffer for the next n bytes of the file. The caller fills it, and then calls Advance
// to add the bytes to the file.
func (d *File) Reserve(n int) ([]byte, error) {
	if d.n >= directWrite {
		if err := d.flush(d.n); err != nil {
			return nil, err
		}
	}
	return d.buf[d.n : d.n+n], nil
}

// Advance adds the next n bytes of the buffer, which the caller has filled, to the file.
func (d *File) Advance(n int) { d.n += n }

// Write implements io.Writer. It copies p into the buffer of d.
func (d *File) Write(p []byte) (int, error) {
	written := 0
	for written < len(p) {
		room, err := d.Reserve(min(len(p)-written, len(d.buf)-directWrite-directAlign))
		if err != nil {
			return written, err
		}
		n := copy(room, p[written:])
		d.Advance(n)
		written += n
	}
	return written, nil
}

// flush writes the whole pages among the first n buffered bytes, and moves the rest to the front of
// the buffer.
func (d *File) flush(n int) error {
	whole := n &^ (directAlign - 1)
	out := d.buf[:whole]
	if !d.begun && whole > 0 {
		if err := d.writeOut(out[:directAlign]); err != nil {
			return err
		}
		out = out[directAlign:]
		d.begun, d.direct = true, setDirectIO(d.f.Fd(), true)
	}
	if err := d.writeOut(out); err != nil {
		return err
	}
	d.n = copy(d.buf, d.buf[whole:d.n])
	return nil
}

func (d *File) writeOut(p []byte) error {
	if len(p) == 0 {
		return nil
	}
	n, err := d.f.Write(p)
	if err != nil && n == 0 && d.direct && isDirectIOUnsupported(err) { // the file system accepted the flag, but not the write
		d.direct = !setDirectIO(d.f.Fd(), false)
		_, err = d.f.Write(p)
	}
	if err != nil {
		d.failed = true
		return fmt.Errorf("write: %w", err)
	}
	return nil
}

// WriteRest writes the buffered bytes, after which the file can be read, but not extended. Unless it fails, the caller
// continues with SyncAndClose.
func (d *File) WriteRest() error {
	if err := d.flush(max(0, d.n-cachedEnd)); err != nil {
		return err
	}
	if d.direct && !setDirectIO(d.f.Fd(), false) {
		return errors.New("direct I/O can't be turned off")
	}
	d.direct = false
	if err := d.writeOut(d.buf[:d.n]); err != nil {
		return err
	}

	d.releaseBuffer()
	return nil
}

// DescriptorGuard is a file that must know about system calls on its descriptor, for example to give them a timeout.
type DescriptorGuard interface {
	UseDescriptor(write func(fd uintptr) error) error
}

// WriteBack writes the file's cached pages to the disk, without a flush, so it makes nothing durable. The file system
// allocates their blocks only then, and the syncs of several files share one commit of its journal only if that has
// happened before. After an error the file must be discarded, because its sync may not report that error again.
func (d *File) WriteBack() error {
	if err := d.useDescriptor(writeBack); err != nil {
		return fmt.Errorf("write back: %w", err)
	}
	return nil
}

func (d *File) useDescriptor(write func(fd uintptr) error) error {
	if guard, ok := d.f.(DescriptorGuard); ok {
		return guard.UseDescriptor(write)
	}
	return write(d.f.Fd())
}

// SyncAndClose syncs the file and closes it. Direct I/O does not replace the fsync: the
// disk may have a cache of its own, and the file's size is metadata.
func (d *File) SyncAndClose() error {
	err := d.f.Sync()
	return errors.Join(err, d.Close())
}

// Close closes the file. A file that is closed without WriteRest is incomplete.
func (d *File) Close() error {
	d.releaseBuffer()
	if err := d.f.Close(); err != nil {
		return fmt.Errorf("close: %w", err)
	}
	return nil
}

func (d *File) releaseBuffer() {
	if buf := d.buf; buf != nil && !d.failed {
		directBuffers.Put(&buf)
	}
	d.buf = nil
}
