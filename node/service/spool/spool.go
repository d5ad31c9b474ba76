// Package spool keeps bodies in memory or on disk until they are stored. The node keeps bodies whose CID
// is not known before their end, and bodies that it must read twice, for example to find out their format.
// It refuses bodies before the volume is full. Losing spooled bodies in a crash is harmless, since
// none has been acknowledged to its client yet.
package spool

import (
	"context"
	"errors"
	"io"
	iofs "io/fs"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/semaphore"

	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/errcode"
)

const op = "spool.Write"

// Volume is the disk volume that contains the spool's directory.
type Volume interface {
	FreeBytes() (free, total int64, err error)
	FloorBytes() int64 // bytes that must stay free on the volume; 0: no minimum
}

// Spool holds request bodies temporarily, in memory or in the files of one directory.
type Spool struct {
	fs     vfs.FS
	dir    string
	volume Volume
	logger *slog.Logger
	names  atomic.Uint64       // number of the last file; the directory was empty at the start
	memory *semaphore.Weighted // bytes of memory for the pieces of all Files

	mu   sync.Mutex       // protects held
	held map[string]int64 // bytes on disk, by tenant and by the IPv6 networks that contain its address
}

// Open returns a Spool that holds up to memoryBytes of bodies in memory, and the rest in dir. It creates the
// directory, and removes any files that a crash left in it.
func Open(fs vfs.FS, dir string, volume Volume, memoryBytes int64, logger *slog.Logger) (*Spool, error) {
	if err := fs.RemoveAll(dir); err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	return &Spool{
		fs: fs, dir: dir, volume: volume, logger: logger, held: map[string]int64{},
		memory: semaphore.NewWeighted(memoryBytes),
	}, nil
}

// unknownSizeDivisor is used to guess the size of a body whose length was not declared. The first check
// for free disk space assumes that the body has its maximum allowed size divided by this number.
const unknownSizeDivisor = 100

// checkSpace returns KindFull (insufficient_storage) if a body of size bytes would leave the volume
// with less free space than Volume.FloorBytes.
func (s *Spool) checkSpace(size int64) error {
	floor := s.volume.FloorBytes()
	free, _, err := s.volume.FreeBytes()
	if err != nil || floor == 0 {
		return err
	}
	if free < floor+size {
		return &storage.Error{Op: op, Kind: storage.KindFull, Code: errcode.InsufficientStorage}
	}
	return nil
}

// tenantPart limits the disk space that one tenant (an account or a client address) can fill with request
// bodies. The limit is 1/tenantPart of the free space above Volume.FloorBytes. It also applies to each IPv6
// network that contains a client's address.
const tenantPart = 2

// chargeTenant adds n bytes to the spool space that a tenant (an account or a client address) uses. It
// returns KindFull (insufficient_storage) if the volume, or the tenant's part of it, has no room.
func (s *Spool) chargeTenant(tenant fairshare.Tenant, n int64) error {
	if err := s.checkSpace(0); err != nil {
		return err
	}
	free, _, err := s.volume.FreeBytes()
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range tenant.Counted {
		held := s.held[name] + n
		if name != "" && held > (free+held-s.volume.FloorBytes())/tenantPart { // retry after other uploads
			return &storage.Error{Op: op, Kind: storage.KindFull, Code: errcode.InsufficientStorage, RetryAfter: time.Second}
		}
	}
	for name := range tenant.Counted {
		s.held[name] += n
	}
	return nil
}

func (s *Spool) refundTenant(tenant fairshare.Tenant, n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range tenant.Counted {
		if s.held[name] -= n; s.held[name] <= 0 {
			delete(s.held, name)
		}
	}
}

func (s *Spool) createFile(ctx context.Context) (*diskWriter, error) {
	if err := s.checkSpace(0); err != nil {
		return nil, err
	}
	path := s.fs.PathJoin(s.dir, strconv.FormatUint(s.names.Add(1), 10))
	f, err := s.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, blob.DiskError(op, err)
	}
	return &diskWriter{spool: s, path: path, file: f, tenant: fairshare.TenantFromContext(ctx)}, nil
}

// spaceCheckBytes is the number of bytes after which a spooled body checks the free
// space again. Other bodies fill the volume at the same time, and the size of a body
// may be unknown.
const spaceCheckBytes = 1 << 20

// diskWriter writes one file of the spool, and fails when the free space falls below
// Volume.FloorBytes. It records disk errors, so that callers can tell them from errors in reading
// the body.
type diskWriter struct {
	spool   *Spool
	path    string
	file    vfs.File
	tenant  fairshare.Tenant
	since   int64 // bytes written since the last check of free space
	counted int64 // bytes counted for the tenant
	err     error
}

// Write implements io.Writer.
func (d *diskWriter) Write(p []byte) (int, error) {
	if d.since += int64(len(p)); d.since >= spaceCheckBytes {
		if d.err = d.spool.chargeTenant(d.tenant, d.since); d.err != nil {
			return 0, d.err
		}
		d.counted, d.since = d.counted+d.since, 0
	}
	n, err := d.file.Write(p)
	if err != nil {
		d.err = blob.DiskError(op, err)
	}
	return n, err
}

// Close implements io.Closer. The file stays until it is removed. Further calls do nothing.
func (d *diskWriter) Close() error {
	file := d.file
	if file == nil {
		return nil
	}
	d.file = nil
	if err := file.Close(); err != nil {
		return blob.DiskError(op, err)
	}
	return nil
}

func (d *diskWriter) open() (io.ReadCloser, error) {
	f, err := d.spool.fs.Open(d.path, vfs.SequentialReadsOption)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	return f, nil
}

func (d *diskWriter) remove() {
	if err := d.spool.fs.Remove(d.path); err != nil {
		d.spool.logger.Warn("spool file not removed", "err", err)
	}
	d.spool.refundTenant(d.tenant, d.counted)
	d.counted = 0
}
