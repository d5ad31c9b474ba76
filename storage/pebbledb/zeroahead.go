package pebbledb

import (
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Limits of the zeros ahead of a WAL's records.
const (
	// zeroAheadSyncs is how many syncs of the current size one extension is meant for.
	zeroAheadSyncs = 64
	zeroAheadMax   = 2 << 20
	// bulkSyncBytes is the size from which a sync gets no zeros, because a hard drive needs as long to write them
	// as to flush.
	bulkSyncBytes = 1 << 20
	// inMemoryReserve stands for the space that Pebble reserves only in files with a descriptor. It is small, because a
	// simulated disk copies the whole file at each sync.
	inMemoryReserve = 256 << 10
)

// zeroPage is the unit in which zeros are written. Linux would cache a larger write in one large page, and then write all
// of that page for each small record.
var zeroPage [4096]byte

// ZeroAheadFS wraps a file system for a Pebble database whose syncs must be quick. It keeps zeros ahead of the records
// of each WAL. Syncing a file that has grown, even into preallocated space, commits the file system's journal and so
// takes a second flush of the disk. Pebble avoids that only by reusing the WALs that it has filled since it was opened.
//
// Pebble reads zeros like the stale tail of a reused WAL. In the newest WAL they end the replay, and an older WAL has
// a synced trailer before them.
func ZeroAheadFS(fs vfs.FS) vfs.FS { return zeroAheadFS{fs} }

type zeroAheadFS struct{ vfs.FS }

// Create implements vfs.FS.
func (z zeroAheadFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := z.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return f, err // unwrapped, because Pebble checks the kind of error
	}
	return newZeroAheadWAL(f, 0), nil
}

// ReuseForWrite implements vfs.FS. Pebble calls it only for WALs.
func (z zeroAheadFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := z.FS.ReuseForWrite(from, to, category)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return newZeroAheadWAL(f, info.Size()), nil
}

// Unwrap implements vfs.FS.
func (z zeroAheadFS) Unwrap() vfs.FS { return z.FS }

// zeroAheadWAL is a WAL that is being written. Pebble writes and syncs it from one goroutine at a time.
type zeroAheadWAL struct {
	vfs.File

	// Offsets in the file.
	written  int64 // end of the records
	synced   int64 // end of the records at the last sync
	filled   int64 // end of the zeros, or of the stale records of a reused WAL
	reserved int64 // end of the space that Pebble has preallocated
}

func newZeroAheadWAL(f vfs.File, size int64) *zeroAheadWAL {
	w := &zeroAheadWAL{File: f, filled: size}
	if f.Fd() == vfs.InvalidFd {
		w.reserved = inMemoryReserve
	}
	return w
}

// Preallocate implements vfs.File.
func (w *zeroAheadWAL) Preallocate(offset, length int64) error {
	if err := w.File.Preallocate(offset, length); err != nil {
		return err
	}
	w.reserved = offset + length
	return nil
}

// Write implements vfs.File.
func (w *zeroAheadWAL) Write(p []byte) (int, error) {
	n, err := w.File.Write(p)
	w.written += int64(n)
	return n, err
}

// SyncData implements vfs.File. Zeros are added only to a sync that extends the file anyway.
func (w *zeroAheadWAL) SyncData() error {
	unsynced := w.written - w.synced
	w.synced = w.written
	if w.written > w.filled && unsynced < bulkSyncBytes {
		w.appendZeros(min(zeroAheadSyncs*unsynced, zeroAheadMax))
	}
	return w.File.SyncData()
}

// appendZeros writes up to n zeros after the records. They go only into preallocated space, so that they never take the
// last free blocks of a disk. It stops at the first error, because without zeros a sync is only slower.
func (w *zeroAheadWAL) appendZeros(n int64) {
	const pageBytes = int64(len(zeroPage))
	end := min(w.written+n, w.reserved)
	w.filled = w.written
	for w.filled < end {
		length := min(pageBytes-w.filled%pageBytes, end-w.filled)
		added, err := w.WriteAt(zeroPage[:length], w.filled)
		w.filled += int64(added)
		if err != nil {
			return
		}
	}
}
