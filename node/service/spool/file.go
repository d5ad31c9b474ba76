package spool

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Limits of the memory for Files. A body that gets no memory goes to disk, so no upload waits or is refused.
const (
	fileMemoryMax = 16<<20 + 8<<10 // bytes of one body; enough for the parts that most S3 clients send, also as ciphertext
	scarcePiece   = 32 << 10       // bytes that are read at a time when the spool's memory is used up
)

// File is a whole body in the spool. Its first pieces may be in memory, and the rest is on disk.
type File struct {
	storage.Digest

	spool  *Spool
	pieces []piece
	disk   *diskWriter // nil if all bytes are in memory
}

// piece is memory for consecutive bytes of a body.
type piece struct {
	*storage.Piece

	filled   int   // bytes of the body in it
	reserved int64 // bytes that it takes from Spool.memory; 0: it must not be kept
}

// newPiece allocates a buffer for the next part of a body. `left` is the number of bytes still expected.
func (s *Spool) newPiece(left int64) piece {
	room := min(left+1, storage.PieceBytes) // one byte more, to see the body's end in the same piece
	if cost := storage.PieceMemory(room); s.memory.TryAcquire(cost) {
		return piece{Piece: storage.NewPiece(room), reserved: cost}
	}
	return piece{Piece: storage.NewPiece(min(room, scarcePiece))}
}

func (s *Spool) releasePiece(p piece) {
	p.Release()
	s.memory.Release(p.reserved)
}

func (p piece) content() []byte { return p.Buffer()[:p.filled] }

// WriteBody keeps a body and computes its CID. The argument `declared` is the size that the
// client announced, or negative if it announced none. WriteBody returns KindTooLarge
// (payload_too_large) if the body has more than `limit` bytes, and KindFull (insufficient_storage)
// if the volume has too little free space.
func (s *Spool) WriteBody(ctx context.Context, body io.Reader, limit, declared int64) (*File, error) {
	if declared > limit {
		return nil, &storage.Error{
			Op: op, Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge,
			Details: map[string]any{"max_bytes": limit, "size_bytes": declared},
		}
	}
	expected := declared
	if declared < 0 {
		expected = limit / unknownSizeDivisor
	}
	if expected > fileMemoryMax { // a smaller body needs no file, so a full node can pass it to the owners
		if err := s.checkSpace(expected); err != nil {
			return nil, err
		}
	}
	f := &File{spool: s}
	err := f.readBody(ctx, io.LimitReader(body, limit+1), declared)
	if err == nil && f.CID.Size() > limit {
		err = &storage.Error{
			Op: op, Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge, Details: map[string]any{"max_bytes": limit},
		}
	}
	if err = errors.Join(err, f.finishWriting()); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// readBody reads the body to its end and sets f.Digest. A second goroutine hashes and stores each piece while the
// next one is read. So this SHA-512 runs in parallel with any hashing that body.Read itself does.
func (f *File) readBody(ctx context.Context, body io.Reader, declared int64) error {
	var (
		digester = storage.NewDigester()
		keeping  sync.WaitGroup
		keepErr  error
	)
	for size := int64(0); ; {
		left := declared - size
		if left < 0 {
			left = storage.PieceBytes
		}
		p := f.spool.newPiece(left)
		var err error
		p.filled, err = storage.ReadUntilFull(body, p.Buffer())
		size += int64(p.filled)
		ended := err == io.EOF //nolint:errorlint // an error that only wraps io.EOF means that the body was cut off
		fits := max(size, declared) <= fileMemoryMax
		if keeping.Wait(); keepErr != nil || err != nil && !ended {
			f.spool.releasePiece(p)
			return errors.Join(keepErr, err)
		}
		keep := func() {
			_, _ = digester.Write(p.content()) // first, because a [vfs.File] may modify the slice that it writes
			keepErr = f.appendPiece(ctx, p, fits)
		}
		if !ended {
			keeping.Go(keep)
			continue
		}
		keep()
		f.Digest, err = digester.Digest()
		return errors.Join(keepErr, err)
	}
}

// appendPiece appends the bytes of p to the file, in memory if possible, and takes ownership of p. Once one piece
// has been written to disk, all later ones are written there, too.
func (f *File) appendPiece(ctx context.Context, p piece, fits bool) (err error) {
	if f.disk == nil && fits && p.reserved > 0 && p.filled > 0 {
		f.pieces = append(f.pieces, p)
		return nil
	}
	defer f.spool.releasePiece(p)
	if p.filled == 0 {
		return nil
	}
	if f.disk == nil {
		if f.disk, err = f.spool.createFile(ctx); err != nil {
			return err
		}
	}
	_, _ = f.disk.Write(p.content()) // sets f.disk.err
	return f.disk.err
}

// finishWriting closes the file on disk for writing, if there is one.
func (f *File) finishWriting() error {
	if f.disk == nil {
		return nil
	}
	return f.disk.Close()
}

// Open returns a reader of the whole body. It must not be called after Close, but the reader may outlive the File.
func (f *File) Open() (io.ReadCloser, error) {
	r := &fileReader{pieces: f.pieces}
	if f.disk != nil {
		var err error
		if r.disk, err = f.disk.open(); err != nil {
			return nil, err
		}
	}
	parts := make([]io.Reader, 0, len(f.pieces)+1)
	for _, p := range f.pieces {
		p.Retain()
		parts = append(parts, bytes.NewReader(p.content()))
	}
	if r.disk != nil {
		parts = append(parts, r.disk)
	}
	r.Reader = io.MultiReader(parts...)
	return r, nil
}

// Close frees the body's memory and removes its file.
func (f *File) Close() {
	for _, p := range f.pieces {
		f.spool.releasePiece(p)
	}
	if f.disk != nil {
		_ = f.disk.Close() // its bytes are not needed any more
		f.disk.remove()
	}
	f.pieces, f.disk = nil, nil
}

// fileReader reads a File. It holds a reference to each piece, so that no other upload reuses that memory.
type fileReader struct {
	io.Reader

	pieces []piece
	disk   io.ReadCloser // nil if all bytes are in memory
}

// Close implements io.Closer.
func (r *fileReader) Close() error {
	for _, p := range r.pieces {
		p.Release()
	}
	r.Reader, r.pieces = bytes.NewReader(nil), nil
	if r.disk == nil {
		return nil
	}
	return r.disk.Close()
}
