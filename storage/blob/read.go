package blob

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// Open returns a reader for `length` bytes of a blob, starting at `offset`. A negative length reads to the
// end. The error is KindNotFound if there is no copy, KindCorrupt if the copy failed a check now or earlier,
// and KindRange if the range is not within the content. If ctx ends, all reads fail.
//
// While a corrupt database is being replaced, its copies are readable, too. So are those on a drive that only rejects writes.
func (s *Store) Open(ctx context.Context, cid storage.CID, offset, length int64) (*Reader, error) {
	r, err := s.openCopy(ctx, cid, offset, length)
	if err == nil {
		return r, nil
	}
	if r, _, salvageErr := s.openSpareFile(ctx, cid, offset, length); salvageErr == nil {
		return r, nil
	}
	old, done := s.acquireReplacedStore()
	if old == nil {
		return nil, err
	}
	r, oldErr := old.openCopy(ctx, cid, offset, length)
	if oldErr == nil {
		r.done = done
		return r, nil
	}
	done()
	if ProvesNoGoodCopy(oldErr) {
		return nil, err
	}
	return nil, oldErr
}

// ProvesNoGoodCopy reports whether the error of reading a blob shows that its copy is absent or corrupt. Any other
// error may be temporary, so the bytes must be kept.
func ProvesNoGoodCopy(err error) bool {
	kind := storage.KindOf(err)
	return kind == storage.KindNotFound || kind == storage.KindCorrupt
}

// openCopy opens a range of a blob in the current database. Unlike Open, it does not fall back to a
// corrupt database that is being replaced.
func (s *Store) openCopy(ctx context.Context, cid storage.CID, offset, length int64) (*Reader, error) {
	r, err := s.newReader(ctx, cid, offset, length)
	if err != nil {
		return nil, err
	}
	direct := r.offset < r.end && (s.lay.chunkCount(cid.Size()) == 1 || s.files.isTableOpen(cid))
	if direct {
		c, err := s.readMark(cid)
		direct = err == nil && !c.Corrupt
	}
	if direct {
		// Skip the header and read the first chunk at once. That is safe, because each chunk's checksum covers
		// the CID. It also saves work: a small blob's header is in the same block as the next blob's content.
		r.takeBuffer()
		err = r.LoadIfEmpty()
	} else {
		err = r.locateCopy()
	}
	if err != nil {
		_ = r.Close() // never fails
		return nil, err
	}
	return r, nil
}

// newReader checks the range and returns a Reader for it, without looking the copy up yet.
func (s *Store) newReader(ctx context.Context, cid storage.CID, offset, length int64) (*Reader, error) {
	if offset < 0 || offset > cid.Size() || length > cid.Size()-offset {
		return nil, storage.E("blob.Open", storage.KindRange, fmt.Errorf("%d bytes from %d of %d", length, offset, cid.Size()))
	}
	if length < 0 {
		length = cid.Size() - offset
	}
	r := &Reader{s: s, ctx: ctx, cid: cid, offset: offset, end: offset + length}
	r.Pieces = *storage.NewPieces(r.readPiece)
	return r, nil
}

// locateCopy checks that the store has a good copy of the blob, and prepares r for reading. If the content is
// small enough to be embedded in the CID or in the header row, locateCopy loads it at once.
func (r *Reader) locateCopy() error {
	const op = "blob.Open"
	if r.cid.Inline() {
		r.setContent(r.cid.Content())
		return nil
	}
	held, ok, err := r.s.readCopyState(r.cid)
	switch {
	case err != nil:
		return err
	case !ok:
		return storage.E(op, storage.KindNotFound, nil)
	case held.fault != nil:
		return r.s.quarantineCorrupt(r.cid, held.fault)
	case held.Corrupt:
		return storage.E(op, storage.KindCorrupt, nil)
	}
	if r.cid.Size() <= r.s.lay.tinyMax {
		if int64(len(held.tiny)) != r.cid.Size() {
			return r.s.quarantineCorrupt(r.cid, errors.New("header has too few bytes"))
		}
		r.setContent(held.tiny)
		return nil
	}
	r.takeBuffer()
	return nil
}

// setContent makes the reader serve its range from b, which is the blob's whole content.
func (r *Reader) setContent(b []byte) {
	r.SetPiece(b[r.offset:r.end])
	r.offset = r.end
}

// takeBuffer takes a buffer for the rest of the range from one of the pools.
func (r *Reader) takeBuffer() {
	r.pool = &chunkBuffers
	if r.s.lay.sizeClass(r.cid.Size()) == classLarge && r.end-r.offset > r.s.lay.chunk {
		if r.s.large.Add(1) <= r.s.readBuffersMax() {
			r.pool = &readBuffers
		} else {
			r.s.large.Add(-1)
		}
	}
	r.buf = r.pool.get(r.s.lay)
}

// InMemory reports whether the rest of the range is in memory, so that no further read waits for the disk.
func (r *Reader) InMemory() bool { return r.offset >= r.end }

// Reader reads a blob. It checks the CRC of each chunk before it returns any of its bytes. It reads
// up to readChunks chunks at a time. Between reads it holds no database iterator, so a slow caller
// blocks nothing.
type Reader struct {
	storage.Pieces // up to readChunks chunks each

	s       *Store
	ctx     context.Context // io.Reader has no context parameter
	cid     storage.CID
	offset  int64 // of the next byte to load
	end     int64
	buf     []byte // memory for chunks; nil for inline and tiny blobs
	pool    *bufferPool
	from    *drive.Drive // the drive to read from, whatever the index says; usually nil
	scrub   bool         // read through Pebble, which also checks the blocks around the chunks
	suspect bool         // read from `from`, or else the database, and record no damage; see [Store.OpenRemnant]
	done    func()       // called by Close; may be nil
}

// Close releases the reader's memory.
func (r *Reader) Close() error {
	if r.buf != nil {
		r.pool.put(r.buf)
		r.dropBuffer()
	}
	if r.done != nil {
		r.done()
		r.done = nil
	}
	r.SetPiece(nil)
	r.end = 0
	return nil
}

func (r *Reader) dropBuffer() {
	if r.pool == &readBuffers {
		r.s.large.Add(-1)
	}
	r.SetPiece(nil)
	r.buf = nil
}

// readPiece reads the chunk at the current offset, and as many following chunks as fit into the buffer. If the
// context ends, it returns without waiting for the read, so that the caller can try another copy. This
// matters for a corrupt block, where Pebble spends seconds searching for the flipped bit.
func (r *Reader) readPiece() ([]byte, error) {
	if r.offset >= r.end {
		return nil, io.EOF
	}
	if err := r.ctx.Err(); err != nil {
		return nil, fmt.Errorf("blob.Read: %w", context.Cause(r.ctx))
	}
	if r.buf == nil { // an earlier read was abandoned
		r.takeBuffer()
	}
	i, end, buf := r.offset/r.s.lay.chunk, r.end, r.buf
	type loaded struct {
		chunks []byte
		err    error
	}
	done := make(chan loaded, 1)
	r.s.wg.Go(func() {
		chunks, err := r.readChunk(i, end, buf)
		done <- loaded{chunks, err}
	})
	select {
	case l := <-done:
		if l.err != nil {
			if errors.Is(l.err, errDriveOut) {
				return r.continueAfterDriveFailure(l.err)
			}
			return nil, l.err
		}
		start := i * r.s.lay.chunk
		piece := l.chunks[r.offset-start : min(int64(len(l.chunks)), r.end-start)]
		r.offset += int64(len(piece))
		return piece, nil
	case <-r.ctx.Done():
		r.dropBuffer() // do not return the buffer to its pool: the goroutine may still write into it
		return nil, fmt.Errorf("blob.Read: %w", context.Cause(r.ctx))
	}
}

// continueAfterDriveFailure repeats a read through the handle that a failed drive keeps for reading. If there is
// none, it returns the failure.
func (r *Reader) continueAfterDriveFailure(failure error) ([]byte, error) {
	r.dropBuffer() // a hanging read may still write into it
	if r.from != nil || r.scrub {
		return nil, failure
	}
	if r.from = r.s.drives.readableDrive(r.s.DriveIDOf(r.cid)); r.from == nil {
		return nil, failure
	}
	return r.readPiece()
}

// readAttempts is how often a blob is looked up or read if it has moved, or its drive gave an error.
const readAttempts = 3

var errDriveOut = errors.New("its drive is out of service")

// readChunk reads chunk i into buf. If it can bypass Pebble, it also reads further chunks that begin before the offset
// `end`. It follows a blob that is moved during the read. It must not use the Reader's mutable fields, because its
// caller, Reader.readPiece, may have returned already.
func (r *Reader) readChunk(i, end int64, buf []byte) (chunks []byte, err error) {
	if r.suspect && r.from == nil {
		chunks, err = r.readChunkFromDatabase(i, end, buf)
		if errors.Is(err, pebble.ErrNotFound) {
			return nil, storage.E("blob.readChunk", storage.KindNotFound, err)
		}
		return chunks, err
	}
	if r.from != nil {
		if chunks, err = r.readChunkFromDrive(r.from, i, end, buf); err != nil && !r.suspect && storage.KindOf(err) == storage.KindCorrupt {
			r.from.RecordBadFile(r.cid, err, 0)
		}
		return chunks, err
	}
	place, d := r.s.findPlace(r.cid)
	for range readAttempts {
		if chunks, err = r.readChunkAt(place, d, i, end, buf); !isMissingOrCorrupt(err) {
			return chunks, err
		}
		before := place
		if place, d = r.s.findPlace(r.cid); place == inDatabase && before == inDatabase {
			break
		}
	}

	if _, held, statErr := r.s.Stat(r.cid); statErr == nil && !held { // it was erased during the read
		return nil, storage.E("blob.readChunk", storage.KindNotFound, err)
	}
	if place == inDatabase && !errors.Is(err, pebble.ErrNotFound) {
		return nil, r.s.quarantineCorrupt(r.cid, err)
	}
	return r.readChunkOrQuarantine(i, end, buf)
}

// readChunkOrQuarantine repeats a read that has missed its chunk, while nothing can change the blob. The copy may have been
// erased and stored again meanwhile, which is no damage.
func (r *Reader) readChunkOrQuarantine(i, end int64, buf []byte) ([]byte, error) {
	const op = "blob.readChunkOrQuarantine"
	defer r.s.locks.lock(r.cid)()

	place, d := r.s.findPlace(r.cid)
	chunks, err := r.readChunkAt(place, d, i, end, buf)
	if !isMissingOrCorrupt(err) {
		return chunks, err
	}
	if _, held, statErr := r.s.Stat(r.cid); statErr == nil && !held {
		return nil, storage.E(op, storage.KindNotFound, err)
	}
	return nil, storage.E(op, storage.KindCorrupt, errors.Join(err, r.s.quarantineLocked(r.cid, err)))
}

func isMissingOrCorrupt(err error) bool {
	return err != nil && (errors.Is(err, pebble.ErrNotFound) || storage.KindOf(err) == storage.KindCorrupt)
}

func (r *Reader) readChunkAt(place drive.ID, d *drive.Drive, i, end int64, buf []byte) ([]byte, error) {
	if place == inDatabase {
		return r.readChunkFromDatabase(i, end, buf)
	}
	return r.readChunkFromDrive(d, i, end, buf)
}

// findPlace returns a blob's place, and the drive there if it is in service.
func (s *Store) findPlace(cid storage.CID) (place drive.ID, d *drive.Drive) {
	for range readAttempts {
		if place = s.DriveIDOf(cid); place == inDatabase {
			break
		}
		if d = s.drives.activeDrive(place); d != nil || !s.hasLeft(cid, place) {
			break
		}
	}
	return place, d
}

// readChunkFromDrive is readChunk for a blob on d, which is nil if the drive is out of service.
func (r *Reader) readChunkFromDrive(d *drive.Drive, i, end int64, buf []byte) ([]byte, error) {
	const op = "blob.Open"
	if d == nil {
		return nil, storage.E(op, storage.KindNotFound, errDriveOut)
	}
	chunks, err := d.Read(d.BlobPath(r.cid), func(f io.ReaderAt) ([]byte, error) { return r.s.lay.readChunks(f, r.cid, i, end, buf) })
	switch {
	case err == nil:
		if r.scrub {
			d.RefreshUsage() // the drive is awake, and other programs may use its volume
		}
		return chunks, nil
	case d.Err() != nil:
		return nil, storage.E(op, storage.KindNotFound, fmt.Errorf("%w: %w", errDriveOut, err))
	case errors.Is(err, drive.ErrBadFile):
		return nil, storage.E(op, storage.KindCorrupt, err)
	}
	return nil, storage.E(op, storage.KindInternal, err)
}

func (r *Reader) readChunkFromDatabase(i, end int64, buf []byte) ([]byte, error) {
	if !r.scrub {
		if r.s.lay.sizeClass(r.cid.Size()) == classLarge && !r.s.files.isTableOpen(r.cid) {
			_, _ = r.s.openLargeBlobTable(r.cid) // if that fails, Pebble reads the chunk and classifies the error
		}
		if chunks, ok := r.s.files.readChunks(r.cid, i, end, buf); ok {
			return chunks, nil
		}
	}
	lay := r.s.lay
	key := lay.chunkKey(r.cid, uint32(i))
	isTiny := r.cid.Size() <= lay.tinyMax // then r is suspect, because locateCopy has not loaded the content
	if isTiny {
		key = lay.chunkKey(r.cid, headerChunk)
	}

	var chunk []byte
	use := func(v []byte) error {
		b, err := verifyAndStripChecksum(key, v)
		if err == nil && isTiny {
			_, b, err = parseHeader(r.cid, b)
		}
		if err == nil && int64(len(b)) != min(lay.chunk, r.cid.Size()-i*lay.chunk) {
			err = errors.New("chunk has the wrong size")
		}
		chunk = append(buf[:0], b...)
		return err
	}
	err := r.s.readRow(r.cid, key, use)
	if r.suspect && r.s.opts.replaced && storage.KindOf(err) == storage.KindCorrupt {
		err = r.s.readHiddenRow(r.cid, key, err, use)
	}
	return chunk, err
}

// quarantineCorrupt quarantines a copy and returns a KindCorrupt error. A quarantined copy stays on disk, but
// is no longer served, until a Put replaces it or [Store.Recheck] finds it intact. A read-only store forgets the quarantine when it is
// closed.
func (s *Store) quarantineCorrupt(cid storage.CID, cause error) error {
	defer s.locks.lock(cid)()
	return storage.E("blob.quarantineCorrupt", storage.KindCorrupt, errors.Join(cause, s.quarantineLocked(cid, cause)))
}

// quarantineLocked quarantines a copy whose CID the caller has locked. It returns only its own errors.
func (s *Store) quarantineLocked(cid storage.CID, cause error) error {
	c, ok, err := s.readCopyState(cid)
	if d := s.drives.activeDrive(c.place); d != nil {
		d.RecordBadFile(cid, cause, 0)
	}
	switch info := c.BlobInfo; {
	case err != nil || !ok:
	case s.opts.ReadOnly:
		s.damage.cacheRowError(cid, markKey(cid), cause)
	default:
		info.Corrupt = true
		err = s.writeMark(info)
	}
	if s.opts.OnCorrupt != nil {
		s.opts.OnCorrupt(cid, cause)
	}
	return err
}
