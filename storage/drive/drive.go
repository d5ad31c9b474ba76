// Package drive keeps files of large blobs on a drive, and isolates the node from that drive's
// failures. Package blob decides what is stored where, and keeps the index.
//
// A drive is a directory with a [Marker]. All other files are below a directory that is named by
// the drive's id, and [Add] creates all directories. So if the drive is unmounted, or
// another one takes its place, operations fail instead of writing to the wrong volume.
//
// Only the lock stays open between operations, and nothing is polled, so an idle drive can spin down.
package drive

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
)

const (
	// defaultTimeout is well above the time that a hard drive needs to spin up.
	defaultTimeout = 30 * time.Second
	// closeWait is how long Close waits for operations in progress, and closePoll how often it checks.
	closeWait = time.Second
	closePoll = 5 * time.Millisecond
)

var (
	errClosed        = errors.New("the drive is closed")
	errHanging       = errors.New("an operation did not return")
	errMarkerChanged = errors.New("another process has changed the marker")
	errReadOnly      = errors.New("the drive is open only for reading")
)

// Options configure a Drive.
type Options struct {
	FS       vfs.FS
	Timeout  time.Duration // an operation that takes longer fails the drive; 0: 30 s
	ReadOnly bool
	// KeepPartial makes Prepare keep the files of downloads that can be resumed.
	KeepPartial bool
	// OnFail is called once, when the drive fails. It must not block. It may be nil.
	OnFail func(*Drive)
}

// Drive is one period of use of a drive. After its first failure every operation fails
// immediately, and using the drive again takes a new Drive.
type Drive struct {
	opts Options
	fs   vfs.FS
	path string
	id   ID // set by LoadMarker, before the Drive is shared

	guest ID // if not 0, the blobs are in the directory of this other drive
	token ID // of the stamps in this period of use

	running atomic.Int64 // operations whose system calls have not returned
	cutOff  atomic.Bool  // an operation was refused or abandoned
	noLinks atomic.Bool  // hard links from the data directory are impossible
	written atomic.Bool  // a blob was added since the last call of TakeWritten

	unlocking atomic.Bool // the lock is being released

	markerInUse chan struct{} // has an element while the marker's file is compared or written

	failOnce sync.Once
	failed   chan struct{}
	failure  error // set before failed is closed

	mu       sync.Mutex // protects the fields below
	marker   Marker
	lock     io.Closer // nil unless the Drive has locked the drive
	device   vfs.DeviceID
	usage    vfs.DiskUsage // zero if the file system does not report it
	measured time.Time
	reserved int64
	writers  int
	refused  time.Time        // when a write last found no space, or no inode; zero if one has succeeded since
	faults   map[string]fault // by the path of a file or directory
}

// New returns a Drive for a path, without any I/O. The caller must call LoadMarker next.
func New(path string, o Options) *Drive {
	o.Timeout = cmp.Or(o.Timeout, defaultTimeout)
	return &Drive{
		opts: o, fs: o.FS, path: path, token: newID(),
		failed: make(chan struct{}), markerInUse: make(chan struct{}, 1), faults: map[string]fault{},
	}
}

// Reopen returns a new Drive for the marker that d has loaded, without any I/O. It does not share d's failure.
func (d *Drive) Reopen(o Options) *Drive {
	other := New(d.path, o)
	other.id, other.marker = d.id, d.Marker()
	return other
}

// ReopenGuest is like Reopen, but the result only reads, from the directory of another drive that was copied onto d.
func (d *Drive) ReopenGuest(guest ID, o Options) *Drive {
	o.ReadOnly = true
	other := d.Reopen(o)
	other.guest = guest
	return other
}

// Guest returns the id that was passed to ReopenGuest, or 0.
func (d *Drive) Guest() ID { return d.guest }

// HasDirectoryOf reports whether the drive has the directory in which the drive with an id keeps its blobs.
func (d *Drive) HasDirectoryOf(id ID) bool {
	_, err := runWithTimeout(d, func() (vfs.FileInfo, error) { return d.fs.Stat(d.fs.PathJoin(d.path, id.String())) })
	return err == nil
}

// ReadOnly reports whether the drive is open only for reading.
func (d *Drive) ReadOnly() bool { return d.opts.ReadOnly }

// ID returns the id that LoadMarker has read.
func (d *Drive) ID() ID { return d.id }

// Path returns the drive's directory.
func (d *Drive) Path() string { return d.path }

// Marker returns the marker as it was last read or written.
func (d *Drive) Marker() Marker {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.marker
}

// LoadMarker reads the marker. If the path has none, the error is fs.ErrNotExist.
func (d *Drive) LoadMarker() error {
	m, err := runWithTimeout(d, func() (Marker, error) { return ReadMarker(d.fs, d.path) })
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.id, d.marker = m.ID, m
	return nil
}

// UpdateMarker changes the marker durably. It fails if another process has changed it since LoadMarker, so of two
// nodes that claim a drive concurrently, only one succeeds.
func (d *Drive) UpdateMarker(change func(*Marker)) error {
	if err := d.confirmOwner(); err != nil { // before the lock, which creates a file
		return err
	}
	return d.runWriteOperation(func() error {
		defer d.useMarker()()
		return withMarkerLock(d.fs, d.path, func() error {
			if err := d.compareMarker(); err != nil {
				return err
			}
			m := d.Marker()
			change(&m)
			if err := writeMarker(d.fs, d.path, m); err != nil {
				return err
			}
			d.setMarker(m)
			return nil
		})
	})
}

func (d *Drive) setMarker(m Marker) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.marker = m
}

// useMarker keeps the Drive's own change of the marker from looking like another process's.
func (d *Drive) useMarker() (done func()) {
	d.markerInUse <- struct{}{}
	return func() { <-d.markerInUse }
}

// compareMarker checks that the path still has this drive and, unless the Drive only reads, that no other
// process has taken it. The caller has called useMarker.
func (d *Drive) compareMarker() error {
	m, err := ReadMarker(d.fs, d.path)
	switch {
	case err != nil:
		return err
	case m.ID != d.id:
		return fmt.Errorf("the path now has drive %s", m.ID)
	case d.opts.ReadOnly:
		return nil
	case !m.sameOwner(d.Marker()):
		return errMarkerChanged
	}
	d.setMarker(m)
	return nil
}

func (d *Drive) checkMarker() error {
	defer d.useMarker()()
	return d.compareMarker()
}

// confirmOwner must succeed before each change to a drive. A takeover ignores the lock, and so do
// versions up to 1.2.0, so another process may have taken the drive since the last operation.
func (d *Drive) confirmOwner() error {
	if d.opts.ReadOnly {
		return errReadOnly
	}
	return d.runWriteOperation(d.checkMarker)
}

// Prepare makes the drive ready for use. Unless it is read-only, Prepare deletes unfinished files,
// recreates directories that were lost, and tests a write.
func (d *Drive) Prepare() error {
	err := d.LoadDevice()
	if errors.Is(err, iofs.ErrNotExist) {
		return fmt.Errorf("%s is missing: the marker or the file system is damaged", d.blobDir())
	}
	if err == nil && !d.opts.ReadOnly {
		err = d.runWriteOperation(func() error { return errors.Join(d.emptyStaging(), createDirectories(d.fs, d.blobDir())) })
	}
	if err == nil || IsFull(err) { // a full drive still serves and erases blobs
		err = d.Probe()
	}
	if err != nil {
		return err
	}
	d.MeasureUsage()
	return d.Err()
}

// RestoreStaging recreates the directory that Probe writes to. It is normally empty, so some tools do not copy it.
func (d *Drive) RestoreStaging() {
	staging := d.fs.PathJoin(d.blobDir(), stagingDir)
	_, err := runWithTimeout(d, func() (vfs.FileInfo, error) { return d.fs.Stat(staging) })
	if errors.Is(err, iofs.ErrNotExist) && d.confirmOwner() == nil && d.HasDirectoryOf(d.id) {
		_ = d.runWriteOperation(func() error { return d.fs.MkdirAll(staging, dirMode) }) // Probe reports a failure
	}
}

// createDirectories creates the directories below root that are missing.
func createDirectories(fs vfs.FS, root string) error {
	existing, err := fs.List(root)
	if err != nil {
		return err
	}
	names := []string{stagingDir}
	for shard := range Shards {
		names = append(names, shardName(shard))
	}
	slices.Sort(existing)
	for _, name := range names {
		if _, found := slices.BinarySearch(existing, name); !found {
			if err := fs.MkdirAll(fs.PathJoin(root, name), dirMode); err != nil {
				return err
			}
		}
	}
	return durable.SyncDir(fs, root)
}

func (d *Drive) emptyStaging() error {
	staging := d.fs.PathJoin(d.blobDir(), stagingDir)
	names, err := d.fs.List(staging)
	for _, name := range names {
		if d.opts.KeepPartial && strings.HasSuffix(name, PartialSuffix) {
			continue
		}
		err = errors.Join(err, d.fs.Remove(d.fs.PathJoin(staging, name)))
	}
	return err
}

// probe checks that the drive is still at its path and works. It syncs a write, because the page
// cache still answers reads for a device that is gone.
func (d *Drive) probe() error {
	if err := d.checkMarker(); err != nil || d.opts.ReadOnly {
		return err
	}
	name := d.newStagingPath()
	f, err := d.fs.Create(name, vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = f.Write([]byte{1})
		err = errors.Join(err, f.Sync(), f.Close(), d.fs.Remove(name))
	}
	if err != nil && !IsFull(err) {
		return err
	}
	d.setRefusing(err != nil)
	return nil
}

// Probe checks that the drive is still at its path and works, and fails it otherwise.
func (d *Drive) Probe() error { return d.runWriteOperation(d.probe) }

// ClosedCleanly reports whether the drive was closed without failing or interrupting any operation.
func (d *Drive) ClosedCleanly() bool { return errors.Is(d.Err(), errClosed) && !d.cutOff.Load() }

// Err returns why the drive has failed or is closed, or nil.
func (d *Drive) Err() error {
	select {
	case <-d.failed:
		return d.failure
	default:
		return nil
	}
}

// MayBeReadable reports whether reads could work after the drive's failure, without blocking and
// without reading a drive that another process has taken.
func (d *Drive) MayBeReadable() bool {
	return !errors.Is(d.Err(), errHanging) && !errors.Is(d.Err(), errMarkerChanged)
}

// HasPendingSyscall reports whether a system call on the drive is still in progress. If the Drive has failed,
// that call may yet rename or delete a file, so the drive must not be used again until it returns.
func (d *Drive) HasPendingSyscall() bool { return d.running.Load() > 0 }

func (d *Drive) markFailed(err error) {
	first := false
	d.failOnce.Do(func() {
		d.failure, first = err, true
		close(d.failed)
		d.Unlock() // so that the drive can be unmounted, or attached again
	})
	if first && d.opts.OnFail != nil && !errors.Is(err, errClosed) {
		d.opts.OnFail(d)
	}
}

// Abort makes all operations fail, including those in progress, and does not wait.
func (d *Drive) Abort() { d.markFailed(errClosed) }

// Close makes all operations fail, including those in progress. It waits only briefly for their
// system calls, because nothing can interrupt a call on a hanging device.
func (d *Drive) Close() {
	hanging := d.Err() != nil
	d.Abort()
	busy := func() bool { return d.unlocking.Load() || !hanging && d.HasPendingSyscall() }
	for waited := time.Duration(0); busy() && waited < closeWait; waited += closePoll {
		time.Sleep(closePoll)
	}
}

// runWithTimeout runs op in its own goroutine, and returns when op does or the drive fails. If op takes longer
// than the timeout, that fails the drive. After a failure op may still be running, so the caller
// must not reuse memory that op uses.
func runWithTimeout[T any](d *Drive, op func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	var zero T
	d.running.Add(1) // before the check, so that HasPendingSyscall sees every operation that passes it
	if err := d.Err(); err != nil {
		d.running.Add(-1)
		d.cutOff.Store(true)
		return zero, err
	}
	done := make(chan result, 1)
	go func() {
		value, err := op()
		d.running.Add(-1)
		done <- result{value, err}
	}()
	timer := time.NewTimer(d.opts.Timeout)
	defer timer.Stop()
	select {
	case r := <-done:
		return r.value, r.err
	case <-timer.C:
		d.markFailed(fmt.Errorf("%w within %s", errHanging, d.opts.Timeout))
	case <-d.failed:
	}
	d.cutOff.Store(true)
	return zero, d.failure
}

// runOperation is runWithTimeout for an operation without a result.
func (d *Drive) runOperation(op func() error) error {
	_, err := runWithTimeout(d, func() (struct{}, error) { return struct{}{}, op() })
	return err
}

// runWriteOperation runs an operation that changes the drive.
func (d *Drive) runWriteOperation(op func() error) error {
	return d.failOnWriteError(d.runOperation(op))
}

// failOnWriteError fails the drive if err, the result of a write, is the drive's fault. It returns err.
func (d *Drive) failOnWriteError(err error) error {
	switch {
	case IsFull(err):
		d.setRefusing(true)
	case err != nil && !isOutOfResources(err):
		d.markFailed(err)
	}
	return err
}

// IsFull reports whether err means that a volume has no space or no inode left, or that a quota is used up.
func IsFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// isOutOfResources reports whether err means that the process lacks descriptors or memory.
func isOutOfResources(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ENOMEM)
}
