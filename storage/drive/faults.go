package drive

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"syscall"
	"time"

	"ringbin/storage"
)

// ErrBadFile is wrapped by the error for a file or directory that is missing or unreadable on a drive that works.
var ErrBadFile = errors.New("the file is missing, unreadable or damaged")

// faultsMax is the number of bad files that a Drive remembers, in addition to its directories.
const faultsMax = 1 << 16

// fault is the result of the last attempt to use a bad file or directory. It is only a cache: files come back.
type fault struct {
	unreadable error     // the operating system's error; nil if the file is missing or has wrong bytes
	retryAt    time.Time // before then, hashing the file again is not worth its cost
}

// classifyFileError finds out whether err, the result of using a file, is the fault of the drive or of
// that file. In the first case it fails the drive; in the second it wraps ErrBadFile.
func (d *Drive) classifyFileError(err error) error {
	if err == nil || isOutOfResources(err) {
		return err
	}
	if err := d.Probe(); err != nil {
		return err
	}
	return fmt.Errorf("%w: %w", ErrBadFile, err)
}

// classifyShardError is like classifyFileError for a shard's directory, and remembers a bad one. A missing
// directory fails a writable drive, because Prepare then creates it again.
func (d *Drive) classifyShardError(shard int, err error) error {
	if IsFull(err) || errors.Is(err, iofs.ErrNotExist) && !d.opts.ReadOnly {
		return d.failOnWriteError(err)
	}
	classified := d.classifyFileError(err)
	if errors.Is(classified, ErrBadFile) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.faults[d.shardPath(shard)] = fault{unreadable: systemError(err)}
	}
	return classified
}

// systemError returns the operating system's error in err, unless there is none or it means that a file is missing.
func systemError(err error) error {
	errno, found := errors.AsType[syscall.Errno](err)
	if !found || errors.Is(errno, iofs.ErrNotExist) {
		return nil
	}
	return errno
}

// RecordBadFile remembers that a blob's file has failed a check, and for how long it should not be hashed again.
func (d *Drive) RecordBadFile(cid storage.CID, cause error, pause time.Duration) {
	path := d.BlobPath(cid)
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, known := d.faults[path]; known || len(d.faults) < faultsMax {
		d.faults[path] = fault{unreadable: systemError(cause), retryAt: time.Now().Add(pause)}
	}
}

// ForgetBadFile undoes RecordBadFile, for a file that is good or no longer needed.
func (d *Drive) ForgetBadFile(cid storage.CID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.faults, d.BlobPath(cid))
}

// ForgetFaults forgets all bad files and directories, so that each is tried again.
func (d *Drive) ForgetFaults() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.faults)
}

// BadFile reports whether a blob's file has failed its last check, and whether it is too early to hash it again.
func (d *Drive) BadFile(cid storage.CID) (bad, paused bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f, bad := d.faults[d.BlobPath(cid)]
	return bad, time.Now().Before(f.retryAt)
}

// HasBadDirectory reports whether the directory for a blob is known to be unusable.
func (d *Drive) HasBadDirectory(cid storage.CID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.faults) > 0 && d.faults[d.shardPath(shardOf(cid))].unreadable != nil
}

// Unreadable returns how many files and directories exist but could not be read, and describes the first of them.
func (d *Drive) Unreadable() (count int64, cause string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	first := ""
	for path, f := range d.faults {
		if f.unreadable == nil {
			continue
		}
		if count++; first == "" || path < first {
			first = path
		}
	}
	if count == 0 {
		return 0, ""
	}
	return count, fmt.Sprintf("%s: %v", first, d.faults[first].unreadable)
}
