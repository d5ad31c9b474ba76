package blob

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/errcode"
)

// Limits for the free space of a volume, and the time for which its usage is cached.
const (
	floorPercent  = 5
	floorBytesMin = 2 << 30
	spaceCacheTTL = time.Second
)

// spaceWatch measures the free space of the volume. It refuses writes that would take the free
// space below a floor, because Pebble does not survive a full disk.
type spaceWatch struct {
	fs    vfs.FS
	dir   string
	floor int64 // in bytes; 0: depends on the volume's size; below 0: off
	full  atomic.Bool

	mu   sync.Mutex // protects the fields below
	at   time.Time
	use  vfs.DiskUsage
	err  error
	none bool // the file system does not report its usage, so there is no floor
}

func (w *spaceWatch) usage() (free, total int64, known bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := time.Now(); w.at.IsZero() || now.Sub(w.at) > spaceCacheTTL {
		w.at = now
		w.use, w.err = w.fs.GetDiskUsage(w.dir)
		if errors.Is(w.err, vfs.ErrUnsupported) {
			w.none, w.err = true, nil
		}
	}
	return int64(w.use.AvailBytes), int64(w.use.TotalBytes), !w.none, w.err
}

// minFreeBytes returns how many bytes must stay free on a volume with the given total size.
func (w *spaceWatch) minFreeBytes(total int64) int64 {
	switch {
	case w.floor < 0:
		return 0
	case w.floor > 0:
		return w.floor
	}
	return DefaultFloor(total)
}

// DefaultFloor returns how many bytes must stay free by default on a volume with the given total
// size.
func DefaultFloor(total int64) int64 { return max(total/100*floorPercent, floorBytesMin) }

// DiskError returns the error for a failed write to disk: KindFull if the volume
// or its quota is full, otherwise KindInternal.
func DiskError(op string, err error) *storage.Error {
	if drive.IsFull(err) {
		return &storage.Error{Op: op, Kind: storage.KindFull, Code: errcode.InsufficientStorage, Err: err}
	}
	return storage.E(op, storage.KindInternal, err)
}

// checkNotFull returns KindFull while SetFull(true) is in effect.
func (w *spaceWatch) checkNotFull() error {
	if w.full.Load() {
		return &storage.Error{Op: "blob.Put", Kind: storage.KindFull, Code: errcode.InsufficientStorage}
	}
	return nil
}

// checkSpaceFor returns KindFull if writing `size` bytes would leave less than the minimum of free disk space.
func (w *spaceWatch) checkSpaceFor(size int64) error {
	const op = "blob.Put"
	if err := w.checkNotFull(); err != nil || w.floor < 0 {
		return err
	}
	free, total, known, err := w.usage()
	if err != nil {
		return storage.E(op, storage.KindInternal, err)
	}
	if !known || free-size >= w.minFreeBytes(total) {
		return nil
	}
	return &storage.Error{Op: op, Kind: storage.KindFull, Code: errcode.InsufficientStorage}
}

// FreeBytes returns the free and total bytes of the data directory's volume, at most a second old.
// Both are 0 if the file system does not report them.
func (s *Store) FreeBytes() (free, total int64, err error) {
	free, total, _, err = s.space.usage()
	if err != nil {
		return 0, 0, storage.E("blob.FreeBytes", storage.KindInternal, err)
	}
	return free, total, nil
}

// CheckFreeSpace returns KindFull if the free disk space is below FloorBytes, or while SetFull(true) is in effect.
// Code that writes its own files to the store's volume calls CheckFreeSpace first.
func (s *Store) CheckFreeSpace() error { return s.space.checkSpaceFor(0) }

// SetFull makes the store refuse all writes, until it is called with false. The remaining space is
// then left to other writers on the volume.
func (s *Store) SetFull(full bool) { s.space.full.Store(full) }

// FloorBytes returns the free space in bytes below which writes are refused; 0 means that there is
// no such limit.
func (s *Store) FloorBytes() int64 {
	_, total, known, err := s.space.usage()
	if err != nil || !known {
		return 0
	}
	return s.space.minFreeBytes(total)
}
