// Package disk keeps a node working on a full or slow volume. It reserves space in a ballast file, which
// shrinks to make room for metadata when the disk fills up. It also tracks slow writes.
package disk

import (
	"context"
	"crypto/rand"
	"errors"
	iofs "io/fs"
	"log/slog"
	mathrand "math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/internal/periodic"
	"ringbin/storage"
	"ringbin/storage/blob"
)

// Parameters of the ballast, a file that reserves disk space for when the disk fills up.
const (
	ballastMax             = 1 << 30 // the default size is the lesser of this and 1 % of the volume
	ballastPercent         = 1
	ballastEvery           = time.Second
	ballastPiece           = 1 << 20 // bytes written at a time where space can't be reserved
	ballastFreeSpaceFactor = 2       // ballast sizes that must be free above the upload floor to recreate it
)

// Ballast is a file that only reserves disk space. Uploads are refused when free space falls below
// a floor, but the disk may still fill up. The node then releases half of the ballast, for any
// writer on the volume. Another program may take that space too, so the node keeps the other half
// and frees it in small steps, only for its own essential writes: see [Ballast.RetryWhileFull].
//
// Without its complete ballast the node refuses content. It recreates the file automatically when
// there is enough free space.
type Ballast struct {
	fs     vfs.FS // must not be the wrapper that [Ballast.WrapFS] returns
	path   string
	bytes  int64 // size of the file; 0: no ballast
	logger *slog.Logger
	full   func(bool) // switches the store between refusing and taking content; nil until it is open

	mu   sync.Mutex  // protects full, left and the file; held for seconds while the file is filled with data
	left int64       // current size of the file
	in   atomic.Bool // the file has its full size; changes only while mu is held
}

// OpenBallast creates the ballast, a file that reserves disk space. If the disk is full it shrinks
// the file instead, since a database may need that space to open. The argument `wanted` is the size
// in bytes. A negative value derives the size from the volume's size, and 0 means no ballast.
func OpenBallast(fs vfs.FS, path string, wanted int64, logger *slog.Logger) (*Ballast, error) {
	const op = "disk.OpenBallast"
	b := &Ballast{fs: fs, path: path, logger: logger}
	use, err := fs.GetDiskUsage(fs.PathDir(path))
	if errors.Is(err, vfs.ErrUnsupported) {
		return b, nil
	}
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	if b.bytes = wanted; wanted < 0 {
		b.bytes = min(ballastMax, int64(use.TotalBytes)/100*ballastPercent)
	}
	st, err := fs.Stat(path)
	switch {
	case err == nil && st.Size() == b.bytes && b.bytes > 0 && (b.isFullyAllocated(st) || b.wasFilledWithData()):
		b.left = b.bytes
		b.in.Store(true)
	case err == nil && st.Size() > 0 && st.Size() < b.bytes: // the disk may still be full, so the rest stays reserved
		b.left = st.Size()
	case err == nil: // the option has changed, or the file reserves no space
		if err := fs.Remove(path); err != nil {
			return nil, storage.E(op, storage.KindInternal, err)
		}
	case !errors.Is(err, iofs.ErrNotExist):
		return nil, storage.E(op, storage.KindInternal, err)
	}
	b.adjustToFreeSpace(int64(use.AvailBytes), 0)
	return b, nil
}

// Run checks the free disk space every second until ctx ends, and shrinks or recreates the ballast file as needed.
func (b *Ballast) Run(ctx context.Context, store *blob.Store) {
	if b.bytes == 0 {
		return
	}
	periodic.Repeat(ctx, ballastEvery, nil, func(context.Context) {
		if free, total, err := store.FreeBytes(); err == nil && total > 0 {
			b.adjustToFreeSpace(free, store.FloorBytes())
		}
	})
}

// adjustToFreeSpace releases the ballast file when free space falls below the file's size, and recreates it when there
// is plenty again. free is the free space, and floor the minimum that uploads must leave, both in bytes.
func (b *Ballast) adjustToFreeSpace(free, floor int64) {
	in := b.in.Load()
	switch {
	case b.bytes == 0:
	case in && free < b.bytes:
		b.Release()
	case !in && free >= b.FreeSpaceNeeded(floor):
		b.create()
	case !in:
		b.lockAndSetAcceptsContent(false)
	}
}

// FreeSpaceNeeded returns how many bytes must be free before the node recreates its ballast file (its reserve of
// disk space) and accepts uploads again. floor is the free space, in bytes, that uploads must always leave.
func (b *Ballast) FreeSpaceNeeded(floor int64) int64 { return floor + ballastFreeSpaceFactor*b.bytes }

// Release frees half of the ballast and makes the node refuse content. Further calls have no effect.
func (b *Ballast) Release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.shrink(b.bytes / 2)
}

// shrink reduces the file to at most size bytes, and reports whether that freed space. The caller holds mu.
func (b *Ballast) shrink(size int64) bool {
	if size >= b.left {
		return false
	}
	if err := b.truncate(size); err != nil {
		b.logger.Error("the disk is full, and the ballast can't be released", "err", err)
		return false
	}
	if b.in.Swap(false) {
		b.logger.Error("the disk is full: the node uses its ballast and rejects content", "bytes", b.bytes)
		b.setAcceptsContent(false)
	}
	return true
}

// truncate sets the size of the file. It deletes the file if it can't truncate it: vfs.FS has no such
// operation, and a full copy-on-write file system may refuse it. The caller holds mu.
func (b *Ballast) truncate(size int64) error {
	if size > 0 && vfs.Root(b.fs) == vfs.Default && os.Truncate(b.path, size) == nil {
		b.left = size
		return nil
	}
	if err := b.fs.Remove(b.path); err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return err
	}
	b.left = 0
	return nil
}

func (b *Ballast) create() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.in.Load() {
		return
	}
	if err := b.writeFile(); err != nil {
		b.logger.Warn("can't create the ballast", "err", errors.Join(err, b.truncate(b.left)))
		b.setAcceptsContent(false)
		return
	}
	b.left = b.bytes
	b.in.Store(true)
	b.setAcceptsContent(true)
}

func (b *Ballast) lockAndSetAcceptsContent(in bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.setAcceptsContent(in)
}

// setAcceptsContent tells the blob store to accept new content if `in` is true (the ballast is complete), and to
// refuse it otherwise. The caller holds mu.
func (b *Ballast) setAcceptsContent(in bool) {
	if b.full != nil {
		b.full(!in)
	}
}

// AttachStore connects the ballast to a blob store that was just opened. The ballast calls
// full(true) to make the store refuse content, and full(false) to make it accept content.
func (b *Ballast) AttachStore(full func(bool)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.full = full
	if b.bytes > 0 {
		full(!b.in.Load())
	}
}

// IsReleased reports whether the node should have a complete ballast file but does not, as after the disk filled up. It
// must not block on disk I/O, because it is called for each status that the node reports to its peers.
func (b *Ballast) IsReleased() bool { return b.bytes > 0 && !b.in.Load() }

// Values of the last byte of the file. It records whether the file system reserved the
// space, or the file was filled with data.
const (
	ballastReserved byte = 1
	ballastFilled   byte = 2
)

// writeFile creates the ballast file. It writes the final byte last, so a file of the full size is known to be
// complete. Some file systems report a successful preallocation but reserve nothing; on those, writeFile
// fills the file with data.
func (b *Ballast) writeFile() error {
	f, err := b.fs.OpenReadWrite(b.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	err = f.Preallocate(0, b.bytes)
	if err == nil {
		err = b.writeFinalByte(f, ballastReserved)
	}
	if err == nil {
		var st vfs.FileInfo
		if st, err = f.Stat(); err == nil && b.isFullyAllocated(st) {
			return f.Close()
		}
	}
	if isDiskFull(err) {
		return errors.Join(err, f.Close()) // a quota: the free space of the volume does not show it
	}
	if err = b.fillWithRandom(f); err == nil {
		err = b.writeFinalByte(f, ballastFilled)
	}
	return errors.Join(err, f.Close())
}

func (b *Ballast) writeFinalByte(f vfs.File, how byte) error {
	if _, err := f.WriteAt([]byte{how}, b.bytes-1); err != nil {
		return err
	}
	return f.Sync()
}

// isFullyAllocated reports whether the file occupies its full size on the disk. It is false
// where the system does not report that.
func (b *Ballast) isFullyAllocated(st vfs.FileInfo) bool {
	bytes, known := allocatedBytes(st)
	return known && bytes >= b.bytes
}

// wasFilledWithData reports whether the ballast file was filled with data rather than preallocated. A marker in the
// file's last byte records this. The block count is unreliable: some file systems update it late or never.
func (b *Ballast) wasFilledWithData() bool {
	f, err := b.fs.Open(b.path)
	if err != nil {
		return false
	}
	last := make([]byte, 1)
	_, err = f.ReadAt(last, b.bytes-1)
	return errors.Join(err, f.Close()) == nil && last[0] == ballastFilled
}

// fillWithRandom writes random bytes. Zeroes would occupy nothing where the file system
// compresses.
func (b *Ballast) fillWithRandom(f vfs.File) error {
	var seed [32]byte
	_, _ = rand.Read(seed[:]) // never fails
	random := mathrand.NewChaCha8(seed)
	piece := make([]byte, min(ballastPiece, b.bytes))
	for at := int64(0); at < b.bytes; at += ballastPiece {
		_, _ = random.Read(piece) // never fails
		if _, err := f.WriteAt(piece[:min(ballastPiece, b.bytes-at)], at); err != nil {
			return err
		}
	}
	return nil
}
