package storage

import (
	"errors"
	"fmt"
	"io"
)

// PieceReader is a reader that can also return its own buffers. Callers that only forward the data
// avoid a copy that way.
type PieceReader interface {
	io.ReadCloser
	// Next returns the next bytes, at least one, or an error. io.EOF is the regular end. The bytes
	// are valid until the next call of any method.
	Next() ([]byte, error)
}

// Pieces is a stream that arrives in pieces, each in one slice. WriteTo writes each piece with one
// call.
type Pieces struct {
	next func() ([]byte, error)
	rest []byte // of the last piece, not returned yet
}

// NewPieces returns a stream of the pieces that the callback `next` returns. The callback's first error ends
// the stream; io.EOF is the regular end. A piece must stay valid until the callback is called again.
func NewPieces(next func() ([]byte, error)) *Pieces { return &Pieces{next: next} }

// LoadIfEmpty fetches the next piece if the current one has been consumed. A piece that is returned together with an
// error is dropped.
func (p *Pieces) LoadIfEmpty() error {
	if len(p.rest) > 0 {
		return nil
	}
	piece, err := p.next()
	if err != nil {
		return err
	}
	p.rest = piece
	return nil
}

// SetPiece replaces the unread part of the current piece.
func (p *Pieces) SetPiece(b []byte) { p.rest = b }

// Next implements PieceReader. It returns the rest of the current piece, or the next one.
func (p *Pieces) Next() ([]byte, error) {
	if err := p.LoadIfEmpty(); err != nil {
		return nil, err
	}
	piece := p.rest
	p.rest = nil
	return piece, nil
}

// Read implements io.Reader.
func (p *Pieces) Read(b []byte) (int, error) {
	if err := p.LoadIfEmpty(); err != nil {
		return 0, err
	}
	n := copy(b, p.rest)
	p.rest = p.rest[n:]
	return n, nil
}

// WriteTo implements io.WriterTo.
func (p *Pieces) WriteTo(w io.Writer) (int64, error) {
	var written int64
	for {
		if err := p.LoadIfEmpty(); errors.Is(err, io.EOF) {
			return written, nil
		} else if err != nil {
			return written, err
		}
		n, err := w.Write(p.rest)
		written, p.rest = written+int64(n), p.rest[n:]
		if err != nil {
			return written, err
		}
	}
}

// ReadUntilFull reads until b is full or the body ends. Unlike io.ReadFull, it returns io.EOF whenever the
// body ends regularly. So io.ErrUnexpectedEOF can only come from the body itself.
func ReadUntilFull(body io.Reader, b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var k int
		k, err = body.Read(b[n:])
		n += k
	}
	return n, err
}

// WithoutEOF returns an error with the same text that does not wrap io.EOF. It is for the failure of a source, such as a
// closed connection, which the reader's own caller would otherwise take for a regular end.
func WithoutEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("%w (%s)", io.ErrUnexpectedEOF, err.Error())
	}
	return err
}
