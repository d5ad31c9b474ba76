package disk

import (
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/blob"
)

// Limits for taking space from the ballast.
const (
	// firstStep is how many bytes are freed after a write first fails. The step doubles with each
	// further failure, because the write may be large, or another program may take the space first.
	firstStep = 16 << 10
	// appendKeepParts makes new Raft entries leave 1/appendKeepParts of the ballast. A failed append only
	// fails requests, whereas a failed write of a database or of Raft's term stops the node.
	appendKeepParts = 8
)

// isDiskFull reports whether err means that the volume or its quota is full.
func isDiskFull(err error) bool {
	return err != nil && blob.DiskError("disk.isDiskFull", err).Kind == storage.KindFull
}

// RetryWhileFull calls write. While write fails because the disk is full, RetryWhileFull frees a part of the ballast
// and calls it again. It returns the last error once the ballast is used up.
func (b *Ballast) RetryWhileFull(write func() error) error { return b.retryShrinkingDownTo(0, write) }

// RetryAppendWhileFull is like RetryWhileFull for new entries of the Raft log. It leaves the last part of the ballast.
func (b *Ballast) RetryAppendWhileFull(write func() error) error {
	return b.retryShrinkingDownTo(b.bytes/appendKeepParts, write)
}

// retryShrinkingDownTo never shrinks the ballast below keep bytes.
func (b *Ballast) retryShrinkingDownTo(keep int64, write func() error) error {
	err := write()
	for step, more := int64(firstStep), true; more && isDiskFull(err); step = min(2*step, b.bytes) {
		more = b.shrinkOneStep(step, keep)
		err = write() // also if nothing was left: a concurrent writer may have freed enough
	}
	return err
}

// shrinkOneStep shrinks the ballast by step bytes, or by half if it is complete, but not below keep bytes. It
// reports whether it freed anything.
func (b *Ballast) shrinkOneStep(step, keep int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.shrink(max(keep, min(b.left-step, b.bytes/2)))
}

// WrapFS returns the file system for Pebble databases. It retries writes that find the disk or the quota
// full. Only essential files may use the whole ballast; other files get the half that Release frees.
func (b *Ballast) WrapFS() vfs.FS { return reserveFS{b.fs, b} }

type reserveFS struct {
	vfs.FS

	ballast *Ballast
}

// isEssential reports whether Pebble can't open or commit without the file with this base name.
func isEssential(base string, category vfs.DiskWriteCategory) bool {
	return category == "pebble-wal" || category == "pebble-memtable-flush" || category == "pebble-manifest" ||
		strings.HasPrefix(base, "marker.") || strings.HasSuffix(base, ".dbtmp") // the new OPTIONS file
}

// ballastToKeep returns how many bytes of the ballast the writes to a file must leave. Compactions and uploads are large
// and may fail.
func (fs reserveFS) ballastToKeep(name string, category vfs.DiskWriteCategory) int64 {
	if isEssential(fs.PathBase(name), category) {
		return 0
	}
	return fs.ballast.bytes / 2
}

func (fs reserveFS) create(keep int64, open func() (vfs.File, error)) (vfs.File, error) {
	var f vfs.File
	err := fs.ballast.retryShrinkingDownTo(keep, func() (err error) {
		f, err = open()
		return err
	})
	if err != nil {
		return nil, err
	}
	return reserveFile{f, fs.ballast, keep}, nil
}

// Create implements vfs.FS.
func (fs reserveFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return fs.create(fs.ballastToKeep(name, category), func() (vfs.File, error) { return fs.FS.Create(name, category) })
}

// ReuseForWrite implements vfs.FS.
func (fs reserveFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return fs.create(fs.ballastToKeep(to, category), func() (vfs.File, error) { return fs.FS.ReuseForWrite(from, to, category) })
}

// Link implements vfs.FS.
func (fs reserveFS) Link(from, to string) error {
	return fs.ballast.RetryWhileFull(func() error { return fs.FS.Link(from, to) })
}

// Rename implements vfs.FS.
func (fs reserveFS) Rename(from, to string) error {
	return fs.ballast.RetryWhileFull(func() error { return fs.FS.Rename(from, to) })
}

// Remove implements vfs.FS. A copy-on-write file system needs space to remove a file.
func (fs reserveFS) Remove(name string) error {
	return fs.ballast.RetryWhileFull(func() error { return fs.FS.Remove(name) })
}

// RemoveAll implements vfs.FS.
func (fs reserveFS) RemoveAll(name string) error {
	return fs.ballast.RetryWhileFull(func() error { return fs.FS.RemoveAll(name) })
}

// Unwrap implements vfs.FS.
func (fs reserveFS) Unwrap() vfs.FS { return fs.FS }

type reserveFile struct {
	vfs.File

	ballast *Ballast
	keep    int64 // bytes of the ballast that writes to this file must leave
}

// Write implements vfs.File.
func (f reserveFile) Write(p []byte) (written int, err error) {
	err = f.ballast.retryShrinkingDownTo(f.keep, func() error {
		n, err := f.File.Write(p[written:])
		written += n
		return err
	})
	return written, err
}

// Sync implements vfs.File.
func (f reserveFile) Sync() error { return f.handleSyncResult(f.File.Sync()) }

// SyncData implements vfs.File.
func (f reserveFile) SyncData() error { return f.handleSyncResult(f.File.SyncData()) }

// SyncTo implements vfs.File.
func (f reserveFile) SyncTo(length int64) (bool, error) {
	full, err := f.File.SyncTo(length)
	return full, f.handleSyncResult(err)
}

// handleSyncResult handles the result of a sync. A failed sync is never retried, because the kernel may have
// dropped the data. If the file system reports a full disk only now, small steps can't work, so the file
// gets its whole share of the ballast, for the next attempt or the next start.
func (f reserveFile) handleSyncResult(err error) error {
	if isDiskFull(err) {
		f.ballast.shrinkOneStep(f.ballast.bytes, f.keep)
	}
	return err
}
