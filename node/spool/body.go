package spool

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"
)

// Limits of bodies that are read twice.
const (
	memoryMax      = 64 << 10        // bytes of one body that stay in memory
	twiceFilesMax  = 32              // files that exist at a time
	twiceFilesEach = 16              // files of one customer: an account or a client address
	twiceWait      = 5 * time.Second // longest wait for a file
)

// TwiceRead is a body that can be read twice: first through Read, then through
// Again. Its first bytes stay in memory and the rest goes to a file.
type TwiceRead struct {
	ctx    context.Context //nolint:containedctx // of the request whose body it is
	spool  *Spool
	body   io.Reader
	head   []byte
	disk   *diskWriter // for the bytes after head; nil if there are none
	copied []byte      // scratch copy of the bytes that are passed to the disk writer
	leave  func()      // ends the reservation of the file
	again  io.Closer   // the file that Again reads
	err    error       // of the body or the disk; io.EOF at the body's end
}

// Keep returns a TwiceRead for body. The caller closes it. Reading it returns KindFull
// (insufficient_storage) when the volume is full, and KindUnavailable (overloaded) when
// too many large bodies are kept.
func (s *Spool) Keep(ctx context.Context, body io.Reader) *TwiceRead {
	return &TwiceRead{ctx: ctx, spool: s, body: body}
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
	n := min(len(p), memoryMax-len(b.head))
	b.head = append(b.head, p[:n]...)
	if p = p[n:]; len(p) == 0 {
		return nil
	}
	if b.disk == nil {
		if err := b.create(); err != nil {
			return err
		}
	}
	// Write a copy: the caller still needs p, and a [vfs.File] may modify the slice that is passed to Write.
	b.copied = append(b.copied[:0], p...)
	if _, err := b.disk.Write(b.copied); err != nil {
		return b.disk.err
	}
	return nil
}

func (b *TwiceRead) create() error {
	if err := b.spool.checkSpace(0); err != nil {
		return err
	}
	leave, err := b.spool.twice.Take(b.ctx, op, 1, twiceWait)
	if err != nil {
		return err
	}
	if b.disk, err = b.spool.create(b.ctx); err != nil {
		leave()
		return err
	}
	b.leave = leave
	return nil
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
	kept := []io.Reader{bytes.NewReader(b.head)}
	if b.disk != nil {
		f, err := b.disk.open()
		if err != nil {
			return nil, err
		}
		b.again = f
		kept = append(kept, f)
	}
	return io.MultiReader(append(kept, b.body)...), nil
}

// Close removes the temporary file, if part of the body was written to disk.
func (b *TwiceRead) Close() {
	if b.disk == nil {
		return
	}
	if b.again != nil {
		_ = b.again.Close() // it was only read, so an error does no harm
	}
	_ = b.disk.Close() // its bytes are not needed any more
	b.disk.remove()
	b.disk = nil
	b.leave()
}
