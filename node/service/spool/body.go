package spool

import (
	"context"
	"errors"
	"io"
)

// twicePiece is the number of bytes that a TwiceRead collects before it adds them to its File. Most such bodies are
// small forms, and their size is not known in advance.
const twicePiece = 16 << 10

// TwiceRead is a body that can be read twice: first through Read, then through Again.
type TwiceRead struct {
	ctx   context.Context // of the request whose body it is
	body  io.Reader
	kept  File      // the bytes that were read, except for those in last; it has no Digest
	last  piece     // the piece that is being filled; its Piece is nil if there is none
	size  int64     // bytes that were read
	again io.Closer // the reader of kept that Again has opened
	err   error     // of the body or the disk; io.EOF at the body's end
}

// NewTwiceRead returns a TwiceRead for body. The caller closes it. Reading it returns KindFull
// (insufficient_storage) when the volume is full.
func (s *Spool) NewTwiceRead(ctx context.Context, body io.Reader) *TwiceRead {
	return &TwiceRead{ctx: ctx, body: body, kept: File{spool: s}}
}

// Read reads the body for the first time.
func (b *TwiceRead) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	n, err := b.body.Read(p)
	if full := b.write(p[:n]); full != nil {
		n, err = 0, full
	}
	b.err = err
	return n, err
}

func (b *TwiceRead) write(p []byte) error {
	for len(p) > 0 {
		if b.last.Piece == nil {
			b.last = b.kept.spool.newPiece(twicePiece)
		}
		n := copy(b.last.Buffer()[b.last.filled:], p)
		p, b.last.filled, b.size = p[n:], b.last.filled+n, b.size+int64(n)
		if len(p) > 0 {
			if err := b.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

// flush adds the last piece to the File.
func (b *TwiceRead) flush() error {
	last := b.last
	if last.Piece == nil {
		return nil
	}
	b.last = piece{}
	return b.kept.appendPiece(b.ctx, last, b.size <= fileMemoryMax)
}

// Err returns the error that stopped Read, whether it came from the body or from the disk. It
// returns nil for io.EOF.
func (b *TwiceRead) Err() error {
	if errors.Is(b.err, io.EOF) {
		return nil
	}
	return b.err
}

// Again returns a reader of the whole body: the kept bytes, then those that were
// not read yet. Read must not be called afterwards.
func (b *TwiceRead) Again() (io.Reader, error) {
	if err := errors.Join(b.flush(), b.kept.finishWriting()); err != nil {
		return nil, err
	}
	kept, err := b.kept.Open()
	if err != nil {
		return nil, err
	}
	b.again = kept
	return io.MultiReader(kept, b.body), nil
}

// Close frees the body's memory and removes its file.
func (b *TwiceRead) Close() {
	if b.again != nil {
		_ = b.again.Close() // it was only read, so an error does no harm
	}
	if b.last.Piece != nil {
		b.kept.spool.releasePiece(b.last)
	}
	b.again, b.last = nil, piece{}
	b.kept.Close()
}
