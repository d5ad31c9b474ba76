package drive

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/durable"
)

// Shards is the number of directories for blobs on a drive. The first byte of a blob's digest selects one.
const Shards = 256

const (
	stagingDir = "staging"
	dirMode    = 0o700
)

func (d *Drive) blobDir() string { return d.fs.PathJoin(d.path, cmp.Or(d.guest, d.id).String()) }

func shardName(shard int) string { return fmt.Sprintf("%02x", shard) }

func shardOf(cid storage.CID) int { return int(cid.Digest()[0]) }

func (d *Drive) shardPath(shard int) string { return d.fs.PathJoin(d.blobDir(), shardName(shard)) }

// BlobPath returns the path of a blob's file.
func (d *Drive) BlobPath(cid storage.CID) string {
	return d.fs.PathJoin(d.shardPath(shardOf(cid)), cid.String())
}

func (d *Drive) newStagingPath() string {
	return d.fs.PathJoin(d.blobDir(), stagingDir, newID().String()+".sst")
}

// CreateStaged creates a file in the staging directory. The caller syncs and closes it, and passes
// its path to RenameStaged or Remove. After a failed write, the caller must not reuse the buffer.
func (d *Drive) CreateStaged() (vfs.File, string, error) {
	path := d.newStagingPath()
	f, err := d.openStaged(func() (vfs.File, error) { return d.fs.Create(path, vfs.WriteCategoryUnspecified) })
	if err != nil {
		return nil, "", err
	}
	return f, path, nil
}

func (d *Drive) openStaged(open func() (vfs.File, error)) (vfs.File, error) {
	if err := d.confirmOwner(); err != nil {
		return nil, err
	}
	f, err := runWithTimeout(d, open)
	if err != nil {
		return nil, d.failOnWriteError(err)
	}
	return &stagedFile{File: f, drive: d, inUse: make(chan struct{}, 1)}, nil
}

// stagedFile subjects the writes to a file to the drive's timeout.
type stagedFile struct {
	vfs.File
	drive *Drive
	inUse chan struct{} // has an element during a system call, so that Close waits for an abandoned write

	closed bool // protected by inUse
}

func (f *stagedFile) beginOperation() (done func()) {
	f.inUse <- struct{}{}
	return func() { <-f.inUse }
}

// Write implements vfs.File.
func (f *stagedFile) Write(p []byte) (int, error) {
	n, err := runWithTimeout(f.drive, func() (int, error) {
		defer f.beginOperation()()
		if f.closed {
			return 0, iofs.ErrClosed
		}
		return f.File.Write(p)
	})
	if errors.Is(err, syscall.EINVAL) { // the file system has no direct I/O, and the caller retries without it
		return n, err
	}
	return n, f.drive.failOnWriteError(err)
}

// Sync implements vfs.File.
func (f *stagedFile) Sync() error { return f.runWhileOpen(f.File.Sync) }

// UseDescriptor implements directfile.DescriptorGuard.
func (f *stagedFile) UseDescriptor(write func(fd uintptr) error) error {
	return f.runWhileOpen(func() error { return write(f.Fd()) })
}

// runWhileOpen keeps the file open until op returns, also after a timeout. Otherwise op could use a descriptor that
// belongs to another file by then, and consume that file's write error.
func (f *stagedFile) runWhileOpen(op func() error) error {
	return f.drive.runWriteOperation(func() error {
		defer f.beginOperation()()
		if f.closed {
			return iofs.ErrClosed
		}
		return op()
	})
}

// Close implements vfs.File. It releases the descriptor even if the drive has failed, so that the
// drive can be unmounted.
func (f *stagedFile) Close() error {
	err := f.drive.runWriteOperation(f.closeOnce)
	if err != nil {
		f.drive.running.Add(1)
		go func() {
			defer f.drive.running.Add(-1)
			_ = f.closeOnce() // the caller has the first error
		}()
	}
	return err
}

func (f *stagedFile) closeOnce() error {
	defer f.beginOperation()()
	if f.closed {
		return nil
	}
	f.closed = true
	return f.File.Close()
}

// MayLink reports whether LinkStaged could succeed.
func (d *Drive) MayLink() bool { return !d.noLinks.Load() }

// LinkStaged creates a hard link to a complete, synced file in the staging directory, and returns
// its path. It fails if the file is on another volume.
func (d *Drive) LinkStaged(from string) (string, error) {
	if err := d.confirmOwner(); err != nil {
		return "", err
	}
	path := d.newStagingPath()
	err := d.runOperation(func() error { return d.fs.Link(from, path) })
	if err != nil && !errors.Is(err, iofs.ErrNotExist) {
		d.noLinks.Store(true)
	}
	return path, err
}

// RenameStaged gives a synced, staged file the name of its blob. The caller continues with SyncName.
func (d *Drive) RenameStaged(staged string, cid storage.CID) error {
	if err := d.confirmOwner(); err != nil {
		return err
	}
	d.written.Store(true)
	err := d.runOperation(func() error { return d.fs.Rename(staged, d.BlobPath(cid)) })
	return d.classifyShardError(shardOf(cid), err)
}

// SyncName returns once the name of a blob's new file survives power loss.
func (d *Drive) SyncName(cid storage.CID) error {
	err := d.runOperation(func() error { return durable.SyncDir(d.fs, d.shardPath(shardOf(cid))) })
	if err == nil {
		d.ForgetBadFile(cid)
	}
	return d.classifyShardError(shardOf(cid), err)
}

// TakeWritten reports whether a blob was added since the last call.
func (d *Drive) TakeWritten() bool { return d.written.Swap(false) }

// Remove deletes a file, if it exists. Power loss may bring the file back.
func (d *Drive) Remove(path string) error {
	if err := d.confirmOwner(); err != nil {
		return err
	}
	err := d.runOperation(func() error { return d.fs.Remove(path) })
	if errors.Is(err, iofs.ErrNotExist) {
		return d.Probe()
	}
	return d.classifyFileError(err)
}

// Read opens a file and returns the result of `read` for it. The error wraps ErrBadFile if the file
// is at fault. If the drive has failed, `read` may still be running.
func (d *Drive) Read(path string, read func(io.ReaderAt) ([]byte, error)) ([]byte, error) {
	b, err := runWithTimeout(d, func() ([]byte, error) {
		f, err := d.fs.Open(path, vfs.SequentialReadsOption)
		if err != nil {
			return nil, err
		}
		defer func() { _ = f.Close() }()
		return read(f)
	})
	return b, d.classifyFileError(err)
}

// CheckBlobFileSize checks that a blob's file exists and has at least `size` bytes. The error wraps
// ErrBadFile if the file is at fault.
func (d *Drive) CheckBlobFileSize(cid storage.CID, size int64) error {
	return d.classifyFileError(d.runOperation(func() error {
		info, err := d.fs.Stat(d.BlobPath(cid))
		if err == nil && info.Size() < size {
			return fmt.Errorf("%s has %d bytes, and needs %d", d.BlobPath(cid), info.Size(), size)
		}
		return err
	}))
}

// ListShard returns the CIDs of the files in one shard, and ignores files with other names. It
// first syncs the directory, because a process that crashed may have left a name that is not durable.
// The error wraps ErrBadFile if only this directory is at fault.
func (d *Drive) ListShard(shard int) ([]storage.CID, error) {
	names, err := runWithTimeout(d, func() ([]string, error) {
		if !d.opts.ReadOnly {
			if err := durable.SyncDir(d.fs, d.shardPath(shard)); err != nil {
				return nil, err
			}
		}
		return d.fs.List(d.shardPath(shard))
	})
	if err != nil {
		return nil, d.classifyShardError(shard, err)
	}
	return blobsOfShard(shard, names), nil
}

func blobsOfShard(shard int, names []string) []storage.CID {
	cids := make([]storage.CID, 0, len(names))
	for _, name := range names {
		if cid, err := storage.ParseBlobName(name); err == nil && cid.Storable() && shardOf(cid) == shard {
			cids = append(cids, cid)
		}
	}
	return cids
}

// Contents is the number and size of the blobs on a drive.
type Contents struct {
	Blobs, Bytes int64
	Incomplete   bool // a directory could not be listed, so there may be more
}

// MeasureContents counts a drive's blobs by the names of their files. It changes nothing.
func (d *Drive) MeasureContents() (c Contents) {
	for shard := range Shards {
		d.addShard(&c, shard)
	}
	return c
}

// IsEmpty reports whether the drive is known to have no blob. It changes nothing.
func (d *Drive) IsEmpty() bool {
	var c Contents
	for shard := 0; shard < Shards && c == (Contents{}); shard++ {
		d.addShard(&c, shard)
	}
	return c == Contents{}
}

func (d *Drive) addShard(c *Contents, shard int) {
	cids, err := d.PeekShard(shard)
	c.Incomplete = c.Incomplete || err != nil
	for _, cid := range cids {
		c.Blobs, c.Bytes = c.Blobs+1, c.Bytes+cid.Size()
	}
}

// PeekShard is like ListShard, but changes nothing, and takes a missing directory for an empty one.
func (d *Drive) PeekShard(shard int) ([]storage.CID, error) {
	names, err := runWithTimeout(d, func() ([]string, error) { return d.fs.List(d.shardPath(shard)) })
	if errors.Is(err, iofs.ErrNotExist) {
		err = nil
	}
	return blobsOfShard(shard, names), err
}
