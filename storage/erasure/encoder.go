// Package erasure computes the shards of content, and reads content from its shards, with a Reed-Solomon code. It
// does not know where shards are stored.
//
// The K data shards are consecutive ranges of the content, and the last one is padded with zeros. So a small range
// needs only one shard. Each byte of a parity shard depends on the bytes at the same offset in the data shards.
package erasure

import (
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/reedsolomon"

	"ringbin/storage"
)

// codes has the code of each scheme. Their matrices are a stored format, which TestGoldenShards pins.
var codes = map[storage.Scheme]reedsolomon.Encoder{storage.Scheme33: newCode(storage.Scheme33), storage.Scheme42: newCode(storage.Scheme42)}

func newCode(s storage.Scheme) reedsolomon.Encoder {
	code, err := reedsolomon.New(s.Data(), s.Parity(), reedsolomon.WithMaxGoroutines(1))
	if err != nil {
		panic(err) // the arguments are constants
	}
	return code
}

// buffers has room for one piece of each shard. The memory is taken on first use.
type buffers [storage.ShardCount]*storage.Piece

// of returns n bytes for shard i. No later call may ask for more than the first.
func (b *buffers) of(i int, n int64) []byte {
	if b[i] == nil {
		b[i] = storage.NewPiece(n)
	}
	return b[i].Buffer()[:n]
}

func (b *buffers) release() {
	for i, piece := range b {
		if piece != nil {
			piece.Release()
			b[i] = nil
		}
	}
}

// Encoder computes all shards of content side by side, so it reads each byte of the content once.
type Encoder struct {
	scheme  storage.Scheme
	size    int64           // of the content
	offset  int64           // of the next stripe within each shard
	ranges  []io.ReadCloser // the content of each data shard
	buffers buffers
}

// NewEncoder returns an Encoder for content of a size. The function `open` opens a range of that content.
func NewEncoder(s storage.Scheme, size int64, open func(offset, length int64) (storage.PieceReader, error)) (*Encoder, error) {
	e := &Encoder{scheme: s, size: size}
	for i := range s.Data() {
		offset := min(int64(i)*s.ShardSize(size), size)
		r, err := open(offset, min(s.ShardSize(size), size-offset))
		if err != nil {
			return nil, errors.Join(err, e.Close())
		}
		e.ranges = append(e.ranges, r)
	}
	return e, nil
}

// NextStripe returns the next bytes of each shard, or io.EOF after the last ones. They are valid until the next call.
func (e *Encoder) NextStripe() ([][]byte, error) {
	shardSize := e.scheme.ShardSize(e.size)
	n := min(shardSize-e.offset, storage.PieceBytes)
	if n == 0 {
		return nil, io.EOF
	}
	stripe := make([][]byte, storage.ShardCount)
	for i := range stripe {
		stripe[i] = e.buffers.of(i, n)
	}
	for i, r := range e.ranges {
		content := max(0, min(n, e.size-int64(i)*shardSize-e.offset))
		if err := readFull(r, stripe[i][:content]); err != nil {
			return nil, fmt.Errorf("reading the content of shard %d: %w", i, err)
		}
		clear(stripe[i][content:])
	}
	if err := codes[e.scheme].Encode(stripe); err != nil {
		return nil, fmt.Errorf("computing parity: %w", err)
	}
	e.offset += n
	return stripe, nil
}

// Close closes the content's readers, and releases the memory.
func (e *Encoder) Close() error {
	var errs []error
	for _, r := range e.ranges {
		errs = append(errs, r.Close())
	}
	e.ranges = nil
	e.buffers.release()
	return errors.Join(errs...)
}

// readFull is io.ReadFull, but never returns io.EOF, which callers would take for their own regular end.
func readFull(r io.Reader, b []byte) error {
	_, err := io.ReadFull(r, b)
	return storage.WithoutEOF(err)
}
