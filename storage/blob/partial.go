package blob

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/errcode"
	"ringbin/storage/internal/directfile"
)

// A partial file is a staged table that is named after its blob, and outlives a failed download. It is never synced
// and never trusted: the next attempt takes the leading chunks whose checksums are right, and passes them through the
// usual path, which hashes them and writes the same bytes to the same offsets.

// resumableChunks is the size, in chunks, below which a download starts again instead.
const resumableChunks = 16

// Download opens a blob's content from an offset to its end.
type Download func(offset int64) (io.ReadCloser, error)

// PutResumable is like [Store.Put], but keeps what it has received of a large blob if it fails, and downloads only the
// rest the next time. With Options.KeepPartial, that also holds after a restart or a crash. Calls for the same blob must
// not overlap.
func (s *Store) PutResumable(ctx context.Context, cid storage.CID, download Download, m Mark) (storage.BlobInfo, error) {
	_, held, err := s.Stat(cid)
	if err != nil {
		return storage.BlobInfo{}, err
	}
	// The partial file of a stored blob may be a hard link to its table, if a crash has interrupted the ingest.
	resumable := !held && cid.Storable() && !cid.IsShard() && cid.Size() >= resumableChunks*s.lay.chunk
	if !resumable {
		body, err := download(0)
		if err != nil {
			return storage.BlobInfo{}, err
		}
		defer func() { _ = body.Close() }() // it was only read
		return s.Put(ctx, cid, body, m)
	}

	info, reused, err := s.putPartial(ctx, cid, download, m)
	if reused > 0 && isMismatch(err) { // the source may have been repaired since it sent the first part
		info, _, err = s.putPartial(ctx, cid, download, m)
	}
	return info, err
}

func isMismatch(err error) bool { return storage.CodeOf(err) == errcode.HashMismatch }

// putPartial completes a blob's partial file. It also returns how many bytes of content that file had.
func (s *Store) putPartial(ctx context.Context, cid storage.CID, download Download, m Mark) (storage.BlobInfo, int64, error) {
	t, err := s.stagePartial(cid)
	if err != nil {
		return storage.BlobInfo{}, 0, err
	}
	body := &resumedBody{store: s, table: t, download: download}
	defer body.close()

	info, err := s.fillAndCommit(ctx, t, body, m)
	isEmpty := body.asked && body.reused == 0 && body.rest == nil
	t.keep = err != nil && !isMismatch(err) && !isEmpty
	return info, body.reused, errors.Join(err, s.releaseStagedTable(t))
}

// stagePartial is like stageTable, but opens the blob's partial file.
func (s *Store) stagePartial(cid storage.CID) (*stagedTable, error) {
	if err := s.space.checkNotFull(); err != nil {
		return nil, err
	}
	if s.usesDrives() {
		return s.stagePartialOnDrive(cid)
	}

	path, lacking := s.partialPath(cid), cid.Size()
	if info, err := s.fs.Stat(path); err == nil {
		lacking = max(lacking-info.Size(), 0)
	}
	if err := s.space.checkSpaceFor(lacking); err != nil {
		return nil, err
	}
	f, err := s.fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, DiskError("blob.Put", err)
	}
	return &stagedTable{cid: cid, path: path, writer: &blobTable{out: directfile.New(f, s.lay.writeBufferBytes())}}, nil
}

func (s *Store) partialPath(cid storage.CID) string {
	return s.fs.PathJoin(s.staging, cid.String()+drive.PartialSuffix)
}

func (s *Store) stagePartialOnDrive(cid storage.CID) (*stagedTable, error) {
	d, reserved := s.reserveForPartial(cid)
	if d == nil {
		return nil, s.noDriveError(cid)
	}
	f, err := d.OpenPartial(cid)
	if err != nil {
		d.Release(reserved)
		return nil, DiskError("blob.Put", err)
	}
	writer := &blobTable{out: directfile.New(f, s.lay.writeBufferBytes())}
	return &stagedTable{cid: cid, path: d.PartialPath(cid), drive: d, reserved: reserved, writer: writer}, nil
}

// reserveForPartial reserves the space that a blob still needs, if possible on the drive that has its partial file.
func (s *Store) reserveForPartial(cid storage.CID) (_ *drive.Drive, reserved int64) {
	for _, d := range s.drives.activeDrivesMatching(acceptsNewBlobs) {
		sizes, _ := d.Partials() // after an error, the download starts again
		size, found := sizes[cid]
		if !found {
			continue
		}
		d.RefreshUsage()
		if lacking := max(cid.Size()-size, 0); d.AvailableBytes() >= lacking {
			d.Reserve(lacking)
			return d, lacking
		}
	}
	return s.drives.chooseDriveAndReserve(cid, nil), cid.Size()
}

// resumedBody reads the intact beginning of a partial file, and then downloads the rest.
type resumedBody struct {
	store    *Store
	table    *stagedTable
	download Download

	buffer []byte
	unread []byte // of the last chunk from the file
	reused int64
	asked  bool // download was called
	rest   io.ReadCloser
}

// Read implements io.Reader.
func (b *resumedBody) Read(p []byte) (int, error) {
	if b.rest != nil {
		return b.readRest(p)
	}
	if len(b.unread) == 0 {
		if b.reused == b.table.cid.Size() {
			return 0, io.EOF
		}
		b.unread = b.nextChunk()
		b.reused += int64(len(b.unread))
	}
	if len(b.unread) > 0 {
		n := copy(p, b.unread)
		b.unread = b.unread[n:]
		return n, nil
	}

	b.asked = true
	rest, err := b.download(b.reused)
	if err != nil {
		return 0, err
	}
	b.rest = rest
	return b.readRest(p)
}

// readRest also reduces the table's reservation. Otherwise a few very large downloads would count twice, and make a
// drive seem full that has room for all content.
func (b *resumedBody) readRest(p []byte) (int, error) {
	n, err := b.rest.Read(p)
	if t := b.table; t.drive != nil {
		written := min(int64(n), t.reserved)
		t.drive.ReduceReservation(written)
		t.reserved -= written
	}
	return n, err
}

// nextChunk returns nil if the file's next chunk is absent, damaged or unreadable.
func (b *resumedBody) nextChunk() []byte {
	lay, t := b.store.lay, b.table
	if b.buffer == nil {
		b.buffer = make([]byte, lay.chunk+checksumBytes)
	}
	number := b.reused / lay.chunk
	read := func(f io.ReaderAt) ([]byte, error) {
		chunk, _ := lay.readChunks(f, t.cid, number, t.cid.Size(), b.buffer) // the end of this file is no fault of its drive
		return chunk, nil
	}
	if t.drive != nil {
		chunk, _ := t.drive.Read(t.path, read) // the next write reports a failed drive
		return chunk
	}

	f, err := b.store.fs.Open(t.path)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }() // it was only read
	chunk, _ := read(f)
	return chunk
}

func (b *resumedBody) close() {
	if b.rest != nil {
		_ = b.rest.Close() // it was only read
	}
}

// PrunePartials removes the partial files of blobs that are stored or no longer wanted, and returns the total size of
// the others. It must not run concurrently with PutResumable.
func (s *Store) PrunePartials(wanted func(storage.CID) bool) (keptBytes int64, _ error) {
	isUseful := func(cid storage.CID) bool {
		_, held, _ := s.Stat(cid) // after an error the file stays
		return !held && wanted(cid)
	}

	sizes, err := drive.ListPartials(s.fs, s.staging)
	for cid, size := range sizes {
		if isUseful(cid) && !s.usesDrives() {
			keptBytes += size
		} else {
			err = errors.Join(err, s.fs.Remove(s.partialPath(cid)))
		}
	}

	for _, d := range s.drives.activeDrivesMatching(isWritable) {
		sizes, listErr := d.Partials()
		err = errors.Join(err, listErr)
		for cid, size := range sizes {
			if isUseful(cid) {
				keptBytes += size
			} else {
				err = errors.Join(err, d.Remove(d.PartialPath(cid)))
				d.MeasureUsage()
			}
		}
	}
	return keptBytes, storage.Wrap("blob.PrunePartials", storage.KindInternal, err)
}

// clearStaging removes the files that an earlier process has left unfinished.
func (s *Store) clearStaging() error {
	if !s.opts.KeepPartial {
		return s.removeAll(s.staging)
	}
	names, err := s.fs.List(s.staging)
	if isNotExist(err) {
		return nil
	}
	names = slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, drive.PartialSuffix) })
	for _, name := range names {
		err = errors.Join(err, s.removeAll(s.fs.PathJoin(s.staging, name)))
	}
	return err
}
